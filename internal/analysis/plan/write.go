package plan

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Write writes a plan for people: the answer first and how sure it is, then what to expect, what breaks, and what all this rests on. It returns the
// error of w.
func Write(w io.Writer, p *Plan) error {
	t := &writer{}
	t.answer(p)
	t.verification(p.Verification)
	t.settings(p)
	t.instances(p)
	t.drain(p)
	t.expect(p)
	t.breaks(p)
	t.day(p)
	t.rests(p)
	_, err := io.WriteString(w, t.String())
	return err
}

type writer struct{ strings.Builder }

func (t *writer) line(format string, args ...any) { fmt.Fprintf(t, format+"\n", args...) }

// table writes rows with the first column aligned left and the others right.
func (t *writer) table(rows [][]string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	t.line("")
	for n, row := range rows {
		text := fmt.Sprintf("  %-*s", widths[0], row[0])
		if n == 0 {
			text = text[2:] + "  "
		}
		for i, cell := range row[1:] {
			text += fmt.Sprintf("%*s", widths[i+1]+3, cell)
		}
		t.line("%s", strings.TrimRight(text, " "))
	}
}

// Headline returns the question and the answer in one line.
func (p *Plan) Headline() string {
	a := &p.Asked
	question := perSecond(a.RatePerSecond)
	if a.SizeBytes > 0 {
		question += " of " + count(float64(a.SizeBytes)) + " bytes"
	}
	switch {
	case a.Backlog > 0 && a.RatePerSecond == 0:
		question = fmt.Sprintf("a backlog of %s messages, and no new ones", count(float64(a.Backlog)))
	case a.Backlog > 0:
		question = fmt.Sprintf("a backlog of %s messages, while %s arrive", count(float64(a.Backlog)), perSecond(a.RatePerSecond))
	case a.Arrivals == "constant":
		question += ", evenly spaced"
	default:
		question += ", arriving at random"
	}
	if a.OutageSeconds > 0 {
		question += ", with a database outage of " + span(a.OutageSeconds)
	}
	return question + ": " + p.advice()
}

func (p *Plan) advice() string {
	var advice string
	for _, s := range p.Settings {
		if s.Path == "workers.count" || s.Path == "service.count" {
			advice = s.Path + "=" + s.Value
		}
	}
	if drain := p.Simulated.DrainSeconds; p.Asked.Backlog > 0 && drain != nil {
		advice = "drained in " + span(*drain) + " with " + advice
	}
	switch {
	case p.Met && p.Asked.Backlog > 0:
		return advice
	case p.Met:
		return "use " + advice + " and the other settings below"
	case len(p.Measure) > 0:
		return "make the run below first"
	case p.Undecided != "":
		return advice + ", by the model; only a run can confirm it"
	case p.Verification != nil:
		return "the run of this plan failed"
	default:
		return "no settings were found that meet every objective"
	}
}

func (t *writer) answer(p *Plan) {
	t.line("%s  %s", p.Verdict(), p.Headline())
	for _, miss := range p.Misses {
		objective := slices.ContainsFunc(p.Objectives, func(o result.ThresholdOutcome) bool { return strings.HasPrefix(miss, o.Expression) })
		if !objective || p.Verification != nil { // else it has its line below
			t.line("  because %s", profile.Printable(miss))
		}
	}
	t.objectives(p)
	t.line("How sure: %s", p.Certainty.Level)
	for _, reason := range p.Certainty.Reasons {
		t.line("  - %s", profile.Printable(reason))
	}
	if p.Verification == nil && p.Verifiable() {
		t.line("Not verified: these settings have not been run.")
	}
}

func (t *writer) verification(v *Verification) {
	if v == nil {
		return
	}
	word := "Verified"
	if !v.Met {
		word = "Refuted"
	}
	t.line("%s by a run: %s.", word, v.Run)
	rows := [][]string{{"That run", "predicted", "measured", "error"}}
	for _, row := range v.Rows {
		rows = append(rows, row.Cells())
	}
	t.table(rows)
	t.line("  %s", profile.Printable(v.Bottleneck))
}

func (t *writer) settings(p *Plan) {
	if len(p.Settings) == 0 {
		return
	}
	t.line("\nSettings")
	for _, s := range p.Settings {
		name := s.Value
		if s.Path != "" {
			name = "--set " + profile.ShellWord(s.Path+"="+s.Value)
		}
		t.line("  %-33s  %s", name, s.Reason)
	}
	if p.Connections != nil {
		t.line("  database connections: %s", count(float64(*p.Connections)))
	}
	for _, note := range p.Notes {
		t.line("  %s", note)
	}
}

func (t *writer) instances(p *Plan) {
	if len(p.Instances) == 0 {
		return
	}
	rows := [][]string{{"Instances", "measured msg/s", ""}}
	for _, row := range p.Instances {
		state := "kept up, may do more"
		if row.Saturated {
			state = "saturated"
		}
		rows = append(rows, []string{count(float64(row.Count)), result.NumberText(row.RatePerSecond), state})
	}
	t.table(rows)
}

func (t *writer) drain(p *Plan) {
	if len(p.Drain) == 0 {
		return
	}
	rows := [][]string{{"Workers", "drain time", "msg/s", "limited by", ""}}
	if len(p.Instances) > 0 {
		rows[0][0], rows[0][3] = "Instances", ""
	}
	for _, row := range p.Drain {
		drain, note := "never", "untested rate"
		if row.Seconds != nil {
			drain = span(*row.Seconds)
		}
		if row.Measured {
			note = ""
		}
		rows = append(rows, []string{count(float64(row.Workers)), drain, result.NumberText(row.RatePerSecond), row.LimitedBy, note})
	}
	t.table(rows)
}

