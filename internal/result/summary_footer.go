package result

import (
	"path/filepath"
	"slices"
)

// The footer fits an 80 by 24 terminal, including the links that a command prints after it.
const (
	footerWidth    = 78 // columns after the indent
	maxTextLines   = 11 // lines for the reason and the bottleneck together
	maxReasonLines = 6
)

// footer repeats the verdict and its reason at the end, where they do not scroll away, with the
// bottleneck, the four measures and the report's path.
func (s *summary) footer() {
	r := s.r
	s.section("Verdict: " + r.Verdict.Word())
	lines := Wrap(r.Sentence(), footerWidth, maxReasonLines)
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

// bottleneckLines wraps a bottleneck into at most maxLines, 3 or more. If it is too long, the
// evidence is cut before the advice.
func bottleneckLines(b *Bottleneck, maxLines int) []string {
	lines := Wrap(Plain(b.String()), footerWidth, maxLines+1)
	if len(lines) <= maxLines {
		return lines
	}
	var advice []string
	if b.Advice != "" {
		advice = Wrap(Plain(b.Advice), footerWidth, maxLines-2)
	}
	evidence := Bottleneck{Name: b.Name, Evidence: b.Evidence}
	return append(Wrap(Plain(evidence.String()), footerWidth, maxLines-len(advice)), advice...)
}
