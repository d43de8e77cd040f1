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
	Question string // what the headline answers, on a line of its own; may be empty
	Fields   []Field
	Links    []Field // commands and paths, which are neither wrapped nor cut
}

// Field is a labelled text, a table, or both. A field with neither is left out.
type Field struct {
	Label, Text string
	Table       []string // lines below the text, such as those of alignTable; a full screen drops the last ones
	// Lines is the field's share of a full screen, and so its importance. With 0, the field is optional. See nextCut.
	Lines int
	// Whole marks an instruction or its evidence, which is never shortened. To make room, the other
	// fields are left out first, and then the screen grows. A whole field whose Lines is 0 may still be
	// left out.
	Whole bool

	// keptRows is the number of lines at the start of Table that decide the answer, with the header. They are never
	// left out, but the others may be.
	keptRows int

	notes []string // the items that Text joins, the most important first; nil if its sentences take their place
	brief string   // takes the place of the first note before the field is left out; may be empty
}

// Reworded returns the screen with change applied to its texts, except tables and links.
func (s Screen) Reworded(change func(string) string) Screen {
	s.Headline = change(s.Headline)
	s.Question = change(s.Question)
	s.Fields = slices.Clone(s.Fields)
	for i := range s.Fields {
		s.Fields[i] = s.Fields[i].mapTexts(change)
	}
	return s
}

func (f Field) mapTexts(change func(string) string) Field {
	f.Text = change(f.Text)
	f.brief = change(f.brief)
	f.notes = slices.Clone(f.notes)
	for i := range f.notes {
		f.notes[i] = change(f.notes[i])
	}
	return f
}

// Text formats the screen for a terminal with the given number of columns. It uses at most
// ScreenLines lines, unless the Whole fields need more. Pass 0 for a pipe: the headline then stays
// on one line, for scripts that read only the first.
func (s Screen) Text(columns int) string {
	width := min(cmp.Or(columns, screenColumns), maxColumns)
	var omissions string
	s.Fields, omissions = s.fittedFields(max(width, screenColumns))
	lines := s.headlineLines(width)
	if columns == 0 {
		lines = append([]string{s.verdictPrefix() + result.Plain(s.Headline)}, s.questionLines(width)...)
	}
	if body := s.bodyLines(width); len(body) > 0 {
		lines = append(append(lines, ""), body...)
	}
	if links := s.linkLines(); len(links) > 0 || omissions != "" { // the omissions take the place of a blank line
		lines = slices.Concat(lines, Wrap(omissions, width, 0), links)
	}
	return strings.Join(lines, "\n") + "\n"
}

func (s Screen) headlineLines(width int) []string {
	return append(wrapWithHangingIndent(s.verdictPrefix(), result.Plain(s.Headline), width), s.questionLines(width)...)
}

func (s Screen) questionLines(width int) []string {
	if s.Question == "" {
		return nil
	}
	return wrapWithHangingIndent("  ", result.Plain(s.Question), width)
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
