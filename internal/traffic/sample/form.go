package sample

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"spillway/internal/envelope"
)

// This file has the templates that replace a value. Each has the value's type, and its width where
// that can identify a message.

const (
	digits = "0123456789"
	// seqWidth is enough for ten million messages.
	seqWidth = 7
	// numberMark precedes the sequence number in a key of digits, to tell it from a serial id or a
	// round amount. With seqWidth more digits, the key still fits a 32-bit integer.
	numberMark = "207"
	// tokenLength is the shortest text with digits among its letters that counts as a random token.
	tokenLength = 12
)

var (
	plainWord = regexp.MustCompile(`^\w[\w-]{0,99}$`)
	hexUUID   = regexp.MustCompile(`^[0-9a-f]{32}$`)
	// lastWord splits an address or a path at its last word before a domain or an extension.
	lastWord = regexp.MustCompile(`^([^\s\\@]*?)(\w[\w-]*)(@\S*|\.[A-Za-z]\w{0,4}|/)?$`)
)

func (f field) isInteger() bool { return f.value != "" && strings.Trim(f.value, digits) == "" }

func (f field) isUUID() bool {
	_, ok := envelope.ParseUUID(strings.ToLower(f.value))
	return ok
}

// isWord reports whether the value has the form of an id: an integer, or a text without spaces and punctuation.
func (f field) isWord() bool { return plainWord.MatchString(f.value) && (f.quoted || f.isInteger()) }

// isToken reports whether the value looks random, like a UUID or a hash.
func (f field) isToken() bool {
	isLongHex := f.isWord() && len(f.value) >= 2*tokenLength && strings.Trim(strings.ToLower(f.value), digits+"abcdef") == ""
	return f.isUUID() || isLongHex
}

// unique returns a template for values of the same form that differ between messages, and by which
// a row can be traced to its message. fields are all of the sample.
func (f field) unique(fields []field) string {
	// Each {{uuid}} is drawn independently, so it cannot stand for a value that occurs twice.
	once := !slices.ContainsFunc(fields, func(other field) bool { return other.start != f.start && f.isRepeatOf(other) })
	switch {
	case f.isUUID() && once:
		return "{{uuid 4}}"
	case hexUUID.MatchString(f.value) && once:
		return "{{uuid hex}}"
	default:
		return f.sequenced()
	}
}

// sequenced is unique with {{seq}}, so it has the same value in each place of a message.
func (f field) sequenced() string {
	switch {
	case f.isUUID():
		return f.value[:len(f.value)-seqWidth] + paddedSeq(seqWidth)
	case f.isWord():
		return uniqueWord(f.value, f.quoted)
	}
	if parts := lastWord.FindStringSubmatch(f.value); parts != nil {
		return literal(parts[1]) + uniqueWord(parts[2], true) + literal(parts[3])
	}
	return literal(f.value) + " no-{{seq}}"
}

// uniqueWord is unique for a text of letters, digits, hyphens and underscores.
func uniqueWord(word string, quoted bool) string {
	prefix := strings.TrimRight(word, digits)
	width := len(word) - len(prefix)
	switch {
	case strings.Trim(word, digits+"_-") == "":
		return prefix + uniqueNumber(word[len(prefix):], quoted)
	case width >= seqWidth, len(word) >= tokenLength && strings.ContainsAny(strings.TrimRight(prefix, "_-"), digits) && !strings.ContainsAny(word[len(word)-seqWidth:], "_-"):
		return word[:len(word)-seqWidth] + paddedSeq(seqWidth)
	case width > 0 || !strings.ContainsAny(prefix, digits):
		return prefix + paddedSeq(width)
	default:
		return word + "-{{seq}}"
	}
}

// uniqueNumber is unique for digits. A short number is widened, since it could not be told from others.
func uniqueNumber(number string, quoted bool) string {
	const usual = len(numberMark) + seqWidth
	switch {
	case len(number) >= usual:
		return number[:len(number)-usual] + numberMark + paddedSeq(seqWidth)
	case quoted && len(number) >= envelope.MinKeyDigits:
		return numberMark + paddedSeq(len(number)-len(numberMark))
	default:
		return numberMark + paddedSeq(seqWidth)
	}
}

func paddedSeq(width int) string {
	if width <= 1 {
		return "{{seq}}"
	}
	return fmt.Sprintf("{{seq %d}}", width)
}
