package document

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// Widths of text, in columns.
const (
	usualColumns = 80  // of a pipe, and the most that a screen's table takes
	maxColumns   = 100 // longer lines are hard to read
	maxLabel     = 24  // a longer label does not push the other texts aside
)

// Terminal renders documents as text. Its zero value is a pipe.
type Terminal struct {
	Columns int    // 0 for a pipe, in which the headline and the full text are not wrapped
	Program string // starts the suggested commands in place of "spillway"; may be empty
	Page    string // the path of the document's page; may be empty
	Links   []Link // further addresses, each with its label

	// Redact masks secrets before the layout, since a writer cannot find one that was wrapped. It may be nil.
	Redact func(string) string
}

// Full returns all of a document but its charts.
func (t Terminal) Full(d *Document) string {
	width := t.fullWidth()
	lines := t.headLines(d)
	if d.Subject != "" {
		lines = append(lines, wrapBeside("  ", t.escape(d.Subject), width)...)
	}

	for _, s := range d.Sections {
		blocks := s.textBlocks(Detail, Essential)
		if len(blocks) == 0 {
			continue
		}

		lines = append(lines, "")
		if s.Title != "" {
			lines = append(lines, t.escape(s.Title))
		}
		lines = append(lines, t.fullLines(blocks, width)...)
	}

	if links := t.linkLines(t.fullLinks(d)); len(links) > 0 {
		lines = append(append(lines, ""), links...)
	}
	return strings.Join(lines, "\n") + "\n"
}

func (t Terminal) fullLines(blocks []Block, width int) []string {
	labelWidth := labelWidthOf(blocks)
	return joinBlocks(blocks, func(i int) []string {
		table, isTable := blocks[i].(Table)
		if !isTable {
			note, _ := blocks[i].(Note)
			return t.noteLines(note, note.texts(), labelWidth, width)
		}

		lines := t.tableLines(table, math.MaxInt)
		if table.Hint != "" {
			lines = append(lines, wrapBeside("  ", t.escape(table.Hint), width)...)
		}
		return lines
	})
}

// joinBlocks returns the lines of all blocks, with a blank one between a table and its neighbours.
func joinBlocks(blocks []Block, linesOf func(i int) []string) (lines []string) {
	followsTable := false
	for i, block := range blocks {
		_, isTable := block.(Table)
		if i > 0 && (isTable || followsTable) {
			lines = append(lines, "")
		}

		lines = append(lines, linesOf(i)...)
		followsTable = isTable
	}
	return lines
}

func (t Terminal) width() int { return min(cmp.Or(t.Columns, usualColumns), maxColumns) }

// fullWidth is the width of a text that only a terminal wraps, and not a pipe.
func (t Terminal) fullWidth() int {
	if t.Columns == 0 {
		return math.MaxInt
	}
	return t.width()
}

func (t Terminal) escape(text string) string {
	if t.Redact != nil {
		text = t.Redact(text)
	}
	return result.Plain(text)
}

// headLines keeps the headline of a pipe on one line, for scripts that read only the first.
func (t Terminal) headLines(d *Document) []string {
	verdict := strings.TrimLeft(t.escape(d.Verdict)+"  ", " ")
	if d.IsVerdictImplied {
		verdict = ""
	}

	lines := []string{verdict + t.escape(d.Headline)}
	if t.Columns > 0 {
		lines = wrapBeside(verdict, t.escape(d.Headline), t.width())
	}

	if d.Question != "" {
		lines = append(lines, wrapBeside("  ", t.escape(d.Question), t.width())...)
	}
	return lines
}

func labelWidthOf(blocks []Block) (width int) {
	for _, block := range blocks {
		if note, isNote := block.(Note); isNote && runes(note.Label) <= maxLabel {
			width = max(width, runes(note.Label))
		}
	}
	return width
}

// padLabel returns a label with the spaces that align the texts beside it.
func padLabel(label string, width int) string {
	if width == 0 && label == "" {
		return ""
	}
	return label + strings.Repeat(" ", max(0, width-runes(label))+2)
}

