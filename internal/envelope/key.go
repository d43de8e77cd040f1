package envelope

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// RunNumber returns the value of {{run}}: a nine-digit number that is the same for all message ids
// of a run. It is small enough to stay exact in a float64, as JSON numbers often are, with seven
// more digits appended.
func (id UUID) RunNumber() int64 {
	const lowest, step = 100_000_000, 190
	return lowest + step*int64(binary.BigEndian.Uint64(id[8:])>>40&(1<<22-1))
}

// Key is the template of a business key, such as order-{{seq}}: one value that is unique for each
// message, with fixed text and {{run}} around it. The zero value is the message id. A key is parsed
// back into its sequence, so nothing is stored for each message.
type Key struct {
	Value          string // the placeholder that identifies the message: KeySeq, KeyOrder, or "" for the message id
	width          int    // to which the value is padded with zeros; 0 if it is not
	prefix, suffix string
}

// Placeholders in a key template.
const (
	KeySeq   = "seq"
	KeyOrder = "order" // usable only if each order has one message, so that it equals the sequence
	keyRun   = "{{run}}"
)

const (
	// MaxKeyWidth is the largest width in {{seq 6}}. MaxSeq has more digits, so it is never padded.
	MaxKeyWidth = 12
	// MinKeyDigits is the length from which a padded number can be a key without a letter.
	MinKeyDigits = 8
)

// ParseWidth reads the argument of a placeholder such as {{seq 6}}.
func ParseWidth(text string) (width int, ok bool) {
	n, ok := parseNumber(text)
	return int(n), ok && 1 <= n && n <= MaxKeyWidth
}

// AppendPadded appends a number that is not negative, with leading zeros up to the width.
func AppendPadded(dst []byte, n int64, width int) []byte {
	var buffer [20]byte
	number := strconv.AppendInt(buffer[:0], n, 10)
	for range width - len(number) {
		dst = append(dst, '0')
	}
	return append(dst, number...)
}

// ErrBadKey is wrapped for a template that does not identify a message.
var ErrBadKey = errors.New("want one of {{seq}}, {{order}} and {{id}}, with any text and {{run}} around it, such as order-{{seq}}")

var placeholderPattern = regexp.MustCompile(`\{\{\s*([^{}]*?)\s*\}\}`)

// ParseKey reads the template of a key; "" is the message id.
func ParseKey(template string) (k Key, err error) {
	if template == "" {
		return k, nil
	}
	text := placeholderPattern.ReplaceAllString(template, "{{$1}}")
	identifiers := 0
	for _, loc := range placeholderPattern.FindAllStringSubmatchIndex(text, -1) {
		name, argument, _ := strings.Cut(text[loc[2]:loc[3]], " ")
		width, isPadded := ParseWidth(strings.TrimSpace(argument))
		takesWidth := name == KeySeq || name == KeyOrder
		if argument != "" && (!isPadded || !takesWidth) {
			name = ""
		}
		switch name {
		case "run":
		case "id":
			identifiers++
			k = Key{prefix: text[:loc[0]], suffix: text[loc[1]:]}
		case KeySeq, KeyOrder:
			identifiers++
			k = Key{Value: name, width: width, prefix: text[:loc[0]], suffix: text[loc[1]:]}
		default:
			return Key{}, fmt.Errorf("%q does not identify a message; %w", text[loc[0]:loc[1]], ErrBadKey)
		}
	}
	if identifiers == 0 {
		return Key{}, fmt.Errorf("is the same for every message; %w", ErrBadKey)
	}
	if identifiers > 1 || strings.Contains(strings.ReplaceAll(k.prefix+" "+k.suffix, keyRun, " "), "{{") {
		return Key{}, ErrBadKey
	}
	return k, nil
}

// String returns the template.
func (k Key) String() string {
	if k.width > 0 {
		return fmt.Sprintf("%s{{%s %d}}%s", k.prefix, k.Value, k.width, k.suffix)
	}
	return k.prefix + "{{" + cmp.Or(k.Value, "id") + "}}" + k.suffix
}

// Format returns the key of a message of the run. id is the message's id.
func (k Key) Format(run string, seq int64, id string) string {
	prefix, suffix := k.around(run)
	if k.Value == "" {
		return prefix + id + suffix
	}
	return string(AppendPadded([]byte(prefix), seq, k.width)) + suffix
}

// number reads what AppendPadded writes for the key.
func (k Key) number(text string) (n int64, ok bool) {
	if len(text) < k.width {
		return 0, false
	}
	if len(text) == k.width {
		text = strings.TrimLeft(text[:max(0, k.width-1)], "0") + text[max(0, k.width-1):]
	}
	n, ok = parseNumber(text)
	return n, ok && n <= MaxSeq
}

// HasRun reports whether the template has {{run}}.
func (k Key) HasRun() bool {
	return strings.Contains(k.prefix, keyRun) || strings.Contains(k.suffix, keyRun)
}

// UniqueToRun reports whether the keys of one run differ from those of every other run.
func (k Key) UniqueToRun() bool { return k.Value == "" || k.HasRun() }

// Matcher returns a function that maps a key to the sequence number of its message in the run, and
// any other text to NoSeq.
func (k Key) Matcher(run string) func(key string) int64 {
	prefix, suffix := k.around(run)
	return func(key string) int64 {
		key, begins := strings.CutPrefix(key, prefix)
		key, ends := strings.CutSuffix(key, suffix)
		if !begins || !ends {
			return NoSeq
		}
		if k.Value == "" {
			return Sequence(run, &Headers{Seq: NoSeq}, key)
		}
		if seq, ok := k.number(key); ok {
			return seq
		}
		return NoSeq
	}
}

// around returns the text before and after the value that identifies a message.
func (k Key) around(run string) (prefix, suffix string) {
	number := strconv.FormatInt(Identity{Run: run}.UUID(time.Time{}).RunNumber(), 10)
	return strings.ReplaceAll(k.prefix, keyRun, number), strings.ReplaceAll(k.suffix, keyRun, number)
}

// Distinctive reports whether the key has a number, and can be told from any other number, such as a serial
// id. That takes a letter, {{run}}, or a long number with a fixed start, such as 207{{seq 7}}.
func (k Key) Distinctive() bool {
	isLongNumber := k.width > 0 && len(k.prefix)+k.width >= MinKeyDigits && strings.ContainsAny(k.prefix, "123456789")
	return k.Value != "" && (isLongNumber || strings.ContainsFunc(k.prefix+k.suffix, unicode.IsLetter))
}

// Finder returns a function that finds the keys of a run in a text, and calls each with their numbers. A key
// does not count inside a longer word.
func (k Key) Finder(run string) func(text string, each func(n int64)) {
	prefix, suffix := k.around(run)
	return func(text string, each func(int64)) {
		for start := 0; start < len(text); start++ {
			i := strings.Index(text[start:], prefix)
			if i < 0 {
				return
			}
			if start += i; isWordAt(text, start-1) {
				continue
			}
			rest := text[start+len(prefix):]
			digits := len(rest) - len(strings.TrimLeft(rest, "0123456789"))
			if n, ok := k.number(rest[:digits]); ok && strings.HasPrefix(rest[digits:], suffix) && !isWordAt(rest, digits+len(suffix)) {
				each(n)
			}
		}
	}
}

func isWordAt(text string, i int) bool {
	if i < 0 || i >= len(text) {
		return false
	}

	lower := text[i] | 0x20
	isLetter := 'a' <= lower && lower <= 'z'
	isDigit := '0' <= text[i] && text[i] <= '9'
	return isLetter || isDigit
}
