package document

import (
	"slices"
	"strings"

	"spillway/internal/result"
)

// Limits that make the text fit a comment on a pull request. GitHub takes 65,536 characters.
const (
	maxMarkdownBytes = 60_000
	maxMarkdownItems = ScreenLines // rows of a table, or texts of a note
	maxMarkdownText  = 2000        // runes; a screen has no more
)

// Markdown returns a document as a comment for a pull request. What is less than Important is folded, and the rest beyond
// the size limit is left to the page.
func Markdown(d *Document) string {
	d = withKeptRowsUnfolded(d)
	verdict := strings.TrimPrefix("**"+escapeMarkdown(d.Verdict)+"** ", "**** ")
	open := []string{verdict + markdownSentence(d.Headline) + "\n", markdownParagraph(result.Joined(" · ", result.Capitalised(d.Question), d.Subject))}
	open = append(open, markdownSections(d, Important, Essential)...)
	open, isWhole := withinBytes(open, maxMarkdownBytes)

	folded := append(markdownSections(d, Detail, Useful), markdownNext(d)...)
	folded, isFoldedWhole := withinBytes(folded, maxMarkdownBytes-len(strings.Join(open, "\n")))
	if len(folded) > 0 {
		open = slices.Concat(open, []string{"<details><summary>Details</summary>\n"}, folded, []string{"</details>\n"})
	}

	if !isWhole || !isFoldedWhole {
		open = append(open, "The report has the rest, which does not fit a comment.\n")
	}
	return strings.Join(open, "\n")
}

// withKeptRowsUnfolded returns a copy of a document in which the kept rows of a Useful table are an Important table.
func withKeptRowsUnfolded(d *Document) *Document {
	split := *d
	split.Sections = nil
	for _, s := range d.Sections {
		section := split.Section(s.Title)
		section.IsAppendix = s.IsAppendix
		for _, block := range s.Blocks {
			t, isTable := block.(Table)
			if !isTable || t.Importance != Useful || t.KeptRows == 0 {
				section.Add(block)
				continue
			}

			kept := min(t.KeptRows, len(t.Rows))
			section.Add(Table{Importance: Important, Head: t.Head, Rows: t.Rows[:kept], KeptRows: kept, Hint: t.Hint})
			section.Add(Table{Importance: Useful, Head: t.Head, Rows: t.Rows[kept:]})
		}
	}
	return &split
}

// withinBytes returns the chunks that are not empty, except those that no longer fit.
func withinBytes(chunks []string, room int) (kept []string, isWhole bool) {
	isWhole = true
	for _, chunk := range nonEmpty(chunks) {
		if len(chunk) >= room {
			isWhole = false
			continue
		}
		kept = append(kept, chunk)
		room -= len(chunk) + len("\n")
	}
	return kept, isWhole
}

// markdownSections returns the blocks within a range of importances. Each chunk ends with a newline.
func markdownSections(d *Document, least, most Importance) (chunks []string) {
	for _, s := range d.Sections {
		blocks := s.textBlocks(least, most)
		if len(blocks) > 0 && s.Title != "" {
			chunks = append(chunks, "**"+escapeMarkdown(s.Title)+"**\n")
		}

		var list string // adjacent notes form one list
		for _, block := range blocks {
			note, isNote := block.(Note)
			if isNote {
				list += markdownItems(note)
			}

			if table, isTable := block.(Table); isTable {
				chunks = append(chunks, list, markdownTable(table), markdownParagraph(table.Hint))
				list = ""
			} else if code := note.code(); len(code) > 0 {
				chunks = append(chunks, list, markdownCodeBlock(code))
				list = ""
			}
		}
		chunks = append(chunks, list)
	}
	return chunks
}

func markdownItems(n Note) (list string) {
	texts := n.texts()
	shown := texts[:min(len(texts), maxMarkdownItems)]
	indent := ""
	if n.Label != "" {
		list = "- **" + escapeMarkdown(n.Label) + ":**"
		if len(texts) == 1 {
			return list + " " + markdownSentence(texts[0]) + "\n"
		}
		list += "\n"
		indent = "  "
	}

	for _, text := range shown {
		list += indent + "- " + markdownParagraph(text)
	}
	if others := len(texts) - len(shown); others > 0 {
		list += indent + "- The report has " + result.CountText(int64(others)) + " more.\n"
	}
	return list
}

func markdownTable(t Table) string {
	shown := min(len(t.Rows), max(maxMarkdownItems, t.KeptRows))
	if t.Importance == Essential {
		shown = len(t.Rows)
	}

	rule := "|---"
	for column := 1; column < len(t.Rows[0]); column++ {
		if t.IsList || slices.ContainsFunc(t.Rows, func(row []Cell) bool { return row[column].IsProse }) {
			rule += "|---"
		} else {
			rule += "|--:"
		}
	}

	head := slices.Concat(t.Head, make([]string, len(t.Rows[0])-len(t.Head)))
	text := markdownRow(Cells(head...)) + rule + "|\n"
	for _, row := range t.Rows[:shown] {
		text += markdownRow(row)
	}
	if others := len(t.Rows) - shown; others > 0 {
		text += "\nThe report has " + result.Plural(others, "more row") + ".\n"
	}
	return text
}

func markdownRow(cells []Cell) (line string) {
	for _, cell := range cells {
		texts := append([]string{cell.plainText()}, cell.Below...)
		for i, text := range texts {
			texts[i] = escapeMarkdown(Clip(strings.ReplaceAll(text, "\n", " "), maxMarkdownText))
		}
		line += "| " + strings.Join(texts, "<br>") + " "
	}
	return line + "|\n"
}

func markdownNext(d *Document) (chunks []string) {
	for _, step := range d.steps() {
		chunks = append(chunks, "**Next:** "+markdownSentence(step.Why)+"\n", markdownCodeBlock([]string{step.Command}))
	}
	return chunks
}
