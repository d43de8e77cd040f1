package result

import (
	"path/filepath"
	"slices"
	"strings"
)

// The footer fits a terminal of 80 by 24, with room for the links that a command prints after it.
const (
	footerWidth    = 78 // columns after the indent
	maxTextLines   = 11 // of reason and bottleneck together
	maxReasonLines = 6
)

// footer repeats verdict and reason at the end, where they do not scroll away, with the bottleneck, the four measures and the report's path.
func (s *summary) footer() {
	r := s.r
	s.section("Verdict: " + r.Verdict.Word())
	lines := wrap(r.Sentence(), maxReasonLines)
	if r.Bottleneck != nil {
		lines = append(lines, bottleneckLines(r.Bottleneck, maxTextLines-len(lines))...)
	}
	for _, line := range lines {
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

// bottleneckLines wraps a bottleneck into at most maxLines, 3 or more. If it is too long, the evidence is cut before the advice.
func bottleneckLines(b *Bottleneck, maxLines int) []string {
	lines := wrap(Plain(b.String()), maxLines+1)
	if len(lines) <= maxLines {
		return lines
	}
	var advice []string
	if b.Advice != "" {
		advice = wrap(Plain(b.Advice), maxLines-2)
	}
	evidence := Bottleneck{Name: b.Name, Evidence: b.Evidence}
	return append(wrap(Plain(evidence.String()), maxLines-len(advice)), advice...)
}

// wrap breaks text at spaces into at most maxLines lines of at most footerWidth runes. An ellipsis marks truncation.
func wrap(text string, maxLines int) []string {
	const width = footerWidth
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
