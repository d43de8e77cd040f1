package textfile

import (
	"errors"
	"fmt"
	"strings"
)

var (
	// ErrNumber is returned by Numbers.Plain for a number whose points and commas do not fit together, or not with those before it.
	ErrNumber = errors.New("mixes points and commas in another way than the numbers before it")
	// ErrTwoNumbers is returned for 1,500 or 1.500 where nothing shows whether it is a thousand and a half, or one and a half.
	ErrTwoNumbers = errors.New("can be read as")
)

// Numbers reads the numbers of one column, which all have the same decimal mark: a point as in 1,200.75, or a comma as in 1.200,75. The zero
// value knows none yet; whatever number can have only one shows it.
type Numbers struct {
	Mark byte // '.' or ','; 0 is not known
}

// Learn looks for the decimal mark in a number, which may be any text.
func (n *Numbers) Learn(text string) {
	if n.Mark == 0 {
		n.Mark = markOf(ungrouped(text))
	}
}

// Prefer takes a decimal mark as known where a number has it and none has shown another.
func (n *Numbers) Prefer(mark byte, text string) {
	if n.Mark == 0 && strings.IndexByte(text, mark) >= 0 {
		n.Mark = mark
	}
}

var withoutMarks = strings.NewReplacer(",", "", ".", "")

// Plain returns a number with a point as its decimal mark and nothing between thousands. Text that is no number comes back as it is, for whoever
// reads it to refuse.
func (n *Numbers) Plain(text string) (string, error) {
	if plain(text) && (n.Mark == '.' || !strings.Contains(text, ".")) {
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
		return "", fmt.Errorf("%s %w %s and as %s; write one of these", text, ErrTwoNumbers, whole, strings.Replace(digits, ",", ".", 1)+"0")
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

// plain reports whether a text holds digits and points alone, as nearly all numbers do.
func plain(text string) bool {
	for i := range len(text) {
		if c := text[i]; c != '.' && (c < '0' || c > '9') {
			return false
		}
	}
	return true
}

// ungrouped takes away what stands between thousands and is neither point nor comma: the narrow and the no-break space of French, and the
// apostrophe of Swiss numbers.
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

// markOf returns the decimal mark of a number; 0 where it has none, or one that may as well part thousands.
func markOf(digits string) byte {
	if strings.Trim(digits, "0123456789.,") != "" {
		return 0
	}
	last := strings.LastIndexAny(digits, ".,")
	if last < 0 {
		return 0
	}
	mark, other := digits[last], '.'+','-digits[last]
	whole, fraction := digits[:last], digits[last+1:]
	switch {
	case strings.IndexByte(whole, mark) >= 0: // 1,000,000
		return other
	case strings.IndexByte(whole, other) >= 0: // 1,000.25
		return mark
	case len(fraction) != 3 || whole == "" || whole[0] == '0' || len(whole) > 3:
		return mark
	default:
		return 0
	}
}

// inThousands reports whether the points or commas of a whole number, if any, part it into thousands.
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
