package terminal

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// This file fits an answer to a screen. It never cuts within a sentence: it leaves out whole notes and rows, and says so.

const (
	// maxNoteLines is the length from which a note is left out first, since it would displace many others.
	maxNoteLines = 6
	minTableRows = 4 // two lines of a header, a row, and the count of the others
)

// fitting is a field while a screen is fitted.
type fitting struct {
	Field

	rows      int // of Table that are shown, including the one that counts the others
	textLines int
	omitted   int // notes that were left out
}

// fittedFields returns the fields, escaped and shortened so that the screen fits at this width. omissions is a line that
// says what was left out, or "".
func (s Screen) fittedFields(width int) (fields []Field, omissions string) {
	room := ScreenLines - len(s.headlineLines(width)) - 2 // the lines around the fields
	for _, link := range s.linkLines() {
		room -= (utf8.RuneCountInString(link) + width - 1) / width // the terminal wraps it
	}
	textWidth := width - len("  "+paddedLabel("", s.Fields))
	var fit []fitting
	for _, field := range s.Fields {
		f := fitting{Field: field.mapTexts(result.Plain), rows: min(ScreenLines, len(field.Table))}
		f.textLines = countLines(f.Text, textWidth)
		fit = append(fit, f)
		room -= f.lines()
	}
	for room < 0 {
		f := nextCut(fit)
		if f == nil {
			break
		}
		room += f.lines()
		f.shorten(textWidth)
		room -= f.lines()
	}
	for i := range fit {
		fields = append(fields, fit[i].shownField())
	}
	return fields, omissionsLine(fit, width)
}

// countLines returns the lines of a text, or one more than a screen has if it is far longer.
func countLines(text string, width int) int {
	switch {
	case text == "":
		return 0
	case utf8.RuneCountInString(text) > ScreenLines*width:
		return ScreenLines + 1
	default:
		return len(Wrap(text, width, 0))
	}
}

func (f *fitting) lines() int { return f.textLines + f.rows }

// fewestRows returns the rows to which a table is shortened, before it is left out or kept for good.
func (f *fitting) fewestRows() int {
	if f.keptRows > 0 {
		return f.keptRows + 1 // and the count of the others
	}
	return minTableRows
}

// mayShorten reports whether the field has anything left that may be left out.
func (f *fitting) mayShorten() bool {
	if f.keptRows > 0 {
		return f.rows > f.fewestRows()
	}
	return f.lines() > 0
}

// excess returns the lines by which a field exceeds its share.
func (f *fitting) excess() int { return f.lines() - f.Lines }

// nextCut returns the field that loses a note or a row next, or nil if none may. In this order, a screen loses overlong
// texts, the rows beyond a table's share, optional fields, the further notes of each field, the rows below a table's kept
// ones, and then the fields with the lowest share. Among equals, the last one goes first.
func nextCut(fields []fitting) *fitting {
	byExcess := func(a, b *fitting) int { return cmp.Compare(a.excess(), b.excess()) }
	byLowestShare := func(a, b *fitting) int { return cmp.Or(cmp.Compare(b.Lines, a.Lines), byExcess(a, b)) }
	for _, rule := range []struct {
		applies func(*fitting) bool
		compare func(a, b *fitting) int
	}{
		{func(f *fitting) bool { return f.textLines > ScreenLines || (!f.Whole && f.textLines > maxNoteLines) }, byExcess},
		{func(f *fitting) bool { return !f.Whole && f.excess() > 0 && f.rows > f.fewestRows() }, byExcess},
		{func(f *fitting) bool { return f.Lines == 0 }, func(*fitting, *fitting) int { return 0 }},
		{func(f *fitting) bool { return !f.Whole && f.textLines > 1 && f.hasSeveralNotes() }, byExcess},
		{func(f *fitting) bool { return f.keptRows > 0 }, byExcess},
		{func(f *fitting) bool { return !f.Whole }, byLowestShare},
	} {
		var cut *fitting
		for i := range fields {
			f := &fields[i]
			isCandidate := f.mayShorten() && rule.applies(f)
			if isCandidate && (cut == nil || rule.compare(f, cut) >= 0) {
				cut = f
			}
		}
		if cut != nil {
			return cut
		}
	}
	return nil
}

