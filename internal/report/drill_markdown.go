package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"spillway/internal/drill"
	"spillway/internal/report/table"
)

// DrillsMarkdown writes drills for a CI job summary or a pull request comment: the verdict, a row
// for each drill, cause, fix and commands of those that did not pass, and the limits of those that
// did.
func DrillsMarkdown(w io.Writer, a *drill.Answer) error {
	var b strings.Builder
	p := suitePageOf(a)
	fmt.Fprintf(&b, "**%s** %s\n", p.Verdict().Word(), markdownLine(p.Name+": "+p.Headline()))
	if p.Incomplete != "" {
		fmt.Fprintf(&b, "\n**Incomplete:** %s\n", markdownLine(asSentence(p.Incomplete)))
	}
	b.WriteString("\n| drill | outcome | what it showed |\n|---|---|---|\n")
	rows := p.Rows()
	for i := range rows {
		o := &rows[i]
		status := string(o.Status)
		if o.Status == drill.Fail || o.Status == drill.Inconclusive {
			status = "**" + status + "**"
		}
		notes, _ := o.SplitNotes()
		line := strings.Join(slices.Concat([]string{o.Line()}, table.EarlierAttempts(o), notes), "; ")
		fmt.Fprintf(&b, "| %s | %s | %s |\n", markdownLine(o.Title), status, markdownLine(line))
	}
	for i := range rows {
		if _, log := rows[i].SplitNotes(); len(log) > 0 {
			markdownBlock(&b, "The end of the output in "+rows[i].Title, log)
		}
	}
	for _, d := range p.Failed {
		markdownFailedDrill(&b, d)
	}
	markdownNotes(&b, "What the verdict covers", drillLimits(p))
	_, err := io.WriteString(w, b.String())
	return err
}

// markdownFailedDrill writes what the drill's row lacks, if anything.
func markdownFailedDrill(b *strings.Builder, d failedDrill) {
	notes := noteList(d.Lead.Problems)
	if len(notes) == 0 {
		for _, remedy := range d.Remedies {
			notes.add("Fix", remedy)
		}
	}
	markdownNotes(b, d.Title, notes)
	if commands := drillCommands(d.Result); len(commands) > 0 {
		markdownBlock(b, "To examine "+d.Title, commands)
	}
}

// markdownBlock writes a code block with its caption.
func markdownBlock(b *strings.Builder, caption string, lines []string) {
	fmt.Fprintf(b, "\n%s:\n\n", markdownLine(caption))
	for _, line := range lines {
		fmt.Fprintf(b, "    %s\n", table.OneLine(line)) // unlike a fence, no text can end an indented block
	}
}

func drillLimits(p *suitePage) (notes noteList) {
	notes.add("Covered", p.Covered())
	notes.add("Omitted", p.Omitted())
	for _, reason := range p.Unchecked {
		notes.add("Not checked", reason)
	}
	for _, warning := range p.Warnings() {
		notes.add("Warning", warning)
	}
	return notes
}

// markdownNotes writes a heading and its list, unless that is empty.
func markdownNotes(b *strings.Builder, heading string, notes []Note) {
	if len(notes) > 0 {
		fmt.Fprintf(b, "\n#### %s\n\n", markdownLine(heading))
	}
	for _, n := range notes {
		fmt.Fprintf(b, "- **%s:** %s\n", n.Label, markdownLine(n.Text))
	}
}

func markdownLine(text string) string { return escapeMarkdown(strings.ReplaceAll(text, "\n", " ")) }
