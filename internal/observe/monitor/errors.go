package monitor

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// Error texts may contain ids or ports, so their number is unbounded.
const (
	maxTrackedErrors = 1000 // distinct texts in memory
	maxListedErrors  = 20   // distinct texts in the result
	maxErrorLength   = 500  // bytes of a text in the result
)

// localPort matches the ephemeral port in a network error, which differs for each connection.
var localPort = regexp.MustCompile(`:\d+->`)

// Errors counts the handlers' errors by text and class. It is a lifecycle.Part and an
// event.WorkObserver, and is safe for concurrent use.
type Errors struct {
	lifecycle.None
	event.NopWork
	redact  func(string) string
	timeout time.Duration

	mu       sync.Mutex // guards all below
	counts   map[errorKey]int64
	timedOut int64
}

type errorKey struct {
	text  string // "" for the errors beyond maxTrackedErrors or maxListedErrors
	class event.Result
}

// NewErrors returns an empty table. redact masks the secrets in a text. timeout is that of a handler, or 0.
func NewErrors(redact func(string) string, timeout time.Duration) *Errors {
	return &Errors{redact: redact, timeout: timeout, counts: map[errorKey]int64{}}
}

// Handled implements event.WorkObserver.
func (e *Errors) Handled(h event.Handled) {
	if h.Result != event.Transient && h.Result != event.Permanent && h.Result != event.UnknownError {
		return
	}
	key := errorKey{h.Error, h.Result}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.counts[key] == 0 && len(e.counts) >= maxTrackedErrors {
		key.text = ""
	}
	e.counts[key]++

	if e.timeout > 0 && h.Started != 0 && h.Finished-h.Started >= e.timeout {
		e.timedOut++
	}
}

// Report implements lifecycle.Part. The most frequent error comes first, and the unlisted ones last.
func (e *Errors) Report(_ *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	counts := e.redacted()
	for i, key := range byFrequency(counts) {
		if i >= maxListedErrors && key.text != "" {
			counts[errorKey{class: key.class}] += counts[key]
			delete(counts, key)
		}
	}
	e.mu.Lock()
	res.Errors = &result.Errors{TimedOut: new(e.timedOut)}
	e.mu.Unlock()
	for _, key := range byFrequency(counts) {
		res.Errors.Handlers = append(res.Errors.Handlers, result.ErrorCount{Text: key.text, Class: key.class.String(), Count: counts[key]})
	}
}

// redacted returns the counts with secrets and local ports masked in the texts, and long texts
// truncated. Masking comes first, because a truncated secret would not be recognised.
func (e *Errors) redacted() map[errorKey]int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	counts := map[errorKey]int64{}
	for key, n := range e.counts {
		text := localPort.ReplaceAllString(e.redact(key.text), ":<port>->")
		if len(text) > maxErrorLength {
			text = text[:maxErrorLength] + "…"
		}
		counts[errorKey{strings.ToValidUTF8(text, "\uFFFD"), key.class}] += n
	}
	return counts
}

func byFrequency(counts map[errorKey]int64) []errorKey {
	var listed, unlisted []errorKey
	for key := range counts {
		if key.text == "" {
			unlisted = append(unlisted, key)
		} else {
			listed = append(listed, key)
		}
	}
	order := func(a, b errorKey) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a.text, b.text), cmp.Compare(a.class, b.class))
	}
	slices.SortFunc(listed, order)
	slices.SortFunc(unlisted, order)
	return append(listed, unlisted...)
}
