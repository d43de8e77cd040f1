package secret

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// Set holds the secrets of one command. The zero value is empty. It is safe for concurrent use.
type Set struct {
	mu     sync.Mutex
	values []value // longest first; copy-on-write
}

// value is one secret.
type value struct {
	text string
	// everywhere is false for a value that could be an ordinary word or path, such as the password
	// "postgres". Masking it in spillway's own output would garble the output and reveal the
	// password, so it is masked only in the output of other programs.
	everywhere bool
}

// Minimum lengths of values, in bytes.
const (
	minLength      = 4  // a shorter value would match all over a log; it is masked only by position
	minDistinctive = 6  // masked everywhere from this length, unless all letters or all digits
	minWord        = 16 // masked everywhere from this length, even if all letters or all digits
)

type contextKey struct{}

// NewContext returns a context that carries the set.
func NewContext(ctx context.Context, s *Set) context.Context {
	return context.WithValue(ctx, contextKey{}, s)
}

// From returns the set of a context, or an empty one.
func From(ctx context.Context) *Set {
	if s, ok := ctx.Value(contextKey{}).(*Set); ok {
		return s
	}
	return &Set{}
}

// Add adds passwords or tokens.
func (s *Set) Add(secrets ...string) {
	for _, text := range secrets {
		s.add(text, true)
	}
}

// AddPrivate adds a value that is passed to another program and may or may not be a secret. It is
// masked only in the output of other programs.
func (s *Set) AddPrivate(text string) { s.add(text, false) }

// Scan adds the secrets that Find returns, both literally and URL-decoded.
func (s *Set) Scan(name, text string) {
	for _, found := range Find(name, text) {
		s.addEncoded(found)
	}
}

// ScanEnvironment adds the secrets in the variables that spillway reads, from lines such as those
// of os.Environ.
func (s *Set) ScanEnvironment(lines []string) {
	for _, line := range lines {
		switch name, text, _ := strings.Cut(line, "="); {
		case strings.HasPrefix(name, "SPILLWAY_"), strings.HasPrefix(name, "PG"):
			s.Scan(name, text)
		case strings.HasPrefix(name, "OTEL_") && strings.HasSuffix(name, "_HEADERS"):
			for header := range strings.SplitSeq(text, ",") {
				_, credential, _ := strings.Cut(header, "=")
				s.addEncoded(strings.TrimSpace(credential))
			}
		}
	}
}

// addEncoded adds a secret that may be URL-encoded, or follow an HTTP authentication scheme.
func (s *Set) addEncoded(text string) {
	s.Add(text)
	if decoded, err := url.PathUnescape(text); err == nil {
		text = decoded
	}
	s.Add(text, strings.TrimPrefix(text, "Bearer "), strings.TrimPrefix(text, "Basic "), strings.TrimPrefix(text, "Token "))
}

// add adds each line of text separately, because output is redacted line by line. Only a credential
// can be masked everywhere; see value.everywhere.
func (s *Set) add(text string, credential bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		v := value{text: line, everywhere: credential && isDistinctive(line)}
		if len(line) < minLength || Untagged(line) == Placeholder || slices.Contains(s.values, v) {
			continue
		}
		s.values = append(slices.Clone(s.values), v)
		slices.SortStableFunc(s.values, func(a, b value) int { return cmp.Compare(len(b.text), len(a.text)) })
	}
}

// isDistinctive reports whether a text is unlikely to occur by chance.
func isDistinctive(text string) bool {
	plain := strings.TrimFunc(text, unicode.IsLetter) == "" || strings.TrimFunc(text, unicode.IsDigit) == ""
	return len(text) >= minWord || (len(text) >= minDistinctive && !plain)
}

// Redact masks secrets in spillway's own messages: the values of the set, and those recognisable by
// position.
func (s *Set) Redact(text string) string { return Mask("", s.replace(text, false)) }

// RedactForeign masks the secrets in the output of another program.
func (s *Set) RedactForeign(text string) string { return s.replace(Mask("", text), true) }

// replace masks the values of the set. Those that may be ordinary words are masked only with
// includeOrdinary.
func (s *Set) replace(text string, includeOrdinary bool) string {
	s.mu.Lock()
	values := s.values
	s.mu.Unlock()
	for _, v := range values {
		if includeOrdinary || v.everywhere {
			text = replaceEncoded(text, v.text)
		}
	}
	return text
}
