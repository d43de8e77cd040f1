// Package terminal lays out the answers of the commands as text. It judges nothing: verdicts and their
// reasons come from a result, an analysis or a drill.
//
// Each command has its files, such as run.go and gate.go. Most answers have two forms: a Screen of
// about 25 lines, and a full text for --verbose and the command report. That of a run is in summary.go.
package terminal

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/result"
)

// Sizes of a screen. A terminal that is narrower than screenColumns gets the same text on more
// lines.
const (
	ScreenLines   = 25
	screenColumns = 80
	maxColumns    = 100 // longer lines are hard to read
	minText       = 30  // columns beside the labels; with fewer, each label gets its own line
)

// Screen is the answer of a command, for a terminal: a verdict, labelled fields, and the commands and
// paths that lead on. All its text is untrusted.
type Screen struct {
	Verdict  string // the first word; "" if the headline starts with it
	Headline string // never cut
	Fields   []Field
	Links    []Field // commands and paths, which are neither wrapped nor cut
}

// Field is a labelled text, a table, or both. A field with neither is left out.
type Field struct {
	Label, Text string
	Table       []string // lines below the text, such as those of alignTable; a cut drops the last ones
	// Lines is the field's share of a full screen. The fields that exceed their share the most are
	// cut first. If that is not enough, fields with a share of 0 are left out, starting with the
	// last.
	Lines int
	// Whole marks an instruction or its evidence, which is never cut. To make room, the other
	// fields are cut first, and then the screen grows. A whole field whose Lines is 0 may still be
	// left out.
	Whole bool
}

// Text formats the screen for a terminal with the given number of columns. It uses at most
// ScreenLines lines, unless the Whole fields need more. Pass 0 for a pipe: the headline then stays
// on one line, for scripts that read only the first.
func (s Screen) Text(columns int) string {
	width := min(cmp.Or(columns, screenColumns), maxColumns)
	s.Fields = s.fittedFields(max(width, screenColumns))
	lines := s.headlineLines(width)
	if columns == 0 {
		lines = []string{s.verdictPrefix() + result.Plain(s.Headline)}
	}
	for _, part := range [][]string{s.bodyLines(width), s.linkLines()} {
		if len(part) > 0 {
			lines = append(append(lines, ""), part...)
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

func (s Screen) headlineLines(width int) []string {
	return wrapWithHangingIndent(s.verdictPrefix(), result.Plain(s.Headline), width)
}

func (s Screen) verdictPrefix() string { return strings.TrimLeft(s.Verdict+"  ", " ") }

func (s Screen) bodyLines(width int) (lines []string) {
	for _, field := range s.Fields {
		if field.Text != "" {
			lines = append(lines, wrapWithHangingIndent("  "+paddedLabel(field.Label, s.Fields), field.Text, width)...)
		}
		lines = append(lines, field.Table...)
	}
	return lines
}

// linkLines formats the commands and paths, each on one line so that it can be copied.
func (s Screen) linkLines() (lines []string) {
	for _, link := range s.Links {
		if link.Text != "" {
			lines = append(lines, paddedLabel(link.Label, s.Links)+result.Plain(link.Text))
		}
	}
	return lines
}

// fittedFields returns the fields, escaped and cut so that the screen fits at this width.
func (s Screen) fittedFields(width int) []Field {
	fields := slices.DeleteFunc(slices.Clone(s.Fields), func(r Field) bool { return r.Text == "" && len(r.Table) == 0 })
	room := ScreenLines - len(s.headlineLines(width)) - 2 // the blank lines
	for _, link := range s.linkLines() {
		room -= (utf8.RuneCountInString(link) + width - 1) / width // the terminal wraps it
	}
	textWidth := width - len("  "+paddedLabel("", fields))
	sizes := make([]int, len(fields))
	for i := range fields {
		fields[i].Text = result.Plain(fields[i].Text)
		sizes[i] = min(ScreenLines, fields[i].textLines(textWidth)+len(fields[i].Table))
		room -= sizes[i]
	}
	for room < 0 {
		i := nextCut(fields, sizes)
		if i < 0 {
			break
		}
		lost := 1
		if fields[i].Whole {
			lost = sizes[i]
		}
		sizes[i] -= lost
		room += lost
	}
	for i := range fields {
		fields[i] = fields[i].cutToLines(sizes[i], textWidth)
	}
	return fields
}

// nextCut returns the field that loses a line next, or -1 if none may.
func nextCut(fields []Field, sizes []int) int {
	cut := -1
	optional := -1
	last := -1
	for i, field := range fields {
		if field.Whole {
			if field.Lines == 0 && sizes[i] > 0 {
				optional = i
			}
			continue
		}
		if sizes[i] > 1 && (cut < 0 || sizes[i]-field.Lines >= sizes[cut]-fields[cut].Lines) {
			cut = i
		}
		if sizes[i] == 1 {
			last = i
			if field.Lines == 0 {
				optional = i
			}
		}
	}
	switch {
	case optional >= 0 && (cut < 0 || sizes[cut] <= fields[cut].Lines):
		return optional
	case cut >= 0:
		return cut
	default:
		return last
	}
}

func (f Field) textLines(width int) int {
	if f.Text == "" {
		return 0
	}
	return len(Wrap(f.Text, width, ScreenLines))
}

// cutToLines shortens the field to a number of lines, and marks where.
func (f Field) cutToLines(lines, width int) Field {
	text := f.textLines(width)
	if shown := lines - text; shown <= 0 || shown == 1 && text == 0 && len(f.Table) > 1 { // a count of rows says nothing alone
		f.Table = nil
	} else if shown < len(f.Table) {
		f.Table = append(slices.Clone(f.Table[:shown-1]), "  … and "+result.CountText(int64(len(f.Table)-shown+1))+" more rows")
	}
	if lines == 0 {
		f.Text = ""
	} else if lines < text || text == ScreenLines {
		f.Text = strings.Join(Wrap(f.Text, width, lines), " ")
	}
	return f
}

// paddedLabel returns a label with the spaces that align the texts of the fields.
func paddedLabel(label string, fields []Field) string {
	width := 0
	for _, field := range fields {
		if field.Text != "" {
			width = max(width, len(field.Label))
		}
	}
	return label + strings.Repeat(" ", max(0, width-len(label))+2)
}

// wrapWithHangingIndent wraps a text beside its prefix, or below it if the terminal is too narrow.
func wrapWithHangingIndent(prefix, text string, width int) (lines []string) {
	if prefix != "" && width-len(prefix) < minText {
		lines = []string{strings.TrimRight(prefix, " ")}
		prefix = "    "
	}
	for _, line := range Wrap(text, max(width-len(prefix), minText/2), 0) {
		lines = append(lines, prefix+line)
		prefix = strings.Repeat(" ", len(prefix))
	}
	return lines
}