// noteLines starts a line for each of the paragraphs, and for each line of code.
func (t Terminal) noteLines(n Note, paragraphs []string, labelWidth, width int) (lines []string) {
	if n.IsUnwrapped {
		width = math.MaxInt
	}

	prefix := "  " + padLabel(t.escape(n.Label), labelWidth)
	indent := "  " + padLabel("", labelWidth)
	for _, text := range paragraphs {
		lines = append(lines, wrapBeside(prefix, t.escape(text), width)...)
		prefix = indent
	}

	for _, code := range n.code() {
		lines = append(lines, prefix+t.command(code))
		prefix = indent
	}
	return lines
}

// maxCellLines is the number of lines from which a cell is cut.
const maxCellLines = 2

// tableLines wraps each cell at maxCell runes.
func (t Terminal) tableLines(table Table, maxCell int) []string {
	if table.IsList {
		return t.listLines(table)
	}

	isLeft := make([]bool, len(table.Rows[0]))
	var rows [][]string
	for _, cells := range slices.Concat(headRows(table.Head), table.Rows) {
		var lines [][]string
		for i, cell := range cells {
			isLeft[i] = isLeft[i] || cell.IsProse
			for k, text := range Wrap(t.escape(strings.ReplaceAll(cell.plainText(), "\n", " ")), maxCell, maxCellLines) {
				if k == len(lines) {
					lines = append(lines, make([]string, len(cells)))
				}
				lines[k][i] = text
			}
		}
		rows = append(rows, lines...)
	}
	return align(rows, isLeft)
}

// headRows returns the head of a table, on two rows if one of its texts has a line feed.
func headRows(head []string) [][]Cell {
	above := make([]Cell, len(head))
	below := Cells(head...)
	isBroken := false
	for i, text := range head {
		if first, rest, found := strings.Cut(text, "\n"); found {
			above[i].Text = first
			below[i].Text = rest
			isBroken = true
		}
	}

	if !isBroken {
		return [][]Cell{below}
	}
	return [][]Cell{above, below}
}

// listLines aligns the first columns of a list, and wraps the last. A pipe gets each sentence on one line.
func (t Terminal) listLines(table Table) (lines []string) {
	last := len(table.Rows[0]) - 1
	widths := make([]int, last)
	for _, row := range table.Rows {
		for i, cell := range row[:last] {
			widths[i] = max(widths[i], runes(t.escape(cell.plainText())))
		}
	}

	for _, row := range table.Rows {
		prefix := "  "
		for i, cell := range row[:last] {
			prefix += padLabel(t.escape(cell.plainText()), widths[i])
		}
		for _, text := range append([]string{row[last].plainText()}, row[last].Below...) {
			lines = append(lines, wrapBeside(prefix, t.escape(strings.ReplaceAll(text, "\n", " ")), t.fullWidth())...)
			prefix = strings.Repeat(" ", runes(prefix))
		}
	}

	for i, line := range lines { // a row may lack its sentence
		lines[i] = strings.TrimRight(line, " ")
	}
	return lines
}

// command escapes a line to copy. If it calls spillway, it does so as the user has.
func (t Terminal) command(line string) string {
	if args, isOurs := strings.CutPrefix(line, "spillway "); isOurs && t.Program != "" {
		line = t.Program + " " + args
	}
	return result.Plain(line)
}

// fullLinks returns the commands and paths that lead on, each with its label.
func (t Terminal) fullLinks(d *Document) []Link {
	links := []Link{{"Save", d.Save}}
	label := "Next"
	for _, step := range d.steps() {
		links = append(links, stepLinks(label, step.Why, step.Command)...)
		label = ""
	}
	return slices.Concat(links, []Link{{"Report", t.Page}}, t.Links)
}

func stepLinks(label, why, command string) []Link {
	if why == "" {
		return []Link{{label, command}}
	}
	return []Link{{label, "# " + result.Capitalised(why)}, {"", command}}
}

// linkLines puts each command or path on one line, so that it can be copied.
func (t Terminal) linkLines(links []Link) (lines []string) {
	links = slices.DeleteFunc(links, func(link Link) bool { return link.Href == "" })

	labelWidth := 0
	for _, link := range links {
		labelWidth = max(labelWidth, runes(link.Text))
	}

	for _, link := range links {
		lines = append(lines, padLabel(link.Text, labelWidth)+t.command(link.Href))
	}
	return lines
}

// asParagraph joins the texts of a note, which a screen has no room to list.
func asParagraph(texts []string) []string {
	if len(texts) == 0 {
		return nil
	}
	return []string{format.Clauses(texts...)}
}
