package secret

import (
	"encoding/hex"
	"strconv"
	"strings"
	"unicode/utf8"
)

// decoder decodes the first character of a non-empty text, and returns it with its encoded size.
type decoder func(text string) (char string, size int)

// replaceEncoded masks value in its literal, URL-encoded and backslash-escaped forms. Libraries
// differ in which characters they encode, so it decodes the text rather than encoding the value.
func replaceEncoded(text, value string) string {
	text = strings.ReplaceAll(text, value, Placeholder)
	for _, encoding := range []struct {
		marks string // without one of these bytes, the text decodes to itself
		next  decoder
	}{{"%", nextInPath}, {"+", nextInQuery}, {`\`, nextEscaped}} {
		if strings.Contains(text, encoding.marks) {
			text = replaceDecoded(text, value, encoding.next)
		}
	}
	return text
}

func replaceDecoded(text, value string, next decoder) string {
	var out strings.Builder
	copied := 0
	for i := 0; i < len(text); i++ {
		c := text[i]
		mayBeEscape := c == '%' || c == '+' || c == '\\'
		if c != value[0] && !mayBeEscape {
			continue
		}
		if size := encodedSize(text[i:], value, next); size > 0 {
			out.WriteString(text[copied:i] + Placeholder)
			copied = i + size
			i = copied - 1
		}
	}
	return out.String() + text[copied:]
}

// encodedSize returns the length of the prefix of text that decodes to value, or 0 if there is
// none.
func encodedSize(text, value string, next decoder) (size int) {
	for value != "" {
		if size == len(text) {
			return 0
		}
		char, n := next(text[size:])
		rest, found := strings.CutPrefix(value, char)
		if !found {
			return 0
		}
		value = rest
		size += n
	}
	return size
}

func nextInPath(text string) (char string, size int) {
	if text[0] == '%' && len(text) >= 3 {
		if b, err := hex.DecodeString(text[1:3]); err == nil {
			return string(b), 3
		}
	}
	return text[:1], 1
}

func nextInQuery(text string) (char string, size int) {
	if text[0] == '+' {
		return " ", 1
	}
	return nextInPath(text)
}

// nextEscaped reads the escapes of JSON, Go, Python and shells.
func nextEscaped(text string) (char string, size int) {
	if text[0] != '\\' || len(text) == 1 {
		return text[:1], 1
	}
	r, multibyte, rest, err := strconv.UnquoteChar(text, 0)
	switch {
	case err != nil: // such as \/ and \"
		return text[1:2], 2
	case r >= utf8.RuneSelf && !multibyte:
		return string([]byte{byte(r)}), len(text) - len(rest)
	default:
		return string(r), len(text) - len(rest)
	}
}
