package migration

import (
	"errors"
	"strings"
)

// scanner splits SQL into statements, psql commands and annotations, by the rules in "Lexical
// Structure" of the PostgreSQL manual.
type scanner struct {
	text string
	pos  int

	line, lineOffset int // cache of lineAt: line is the line number at lineOffset

	backslashEscapes bool    // standard_conforming_strings is off
	tokens           []token // reused for each statement
}

type itemKind int

const (
	itemEOF        itemKind = iota
	itemStatement           // without its semicolon
	itemCommand             // a backslash command of psql
	itemAnnotation          // a comment that is addressed to a migration tool
)

type item struct {
	kind   itemKind
	text   string
	line   int
	offset int    // for a statement, its byte offset in the scanner's text
	tokens tokens // the tokens outside parentheses; valid until the next item
}

// maxTokens bounds the tokens that are kept of a statement: the keywords that matter come early.
const maxTokens = 4096

var (
	errOpenQuote   = errors.New("a quote is never closed; close it, or check that the file is complete and is for PostgreSQL")
	errOpenComment = errors.New("a comment is never closed; add */")
	errOpenCopy    = errors.New(`the data of COPY does not end with a line \. ; check that the file is complete`)
	errAfterCopy   = errors.New("COPY FROM stdin is followed by more text on its line; move that below the data")
)

func newScanner(text string) *scanner { return &scanner{text: text, line: 1} }

// lineAt returns the line of an offset. Offsets must not decrease from call to call.
func (s *scanner) lineAt(offset int) int {
	s.line += strings.Count(s.text[s.lineOffset:offset], "\n")
	s.lineOffset = offset
	return s.line
}

// next returns the next item. On error, only the item's line is set.
func (s *scanner) next() (item, error) {
	for s.pos < len(s.text) {
		start := s.pos
		switch c := s.text[s.pos]; {
		case isSpace(c), c == ';':
			s.pos++
		case c == '\\':
			return item{kind: itemCommand, line: s.lineAt(start), text: s.restOfLine()}, nil
		case s.atAnnotation():
			return item{kind: itemAnnotation, line: s.lineAt(start), text: s.restOfLine()}, nil
		case s.atComment():
			if err := s.skipComment(); err != nil {
				return item{line: s.lineAt(start)}, err
			}
		default:
			return s.statement()
		}
	}
	return item{}, nil
}

// statement reads up to a semicolon outside parentheses and BEGIN ATOMIC ... END, or up to the next
// item of another kind.
func (s *scanner) statement() (item, error) {
	start := s.pos
	end := s.pos
	var depth nesting
	s.tokens = s.tokens[:0]
	for s.pos < len(s.text) {
		tokenStart := s.pos
		c := s.text[s.pos]
		isTerminator := c == ';' && depth.outermost()
		if c == '\\' || isTerminator || s.atAnnotation() {
			break
		}
		isToken, err := s.advance()
		if err != nil {
			return item{line: s.lineAt(tokenStart)}, err
		}
		if !isToken {
			continue
		}
		end = s.pos
		t := token{text: s.text[tokenStart:end], offset: tokenStart - start}
		if depth.consume(t) && len(s.tokens) < maxTokens {
			s.tokens = append(s.tokens, t)
		}
	}
	return item{kind: itemStatement, text: s.text[start:end], line: s.lineAt(start), offset: start, tokens: s.tokens}, nil
}

// nesting tracks the constructs within which a semicolon does not end a statement.
type nesting struct {
	parens, blocks int // depth of parentheses, and of BEGIN ATOMIC or CASE ... END
	previous       token
}

func (n *nesting) outermost() bool { return n.parens == 0 && n.blocks == 0 }

// consume tracks the next token and reports whether it is at the top level.
func (n *nesting) consume(t token) bool {
	previous := n.previous
	n.previous = t
	switch {
	case t.text == "(":
		n.parens++
	case t.text == ")":
		n.parens = max(0, n.parens-1)
		return false
	case n.parens > 0, previous.text == ".", previous.is("AS"): // a column may be called "end"
	case t.is("ATOMIC") && previous.is("BEGIN"), t.is("CASE") && n.blocks > 0:
		n.blocks++
	case t.is("END") && n.blocks > 0:
		n.blocks--
	}
	return n.outermost()
}