func (t *writer) objectives(p *Plan) {
	for _, o := range p.Objectives {
		held, observed := "missed", "no value"
		switch {
		case o.OK:
			held = "met"
		case p.Undecided != "":
			held = "open"
		}
		switch {
		case o.Observed == nil && len(p.Instances) > 0:
			t.line("  %-7s %s", held, profile.Printable(o.Expression))
			continue
		case o.Observed != nil:
			observed = result.ValueText(o.Expression, *o.Observed)
		case o.Word != "":
			observed = o.Word
		case strings.HasPrefix(o.Expression, "retry_storm."):
			observed = "no such storm"
		}
		t.line("  %-7s %s, expected %s", held, profile.Printable(o.Expression), observed)
	}
}

// Expected returns the table of what to expect, with its head first; nil if it has no rows.
func (p *Plan) Expected() [][]string {
	rows := [][]string{{"Expected", "simulated", "by formulas", "if " + percent(p.Certainty.Margin) + " slower"}}
	row := func(name string, show func(float64) string, of func(*Figures) *float64) {
		cells := []string{name, "-", "-", "-"}
		for i, f := range []*Figures{&p.Simulated, &p.Formulas, &p.Pessimistic} {
			if x := of(f); x != nil {
				cells[1+i] = show(*x)
			}
		}
		if middle := of(&p.Simulated); middle != nil {
			from, to := between(*middle, of(&p.Least), of(&p.Greatest))
			cells[1] = betweenText(from, to, show)
		}
		if !slices.Equal(cells[1:], []string{"-", "-", "-"}) {
			rows = append(rows, cells)
		}
	}
	if p.Asked.RatePerSecond > 0 {
		row("utilisation", percent, func(f *Figures) *float64 { return f.Utilisation })
	}
	row("sojourn p99", span, func(f *Figures) *float64 { return f.SojournP99Seconds })
	row("oldest message, at most", span, func(f *Figures) *float64 { return f.OldestAgeMaxSeconds })
	if p.Asked.OutageSeconds > 0 {
		row("backlog after the outage", count, func(f *Figures) *float64 { return f.BacklogMessages })
	}
	row("backlog on disk", size, func(f *Figures) *float64 { return f.DiskBytes })
	row("peak retries/s", count, func(f *Figures) *float64 { return f.PeakReturnsPerSecond })
	row("drain time", span, func(f *Figures) *float64 { return f.DrainSeconds })
	row("parked", count, func(f *Figures) *float64 { return f.Parked })
	if len(rows) == 1 {
		return nil
	}
	if len(p.Instances) > 0 { // nothing is simulated
		rows[0][1] = "from the runs"
		for i := range rows {
			rows[i] = slices.Delete(rows[i], 2, 3)
		}
	}
	return rows
}

func (t *writer) expect(p *Plan) {
	if rows := p.Expected(); rows != nil {
		t.table(rows)
	}
	for _, d := range p.Differences {
		t.line("  two estimates disagree: %s", d)
	}
}

func (t *writer) breaks(p *Plan) {
	if len(p.Limits) == 0 {
		return
	}
	t.line("\nWhat breaks first")
	for _, l := range p.Limits {
		t.line("  above %15s  %s", perSecond(l.RatePerSecond), l.What)
	}
	if s := p.Alarms.DiskSeconds; s != nil {
		t.line("  an outage of %s triggers the broker's disk alarm", span(*s))
	}
	if s := p.Alarms.MemorySeconds; s != nil {
		t.line("  an outage of %s triggers the broker's memory alarm", span(*s))
	}
	for _, v := range p.Variants {
		drained := ""
		if s := v.Figures.DrainSeconds; s != nil && *v.Figures.Utilisation < 1 { // else it is that after the end of the load
			drained = " (drain time " + span(*s) + ")"
		}
		t.line("  %s: %s%s", v.Name, profile.Printable(v.Outcome), drained)
	}
}

func (t *writer) day(p *Plan) {
	if len(p.Day) == 0 {
		return
	}
	t.line("\n%-10s%14s%14s%10s%18s", "Day from", "msg/s", "utilisation", "workers", "oldest message")
	for _, h := range p.Day {
		minutes := int(h.FromSeconds) / 60
		t.line("  %02d:%02d   %14s%14s%10d%18s", minutes/60, minutes%60, result.NumberText(h.RatePerSecond), percent(h.Utilisation), h.Workers, span(h.OldestSeconds))
	}
}

func (t *writer) rests(p *Plan) {
	c := &p.Certainty
	t.line("\nBased on")
	t.line("  %s", profile.Printable(c.Hardware))
	t.line("  runs %s", profile.Printable(shortened(c.Calibration)))
	for _, b := range c.Bottlenecks {
		t.line("  %s", profile.Printable(b))
	}
	for _, left := range c.LeftOut {
		t.line("  not used: %s", profile.Printable(left))
	}
}

// maxNamed is how many results the text names: of a sweep there are dozens, which the JSON has.
const maxNamed = 4

func shortened(ids []string) string {
	if len(ids) <= maxNamed {
		return strings.Join(ids, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(ids[:maxNamed], ", "), len(ids)-maxNamed)
}

func percent(x float64) string { return fmt.Sprintf("%.0f %%", 100*x) }

func count(x float64) string { return result.NumberText(math.Round(x)) }

func perSecond(rate float64) string { return result.NumberText(rate) + " msg/s" }

func span(seconds float64) string { return result.SpanText(seconds) }

// size writes bytes in the unit that suits a reader.
func size(bytes float64) string {
	units := []string{"B", "kB", "MB", "GB", "TB"}
	i := 0
	for ; bytes >= 1000 && i < len(units)-1; i++ {
		bytes /= 1000
	}
	return fmt.Sprintf("%.3g %s", bytes, units[i])
}
