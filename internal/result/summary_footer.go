package result

import (
	"path/filepath"
	"slices"
	"strings"
)

// The footer fits a terminal of 80 by 24, with room for the links that a command prints after it.
const (
	footerWidth    = 78 // columns after the indent
	maxReasonLines = 6
)

// footer repeats verdict and reason at the end, where they do not scroll away, with the four measures and the report's path.
func (s *summary) footer() {
	r := s.r
	s.section("Verdict: " + r.Verdict.Word())
	for _, line := range wrap(r.Sentence(), footerWidth, maxReasonLines) {
		s.printf("  %s\n", line)
	}
	s.printf("\n")
	for _, m := range Measures() {
		text := m.Text(r)
		if text != NotMeasured {
			text += " (" + m.Statistic + ")"
		}
		s.printf("  %-20s%s\n", m.Name, text)
	}
	if r.Dir != "" && slices.Contains(r.Files, FileReport) {
		s.printf("\nReport: %s\n", Plain(filepath.Join(r.Dir, FileReport)))
	}
}

// wrap breaks text at spaces into at most maxLines lines of at most width runes. An ellipsis marks truncation.
func wrap(text string, width, maxLines int) []string {
	var lines []string
	rest := []rune(text)
	for len(rest) > width {
		if len(lines) == maxLines-1 {
			return append(lines, string(rest[:width-1])+"…")
		}
		end := width
		for end > 0 && rest[end] != ' ' {
			end--
		}
		if end == 0 {
			end = width
		}
		lines = append(lines, string(rest[:end]))
		rest = []rune(strings.TrimLeft(string(rest[end:]), " "))
	}
	return append(lines, string(rest))
}
