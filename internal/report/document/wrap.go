package document

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/result"
)

// Clip escapes a text for a terminal, and cuts it to at most n runes.
func Clip(text string, n int) string { return Wrap(result.Plain(text), n, 1)[0] }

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
		rest = rest[end:]
		for len(rest) > 0 && rest[0] == ' ' {
			rest = rest[1:]
		}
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

// wrapBeside wraps a text beside its prefix, or below it if the terminal is too narrow.
func wrapBeside(prefix, text string, width int) (lines []string) {
	const minText = 30 // columns
	if strings.TrimSpace(prefix) != "" && width-runes(prefix) < minText {
		lines = []string{strings.TrimRight(prefix, " ")}
	}
	if width-runes(prefix) < minText {
		prefix = "    "
	}

	for _, line := range Wrap(text, max(width-runes(prefix), minText/2), 0) {
		lines = append(lines, prefix+line)
		prefix = strings.Repeat(" ", runes(prefix))
	}
	return lines
}

// align returns rows as indented lines. The first column and those of isLeft are aligned left, and the others right.
func align(rows [][]string, isLeft []bool) (lines []string) {
	widths := make([]int, len(isLeft))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], runes(cell))
		}
	}

	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			padding := strings.Repeat(" ", widths[i]-runes(cell))
			if i == 0 || isLeft[i] {
				line.WriteString("  " + cell + padding)
			} else {
				line.WriteString("  " + padding + cell)
			}
		}
		lines = append(lines, strings.TrimRight(line.String(), " "))
	}
	return lines
}

func isWiderThan(lines []string, width int) bool {
	return slices.ContainsFunc(lines, func(line string) bool { return runes(line) > width })
}

func runes(text string) int { return utf8.RuneCountInString(text) }
