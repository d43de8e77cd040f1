package report

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/sweep"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// ErrNoMarkdown is returned by Answer.Markdown for the answer of another command than plan, sweep or search.
var ErrNoMarkdown = errors.New("has no Markdown")

// maxMarkdownRows limits a table or a list, so that the text suits a pull request.
const maxMarkdownRows = 12

// Markdown writes the first screen of the answer's page, and folds its main sections. Errors wrap ErrNotAnswer or
// ErrNoMarkdown, or come from w.
func (a *Answer) Markdown(w io.Writer) error {
	d, err := a.Document(a.dir)
	if err == nil {
		_, err = io.WriteString(w, document.Markdown(d))
	}
	if !errors.Is(err, ErrNoDocument) {
		return err
	}
	var p *answerPage
	switch a.Command {
	case search.Command:
		p, err = a.buildPage(linker{a.dir, a.dir})
	case "sweep":
		p, err = storedSweepPage(a.JSON)
	default:
		err = fmt.Errorf("the answer of %q %w", a.Command, ErrNoMarkdown)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", filepath.Join(a.dir, FileAnswer), err)
	}

	p.useNames()
	p.Lead.add("Reused", a.Reused.Text())
	blocks := slices.Concat(p.markdownBlocks(), p.foldedBlocks())
	_, err = io.WriteString(w, strings.Join(slices.DeleteFunc(blocks, func(block string) bool { return block == "" }), "\n"))
	return err
}

func storedSweepPage(data []byte) (*answerPage, error) {
	r, err := sweep.Read(data)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotAnswer, err)
	}

	p := &answerPage{opening: sweepOpening(r)}
	p.addSections(section{Title: "The best cells", Table: measuresGrid(r), List: notesAsTexts(sweepRemarks(r)), IsMain: true})
	return p, nil
}

func notesAsTexts(notes []Note) (texts []string) {
	for _, n := range notes {
		texts = append(texts, n.Label+": "+n.Text)
	}
	return texts
}

// markdownBlocks returns the opening. Each block is empty or ends with a newline.
func (o *opening) markdownBlocks() []string {
	blocks := []string{"**" + o.Verdict + "** " + escapeMarkdown(o.Headline) + "\n"}
	if question := result.Joined(" · ", o.Question, o.Name); question != "" {
		blocks = append(blocks, markdownParagraph(question))
	}

	var list, flags string
	if b := o.Bottleneck; b != nil {
		list = labelledBullets("Bottleneck"+escapeMarkdown(b.Where), b.Name+". "+b.Text)
		flags = b.Try
	}
	for _, n := range o.Lead {
		list += labelledBullets(n.Label, n.Text)
		flags = cmp.Or(flags, n.Code)
	}
	blocks = append(blocks, list)
	if flags != "" {
		blocks = append(blocks, markdownCodeBlock([]string{flags}))
	}

	blocks = append(blocks, markdownTable(tilesGrid(o.Tiles)), markdownParagraph(o.MoreTiles))
	return append(blocks, o.Settings.markdownBlocks()...)
}

// markdownParagraph escapes a text that begins a line, where it could also start a list or a code block.
func markdownParagraph(text string) string {
	text = strings.TrimSpace(escapeMarkdown(text))
	if text == "" {
		return ""
	}
	if first := text[0]; strings.IndexByte("-+=0123456789", first) >= 0 {
		text = fmt.Sprintf("&#%d;%s", first, text[1:])
	}
	return text + "\n"
}

// tilesGrid returns nil without tiles.
func tilesGrid(tiles []tile) *grid {
	if len(tiles) == 0 {
		return nil
	}

	g := &grid{Head: []string{"", "current", "new", "limit", "outcome", ""}}
	for _, t := range tiles {
		g.Rows = append(g.Rows, textCells(t.Name, t.Before, result.Joined(" ", t.Value, t.Unit), t.Limit, t.Status, t.Statistic))
	}
	if tiles[0].Before == "" {
		g.Head[2] = ""
	}
	return g.withoutColumnsOf("")
}

// foldedBlocks returns the details and the main sections of a page, collapsed.
func (p *answerPage) foldedBlocks() (blocks []string) {
	blocks = append(blocks, markdownList(p.Details))
	for _, s := range p.Sections {
		if s.IsMain {
			blocks = append(blocks, "<details><summary>"+escapeMarkdown(s.Title)+"</summary>\n", markdownTable(s.Table), markdownList(s.List), "</details>\n")
		}
	}
	return blocks
}

func (s *section) markdownBlocks() []string {
	if s.Title == "" {
		return nil
	}

	blocks := []string{"**" + s.Title + "**\n", markdownParagraph(strings.Join(s.Text, " ")), markdownTable(s.Table), markdownParagraph(s.Hint)}
	if s.Code != "" {
		blocks = append(blocks, markdownCodeBlock([]string{s.Code}))
	}
	return blocks
}

// markdownTable returns the first rows of a table, without its links. It returns "" for nil.
func markdownTable(g *grid) string {
	if g == nil || len(g.Rows) == 0 {
		return ""
	}

	g = (&grid{Head: slices.Concat(g.Head, make([]string, len(g.Rows[0])-len(g.Head))), Rows: g.Rows}).withoutColumnsOf("")
	text := markdownRow(g.Head...) + strings.Repeat("|---", len(g.Head)) + "|\n"
	for _, row := range g.Rows[:min(len(g.Rows), maxMarkdownRows)] {
		texts := make([]string, len(row))
		for i := range row {
			texts[i] = strings.ReplaceAll(row[i].Text, "\n", " ")
		}
		text += markdownRow(texts...)
	}
	return text + omittedRowsText(len(g.Rows))
}

func markdownList(texts []string) (list string) {
	for _, text := range texts[:min(len(texts), maxMarkdownRows)] {
		list += "- " + markdownParagraph(text)
	}
	return list + omittedRowsText(len(texts))
}

func omittedRowsText(rows int) string {
	if rows <= maxMarkdownRows {
		return ""
	}
	return "\nThe page has " + result.Plural(rows-maxMarkdownRows, "more row") + ".\n"
}

// labelledBullets returns a list item for each text that is not empty.
func labelledBullets(label string, texts ...string) (list string) {
	for _, text := range texts {
		if text != "" {
			list += "- **" + label + ":** " + markdownSentence(text) + "\n"
		}
	}
	return list
}