// advance consumes one token, comment or space.
func (s *scanner) advance() (isToken bool, err error) {
	switch c := s.text[s.pos]; {
	case isSpace(c):
		s.pos++
		return false, nil
	case s.atComment():
		return false, s.skipComment()
	case c == '\'':
		return true, s.skipQuoted(s.backslashEscapes)
	case c == '"':
		return true, s.skipQuoted(false)
	case c == '$':
		return true, s.skipDollarQuoted()
	case s.at("E'"), s.at("e'"):
		s.pos++
		return true, s.skipQuoted(true)
	case isLetter(c):
		for s.pos < len(s.text) && continuesIdentifier(s.text[s.pos]) {
			s.pos++
		}
	default:
		s.pos++
	}
	return true, nil
}

func (s *scanner) at(prefix string) bool { return strings.HasPrefix(s.text[s.pos:], prefix) }

func (s *scanner) atComment() bool { return s.at("--") || s.at("/*") }

// atAnnotation reports whether an annotation begins here, with only indentation before it on its line.
func (s *scanner) atAnnotation() bool {
	if !s.at("--") {
		return false
	}
	before := strings.TrimRight(s.text[:s.pos], " \t")
	line, _, _ := strings.Cut(s.text[s.pos:], "\n")
	return (before == "" || before[len(before)-1] == '\n') && parseAnnotation(line).kind != notAnnotation
}

// restOfLine consumes the rest of the line, including its line feed, and returns it trimmed.
func (s *scanner) restOfLine() string {
	line, _, _ := strings.Cut(s.text[s.pos:], "\n")
	s.pos = min(len(s.text), s.pos+len(line)+1)
	return strings.TrimSpace(line)
}

func (s *scanner) skipComment() error {
	if s.at("--") {
		s.restOfLine()
		return nil
	}
	for depth := 0; s.pos < len(s.text); { // block comments nest
		switch {
		case s.at("/*"):
			depth++
			s.pos += 2
		case s.at("*/"):
			depth--
			s.pos += 2
			if depth == 0 {
				return nil
			}
		default:
			s.pos++
		}
	}
	return errOpenComment
}

func (s *scanner) skipQuoted(escapes bool) error {
	quote := s.text[s.pos]
	for i := s.pos + 1; i < len(s.text); i++ {
		switch c := s.text[i]; {
		case c == '\\' && escapes, c == quote && i+1 < len(s.text) && s.text[i+1] == quote:
			i++
		case c == quote:
			s.pos = i + 1
			return nil
		}
	}
	return errOpenQuote
}

// skipDollarQuoted skips $tag$...$tag$, or else a single dollar sign, as in the parameter $1.
func (s *scanner) skipDollarQuoted() error {
	i := s.pos + 1
	isInTag := func(i int) bool { return isLetter(s.text[i]) || (i > s.pos+1 && isDigit(s.text[i])) }
	for i < len(s.text) && isInTag(i) {
		i++
	}
	if i == len(s.text) || s.text[i] != '$' {
		s.pos++
		return nil
	}
	tag := s.text[s.pos : i+1]
	length := strings.Index(s.text[i+1:], tag)
	if length < 0 {
		return errOpenQuote
	}
	s.pos = i + 1 + length + len(tag)
	return nil
}

// copyData consumes and returns the rows that follow COPY ... FROM stdin.
func (s *scanner) copyData() (string, error) {
	if rest := strings.TrimLeft(s.restOfLine(), "; \t"); rest != "" && !strings.HasPrefix(rest, "--") {
		return "", errAfterCopy
	}
	for start := s.pos; s.pos < len(s.text); {
		end := s.pos
		if s.restOfLine() == `\.` && s.text[end] == '\\' {
			return s.text[start:end], nil
		}
	}
	return "", errOpenCopy
}

func isSpace(c byte) bool { return c == ' ' || ('\t' <= c && c <= '\r') }
func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isLetter(c byte) bool {
	isLower := 'a' <= c && c <= 'z'
	isUpper := 'A' <= c && c <= 'Z'
	isASCIILetter := isLower || isUpper
	return isASCIILetter || c == '_' || c >= 0x80
}

func continuesIdentifier(c byte) bool { return isLetter(c) || isDigit(c) || c == '$' }
