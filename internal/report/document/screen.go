package document

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// ScreenLines is the height of a screen. A terminal of fewer than 80 columns gets the same text on more lines.
const ScreenLines = 25

// Shares of a screen, in lines.
const (
	maxNoteLines    = 6 // a longer note is cut first, since it would displace many others
	minRows         = 3 // of a table that is cut
	minCommandLines = 8 // the next commands get more only if the screen is not full
	maxSaveLines    = 5
)

// Screen returns the document cut by importance, so that it fits ScreenLines unless its essential blocks need more.
// It drops whole texts and rows, and says so.
func (t Terminal) Screen(d *Document) string {
	usual := t // decides what is shown
	usual.Columns = max(t.width(), usualColumns)

	parts := usual.partsOf(d)
	room := ScreenLines - len(usual.headLines(d)) - 2 // the lines around the blocks
	links := usual.linkLines(usual.screenLinks(d, room-heightOf(parts)))
	room -= usual.rowsOnTerminal(links)
	for heightOf(parts) > room {
		p := nextCut(parts)
		if p == nil {
			break
		}
		p.cut()
		p.height = usual.rowsOnTerminal(usual.partLines(p))
	}

	lines := t.headLines(d)
	if body := t.bodyLines(parts); len(body) > 0 {
		lines = append(append(lines, ""), body...)
	}
	if omissions := omissionsLine(parts, usual.width()); len(links) > 0 || omissions != "" { // it takes the place of a blank line
		lines = slices.Concat(lines, Wrap(t.escape(omissions), t.width(), 0), links)
	}
	return strings.Join(lines, "\n") + "\n"
}

// part is a note or a table while a screen is fitted.
type part struct {
	block      Block
	label      string
	importance Importance
	labelWidth int

	items   int  // the texts or rows that the block has
	shown   int  // how many of them the screen has
	fewest  int  // the items to which it is cut before it is dropped
	isKept  bool // it is never dropped
	dropped bool
	height  int
}

func (t Terminal) partsOf(d *Document) (parts []*part) {
	var blocks []Block
	for _, s := range d.Sections {
		blocks = append(blocks, s.textBlocks(Useful, Essential)...)
	}

	labelWidth := labelWidthOf(blocks)
	for _, block := range blocks {
		p := newPart(block)
		p.labelWidth = labelWidth
		p.height = t.rowsOnTerminal(t.partLines(p))
		parts = append(parts, p)
	}
	return parts
}

func newPart(block Block) *part {
	p := &part{block: block}
	switch b := block.(type) {
	case Note:
		p.label = b.Label
		p.importance = b.Importance
		p.items = len(b.texts())
		p.fewest = 1
		if b.Brief != "" {
			p.fewest = 0
			p.isKept = true
		}
	case Table:
		p.label = "table"
		p.importance = b.Importance
		p.items = len(b.Rows)
		p.fewest = cmp.Or(b.KeptRows, minRows)
		p.isKept = b.KeptRows > 0
	}

	if hasBrief := p.fewest == 0; p.importance == Essential && !hasBrief {
		p.fewest = p.items
		p.isKept = true
	}
	p.shown = min(p.items, max(p.fewest, ScreenLines))
	return p
}

func (p *part) isTable() bool {
	_, isTable := p.block.(Table)
	return isTable
}

// heightOf counts the lines of the parts, and the blank ones around tables.
func heightOf(parts []*part) (height int) {
	var last *part
	for _, p := range parts {
		if p.dropped {
			continue
		}
		if last != nil && (p.isTable() || last.isTable()) {
			height++
		}
		height += p.height
		last = p
	}
	return height
}

// nextCut returns the part that loses something next, or nil if none may. A note that is too long for any screen goes first.
// Then, for each importance, the tallest parts lose their last items, and finally the last parts are dropped.
func nextCut(parts []*part) *part {
	hasSpareItems := func(p *part) bool { return p.shown > p.fewest }
	isOverlong := func(p *part) bool {
		return !p.isTable() && (p.height > ScreenLines || (!p.isKept && p.height > maxNoteLines))
	}

	if p := tallest(parts, isOverlong); p != nil {
		return p
	}
	for _, importance := range []Importance{Useful, Important, Essential} {
		if p := tallest(parts, func(p *part) bool { return p.importance == importance && hasSpareItems(p) }); p != nil {
			return p
		}
		for _, p := range slices.Backward(parts) {
			if p.importance == importance && !p.isKept && !p.dropped {
				return p
			}
		}
	}
	return nil
}