// The gaps at which a text may be cut.
var (
	sentenceEnd      = regexp.MustCompile(`\. \p{Lu}`)
	clauseEnd        = regexp.MustCompile(`; `)
	explanationStart = regexp.MustCompile(`: `)
)

// lastGap returns the index of the last gap that is neither in parentheses nor in a quotation, or -1.
func lastGap(text string, gap *regexp.Regexp) int {
	for _, match := range slices.Backward(gap.FindAllStringIndex(text, -1)) {
		before := text[:match[0]]
		isInParentheses := strings.Count(before, "(") > strings.Count(before, ")")
		isQuoted := strings.Count(before, "`")%2 == 1 || strings.Count(before, `"`)%2 == 1
		if !isInParentheses && !isQuoted {
			return match[0]
		}
	}
	return -1
}

func (f *fitting) hasSeveralNotes() bool {
	hasSeveralSentences := f.notes == nil && lastGap(f.Text, sentenceEnd) >= 0
	hasBrieferText := f.brief != "" && f.Text != f.brief
	return len(f.notes) > 1 || hasSeveralSentences || hasBrieferText
}

// shorten leaves out the last row or the last note. A whole field goes at once.
func (f *fitting) shorten(width int) {
	switch {
	case f.rows > f.fewestRows() && !f.Whole:
		f.rows--
		return
	case f.Whole || !f.hasSeveralNotes():
		f.Text = ""
		f.rows = 0
	case len(f.notes) == 1:
		f.Text = f.brief
	case f.notes != nil:
		f.notes = f.notes[:len(f.notes)-1]
		f.Text = format.Clauses(f.notes...)
	default:
		f.Text = f.Text[:lastGap(f.Text, sentenceEnd)+len(".")]
	}
	if isBlankLine := slices.Equal(f.Table, []string{""}); !isBlankLine {
		f.omitted++
	}
	f.textLines = countLines(f.Text, width)
}

func (f *fitting) shownField() Field {
	shown := f.Field
	shown.Table = slices.Clone(f.Table[:f.rows])
	if others := len(f.Table) - f.rows + 1; f.rows > 0 && others > 1 {
		shown.Table[f.rows-1] = "  … and " + result.CountText(int64(others)) + " more rows"
	}
	return shown
}

// omissionsLine says how many notes were left out, of which fields, and where they are. It is "" if none was.
func omissionsLine(fields []fitting, width int) string {
	var labels []string
	notes := 0
	label := "table"
	for _, f := range fields {
		label = cmp.Or(f.Label, label) // a field without a label continues the one before it
		notes += f.omitted
		if f.omitted > 0 {
			labels = append(labels, label)
		}
	}
	if notes == 0 {
		return ""
	}
	const where = "; see Details"
	count := "  Omitted: " + result.Plural(notes, "note")
	if named := count + " (" + strings.Join(slices.Compact(labels), ", ") + ")" + where; utf8.RuneCountInString(named) <= width {
		return named
	}
	return count + where
}

// leadingClauses returns a text of a headline with as many of its clauses, which semicolons separate, as fit into limit runes.
// If not even the first fits, it ends before an explanation that follows a colon.
func leadingClauses(text string, limit int) string {
	if utf8.RuneCountInString(result.Plain(text)) <= limit {
		return text
	}
	start := string([]rune(result.Plain(text))[:limit])
	end := lastGap(start, clauseEnd)
	if end < 0 {
		end = lastGap(start, explanationStart)
	}
	if end < 0 {
		return "see Details"
	}
	return result.Plain(text)[:end] + "; see Details"
}

// whatFields returns a field with what went wrong, if the headline has only its leading clauses.
func whatFields(what string, isWhole bool) []Field {
	if leadingClauses(what, maxClause) == what {
		return nil
	}
	return []Field{{Label: "What", Text: what, Lines: 4, Whole: isWhole}}
}
