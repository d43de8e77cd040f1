package rows

import (
	"strconv"
	"strings"

	"spillway/internal/result"
)

// This file shows the rows of a difference.

// maxLines is the number of rows that a difference shows.
const maxLines = 3

func (d *Difference) addLine(where, got, want string) {
	if len(d.Lines) < maxLines {
		d.Lines = append(d.Lines, where+": "+got+", reference "+want)
	}
}

// labelPart is a field that identifies a row for the user, with its whole value.
type labelPart struct{ name, value string }

// labelOf names a row for the user, such as accounts[id=1]. If a value is too long, it shows the part that differs
// from another row's value, and adds the number of the message that wrote the row.
func (t *table) labelOf(it *item) string {
	if len(it.label) == 0 {
		return t.name
	}
	var parts []string
	var message string
	for i, part := range it.label {
		parts = append(parts, part.name+"="+shortenValue(part.value, t.otherValue(i, part)))
		if owner := soleOwner([]*item{it}); len(part.value) > maxValueBytes && owner != Unowned {
			message = "message " + strconv.FormatInt(owner, 10) + ": "
		}
	}
	return t.name + "[" + message + strings.Join(parts, ", ") + "]"
}

// otherValue returns another value that one of the first rows has in part i of its label, or "".
func (t *table) otherValue(i int, part labelPart) string {
	const maxRows = 100
	for _, it := range t.items[:min(len(t.items), maxRows)] {
		if i < len(it.label) && it.label[i].name == part.name && it.label[i] != part {
			return it.label[i].value
		}
	}
	return ""
}

func rowsText(n int) string { return result.Plural(n, "row") }

// cellsText returns the value of some cells, or the number of their values.
func cellsText(cells []cell) string {
	switch texts := textsOf(cells); len(texts) {
	case 0:
		return "null"
	case 1:
		return texts[0]
	default:
		return strconv.Itoa(len(texts)) + " values"
	}
}

// mismatchTexts returns the cellsText of both sides, shortened. If a side has several values, its text also
// names one that the other side lacks.
func mismatchTexts(m *mismatch) (got, want string) {
	describe := func(cells, others []cell) string {
		texts := textsOf(cells)
		left := map[string]int{}
		for _, text := range textsOf(others) {
			left[text]++
		}
		for _, text := range texts {
			left[text]--
			if left[text] < 0 && len(texts) > 1 {
				return cellsText(cells) + " (with an extra " + shortenValue(text, "") + ")"
			}
		}
		return shortenValue(cellsText(cells), cellsText(others))
	}
	return describe(m.got, m.want), describe(m.want, m.got)
}

func textsOf(cells []cell) (texts []string) {
	for _, c := range cells {
		for _, a := range c.atoms {
			texts = append(texts, a.key+a.text)
		}
	}
	return texts
}

const maxValueBytes = 48

// shortenValue returns a value that fits on a line, without control characters. It keeps the place where the value
// first differs from another.
func shortenValue(text, other string) string {
	common := 0
	for common < min(len(text), len(other)) && text[common] == other[common] {
		common++
	}
	if start := min(common-maxValueBytes/2, len(text)-maxValueBytes); start > 0 {
		text = "…" + strings.ToValidUTF8(text[start:], "")
	}
	if limit := maxValueBytes + len("…"); len(text) > limit {
		text = strings.ToValidUTF8(text[:maxValueBytes], "") + "…"
	}
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) || r == '\uFFFD' }) {
		return strconv.Quote(text)
	}
	return text
}
