package textfile

import (
	"errors"
	"fmt"
	"strings"
)

var (
	// ErrNumber is returned by Numbers.Plain when a number's points and commas are inconsistent, in
	// themselves or with earlier numbers.
	ErrNumber = errors.New("uses points and commas inconsistently; use one decimal mark in all numbers")
	// ErrAmbiguousNumber is returned for 1,500 or 1.500 when the decimal mark is unknown, so that
	// the number could be 1500 or 1.5. Its text is the middle of a sentence that gives both
	// readings.
	ErrAmbiguousNumber = errors.New("can be read as")
)

// Numbers parses the numbers of one column, which share a decimal mark: a point as in 1,200.75, or
// a comma as in 1.200,75. The zero value learns the mark from the first unambiguous number.
type Numbers struct {
	Mark byte // '.' or ','; 0 if unknown
}

// Learn infers the decimal mark from text, which need not be a number.
func (n *Numbers) Learn(text string) {
	if n.Mark == 0 {
		n.Mark = markOf(ungrouped(text))
	}
}

// Prefer adopts mark as the decimal mark if text contains it and none is known yet.
func (n *Numbers) Prefer(mark byte, text string) {
	if n.Mark == 0 && strings.IndexByte(text, mark) >= 0 {
		n.Mark = mark
	}
}

var withoutMarks = strings.NewReplacer(",", "", ".", "")

// Plain returns the number with a decimal point and without thousands separators. Text that is not
// a number is passed through for the caller to reject.
func (n *Numbers) Plain(text string) (string, error) {
	if strings.Trim(text, "0123456789.") == "" && (n.Mark == '.' || !strings.Contains(text, ".")) {
		return text, nil
	}
	digits := ungrouped(text)
	if strings.Trim(digits, "0123456789.,") != "" || !strings.ContainsAny(digits, ".,") {
		return digits, nil
	}
	mark := markOf(digits)
	switch {
	case mark == 0 && n.Mark == 0:
		whole := withoutMarks.Replace(digits)
		return "", fmt.Errorf("%s %w %s and as %s; write one of these", text, ErrAmbiguousNumber, whole, strings.Replace(digits, ",", ".", 1)+"0")
	case mark == 0:
		mark = n.Mark
	case n.Mark == 0:
		n.Mark = mark
	case mark != n.Mark:
		return "", fmt.Errorf("%s %w", text, ErrNumber)
	}
	whole, fraction, marked := strings.Cut(digits, string(mark))
	if strings.ContainsAny(fraction, ".,") || !inThousands(whole) {
		return "", fmt.Errorf("%s %w", text, ErrNumber)
	}
	whole = withoutMarks.Replace(whole)
	if !marked {
		return whole, nil
	}
	return whole + "." + fraction, nil
}

// ungrouped removes thousands separators other than point and comma: the narrow and no-break spaces
// of French, and the Swiss apostrophe.
func ungrouped(text string) string {
	return strings.Map(func(c rune) rune {
		switch c {
		case '\u00a0', '\u202f', '\u2009', '\'', '’':
			return -1
		default:
			return c
		}
	}, text)
}

// markOf returns the decimal mark of a number, or 0 if it has none or the mark could be a thousands
// separator.
func markOf(digits string) byte {
	if strings.Trim(digits, "0123456789.,") != "" {
		return 0
	}
	last := strings.LastIndexAny(digits, ".,")
	if last < 0 {
		return 0
	}
	mark := digits[last]
	other := '.' + ',' - digits[last]
	whole := digits[:last]
	fraction := digits[last+1:]
	mayBeThousands := whole != "" && whole[0] != '0' && len(whole) <= 3

	switch {
	case strings.IndexByte(whole, mark) >= 0: // 1,000,000
		return other
	case strings.IndexByte(whole, other) >= 0: // 1,000.25
		return mark
	case len(fraction) != 3 || !mayBeThousands:
		return mark
	default:
		return 0
	}
}

// inThousands reports whether the points or commas of an integer part, if any, separate groups of
// three digits.
func inThousands(whole string) bool {
	groups := strings.FieldsFunc(whole, func(c rune) bool { return c == '.' || c == ',' })
	if len(groups) < 2 {
		return !strings.ContainsAny(whole, ".,")
	}
	for _, group := range groups[1:] {
		if len(group) != 3 {
			return false
		}
	}
	return len(groups[0]) <= 3
}