// tallest returns the last of the tallest parts that are shown and match, or nil.
func tallest(parts []*part, matches func(*part) bool) (found *part) {
	for _, p := range parts {
		if !p.dropped && matches(p) && (found == nil || p.height >= found.height) {
			found = p
		}
	}
	return found
}

// cut leaves out the last item, or else the whole part.
func (p *part) cut() {
	if p.shown > p.fewest || (p.shown > 1 && !p.isTable()) {
		p.shown--
		return
	}
	p.shown = 0
	p.dropped = true
}

func (t Terminal) bodyLines(parts []*part) []string {
	shown := slices.DeleteFunc(slices.Clone(parts), func(p *part) bool { return p.dropped })

	var blocks []Block
	for _, p := range shown {
		blocks = append(blocks, p.block)
	}

	labelWidth := labelWidthOf(blocks)
	return joinBlocks(blocks, func(i int) []string {
		shown[i].labelWidth = labelWidth
		return t.partLines(shown[i])
	})
}

func (t Terminal) partLines(p *part) []string {
	if p.dropped {
		return nil
	}

	table, isTable := p.block.(Table)
	if !isTable {
		note, _ := p.block.(Note)
		texts := note.texts()[:p.shown]
		if p.shown == 0 {
			texts = nonEmpty([]string{note.Brief})
		}
		return t.noteLines(note, asParagraph(texts), p.labelWidth, t.width())
	}

	if others := p.items - p.shown; others > 1 { // one row takes no more room than its count
		table.Rows = table.Rows[:p.shown]
		return append(t.narrowTableLines(table), "  … and "+result.Plural(others, "more row"))
	}
	return t.narrowTableLines(table)
}

// narrowTableLines drops the optional columns of a table that is too wide, and then wraps its longest cells.
func (t Terminal) narrowTableLines(table Table) []string {
	const minCell = 8
	width := min(t.width(), usualColumns)

	lines := t.tableLines(table, usualColumns)
	for len(table.Optional) > 0 && isWiderThan(lines, width) {
		table = table.withoutColumns(table.Optional[:1])
		lines = t.tableLines(table, usualColumns)
	}
	for cell := usualColumns; cell >= minCell && isWiderThan(lines, width); cell-- {
		lines = t.tableLines(table, cell)
	}
	return lines
}

// rowsOnTerminal counts lines as the terminal wraps them.
func (t Terminal) rowsOnTerminal(lines []string) (rows int) {
	for _, line := range lines {
		rows += max(1, (runes(line)+t.width()-1)/t.width())
	}
	return rows
}

// omissionsLine says how many texts and tables were left out, and of what. It is "" if none was.
func omissionsLine(parts []*part, width int) string {
	var labels []string
	omitted := 0
	for _, p := range parts {
		texts := p.items - p.shown
		if p.isTable() {
			texts = 0 // it counts its own rows
		}
		if texts > 0 || p.dropped {
			omitted += max(1, texts)
			labels = append(labels, p.label)
		}
	}
	if omitted == 0 {
		return ""
	}

	const where = "; see Details"
	count := "  Omitted: " + result.Plural(omitted, "note")
	if named := count + " (" + result.Joined(", ", slices.Compact(labels)...) + ")" + where; runes(named) <= width {
		return named
	}
	return count + where
}

// screenLinks returns the commands and paths that lead on. A command is never cut: if it does not fit, only the full text has it.
// spare is the number of lines that the blocks leave.
func (t Terminal) screenLinks(d *Document, spare int) []Link {
	details := "add --verbose"
	if t.Page != "" {
		details = "spillway report " + profile.ShellPath(filepath.Dir(t.Page))
	}

	save := d.Save
	if runes(save) > maxSaveLines*t.width() {
		save = "# The command is long: add --verbose, or copy the settings from the report"
	}

	links := []Link{{"Details", details}, {"Save", save}}
	paths := append([]Link{{"Report", t.Page}}, t.Links...)
	room := max(minCommandLines, spare-t.rowsOnTerminal(t.linkLines(slices.Concat(links, paths))))
	label := "Next"
	for _, step := range d.steps() {
		next := stepLinks(label, step.Why, step.Command)
		room -= t.rowsOnTerminal(t.linkLines(slices.Clone(next)))
		if room < 0 {
			links = append(links, Link{label, "# " + result.Capitalised(cmp.Or(step.Why, "the command is long")) + ": see Details"})
			break
		}
		links = append(links, next...)
		label = ""
	}
	return append(links, paths...)
}
