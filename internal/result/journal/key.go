package journal

import (
	"bytes"
	"encoding/json"
	"strings"

	"spillway/internal/envelope"
	"spillway/internal/result"
)

// KeyTemplate is service.done.key, the business key by which a service identifies a message. It is
// "" if the service uses the message id.
type KeyTemplate string

// keyTemplateOf returns the template in the profile of a result.
func keyTemplateOf(res *result.Result) KeyTemplate {
	var p struct {
		Service struct{ Done struct{ Key KeyTemplate } }
	}
	_ = json.Unmarshal(res.Profile, &p) // without a readable profile, ids and sequence numbers still work
	return p.Service.Done.Key
}

// Format returns the key of a message.
func (t KeyTemplate) Format(run string, seq int64, id string) string {
	key, err := envelope.ParseKey(string(t))
	if t == "" || err != nil {
		return string(t)
	}
	return key.Format(run, seq, id)
}

// sequence returns the sequence number of the message with a key, or envelope.NoSeq.
func (t KeyTemplate) sequence(run, text string) int64 {
	key, err := envelope.ParseKey(string(t))
	if t == "" || err != nil {
		return envelope.NoSeq
	}
	return key.Matcher(run)(strings.Trim(text, " \t\r\n\"'"))
}

// formatWithoutID returns the key of a message whose id is not known, or "" if there is no key or it
// contains the id.
func (t KeyTemplate) formatWithoutID(run string, seq int64) string {
	if key, err := envelope.ParseKey(string(t)); err != nil || key.Value == "" {
		return ""
	}
	return t.Format(run, seq, "")
}

// indexWord returns the offset of a word in a line, or -1. A part of a time, date, address or
// decimal number is not a word.
func indexWord(line, word []byte) int {
	for from := 0; len(word) > 0; {
		i := bytes.Index(line[from:], word)
		if i < 0 {
			break
		}
		start := from + i
		if !continues(line, start-1, -1) && !continues(line, start+len(word), 1) {
			return start
		}
		from = start + 1
	}
	return -1
}

// continues reports whether the byte at i extends the word next to it. direction is -1 for the byte
// before the word, and 1 for the byte after it.
func continues(line []byte, i, direction int) bool {
	byteAt := func(i int) byte {
		if i < 0 || i >= len(line) {
			return ' '
		}
		return line[i]
	}
	isDigit := func(c byte) bool { return '0' <= c && c <= '9' }
	c := byteAt(i)
	isLower := 'a' <= c && c <= 'z'
	isUpper := 'A' <= c && c <= 'Z'
	isLetter := isLower || isUpper || c == '_'
	inNumber := strings.IndexByte(".:/-", c) >= 0 && isDigit(byteAt(i+direction)) && isDigit(byteAt(i-direction))
	return isDigit(c) || isLetter || inNumber
}
