package terminal

import (
	"fmt"
	"regexp"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"spillway/internal/result"
)

// clip escapes a text for a terminal, and cuts it to at most n runes.
func clip(text string, n int) string { return Wrap(result.Plain(text), n, 1)[0] }

// writeList writes lines under a title, escaped for a terminal. It writes nothing if there are no
// lines.
func writeList(b *strings.Builder, title string, lines []string) {
	if len(lines) == 0 {
		return
	}
	fmt.Fprintf(b, "\n%s\n", title)
	for _, line := range lines {
		fmt.Fprintf(b, "  %s\n", result.Plain(line))
	}
}

// alignTable formats rows as lines indented by two spaces, with the first column left-aligned and
// the others right-aligned. All rows must have the same number of cells. Cells are escaped for a
// terminal.
func alignTable(rows [][]string) []string {
	firstWidth := 0
	for _, row := range rows {
		firstWidth = max(firstWidth, utf8.RuneCountInString(result.Plain(row[0])))
	}
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	for _, row := range rows {
		fmt.Fprintf(t, "%-*s\t", firstWidth, result.Plain(row[0]))
		for _, cell := range row[1:] {
			fmt.Fprintf(t, "%s\t", result.Plain(cell))
		}
		fmt.Fprintln(t)
	}
	_ = t.Flush() // a Builder never fails
	lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return lines
}

// Wrap breaks text at spaces into lines of at most width runes, splitting longer words. A number
// stays with its unit. If maxLines is positive, further lines are dropped and an ellipsis marks the
// truncation.
func Wrap(text string, width, maxLines int) []string {
	var lines []string
	rest := []rune(text)
	for len(rest) > width {
		if len(lines) == maxLines-1 {
			return append(lines, string(rest[:lineEnd(rest, width-1)])+"…")
		}
		end := lineEnd(rest, width)
		lines = append(lines, string(rest[:end]))
		rest = []rune(strings.TrimLeft(string(rest[end:]), " "))
	}
	return append(lines, string(rest))
}

// unitNext matches the space between a number and its unit, or before the mark of a footnote.
var unitNext = regexp.MustCompile(`^\d (%|[µm]?s\b|min\b|[KMG]iB\b|\w+/s\b)|^. \*$`)

// lineEnd returns the last space within width at which text may break, or else width.
func lineEnd(text []rune, width int) int {
	const longestUnit = len("0 messages/s ")
	for end := width; end > 0; end-- {
		if text[end] == ' ' && !unitNext.MatchString(string(text[end-1:min(len(text), end+longestUnit)])) {
			return end
		}
	}
	return width
}
