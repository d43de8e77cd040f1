// Package document has the one form of every answer, and renders it as text, Markdown and HTML. It knows no command.
//
// A builder states each fact once, with its Importance. The screen is the document cut by importance. The full text and the
// page have all of it, and Markdown folds what matters less. Only the page draws charts, so a chart must not be the only
// place of a figure.
//
// All text is untrusted. Each renderer escapes it, and none parses or cuts a sentence.
package document

import (
	"slices"

	"spillway/internal/analysis/series"
)

// Document is the answer of a command.
type Document struct {
	Command  string
	Verdict  string // the first word, such as PASS
	Tone     Tone   // of the verdict
	Headline string // the answer in one sentence; never cut
	Question string // what the headline answers; may be empty
	Subject  string // the profile's name, the date or the run's id; not on the screen
	Parent   *Link  // the page that lists this one; may be nil

	IsVerdictImplied bool // the headline says the same, so the text starts with it

	Sections []*Section
	Save     string // the command that writes the recommendation into the profile; may be empty
	Next     []series.Next

	Script *Script // draws the interactive charts; nil for a page without scripts
}

// Section is a part of a document. One without blocks is not shown.
type Section struct {
	Title      string // empty for the opening; not on the screen
	Blocks     []Block
	IsAppendix bool // reference material, which only the page has, folded
}

// Block is a Note, a Table, Figures, Markup, or a chart: a Plot, a Timeline or Changes.
type Block interface {
	isEmpty() bool
	template() string // the name of the HTML template, which gets a slice of adjacent blocks
}

// Importance says how long a block stays on a screen that is full.
type Importance int

// The importances. Among equals, later blocks are cut first.
const (
	Detail    Importance = iota // never on the screen
	Useful                      // on the screen if there is room; Markdown folds it
	Important                   // cut only once all that is useful is gone
	Essential                   // never cut, other than to its Brief, so its builder must bound it: the screen grows instead
)

// Tone colours a verdict, a status or a note on the page. It is the name of a CSS class.
type Tone string

// The tones.
const (
	Neutral Tone = ""
	Good    Tone = "good"
	Warn    Tone = "warn"
	Bad     Tone = "bad"
)

// Section appends a section, and returns it.
func (d *Document) Section(title string) *Section {
	s := &Section{Title: title}
	d.Sections = append(d.Sections, s)
	return s
}

// Add appends the blocks that are not empty.
func (s *Section) Add(blocks ...Block) {
	for _, block := range blocks {
		if !block.isEmpty() {
			s.Blocks = append(s.Blocks, block)
		}
	}
}

// Note appends a note, unless all its texts are empty.
func (s *Section) Note(importance Importance, label string, texts ...string) {
	s.Add(Note{Importance: importance, Label: label, Texts: texts})
}

// Note is a labelled list of clauses or sentences. Without a label, it is a paragraph, or a list if it has several.
type Note struct {
	Importance Importance
	Label      string   // a word or two; a note for the screen needs one
	Texts      []string // the most important first, since a full screen drops the last; empty ones are skipped
	Brief      string   // stands for the texts on a full screen, which then keeps the note; may be empty
	Code       []string // lines to copy, which are never wrapped or cut
	Tone       Tone     // any other than Neutral sets the note in a box

	IsUnwrapped bool // a terminal does not break its texts, since they may end in a line to copy
}

func (n Note) isEmpty() bool  { return len(n.texts()) == 0 && len(n.code()) == 0 }
func (Note) template() string { return "notes" }

func (n Note) texts() []string { return nonEmpty(n.Texts) }
func (n Note) code() []string  { return nonEmpty(n.Code) }

func nonEmpty(texts []string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" })
}

// steps returns the next steps that have a command.
func (d *Document) steps() []series.Next {
	return slices.DeleteFunc(slices.Clone(d.Next), func(n series.Next) bool { return n.Command == "" })
}
