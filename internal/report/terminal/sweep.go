package terminal

import (
	"fmt"
	"io"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/sweep"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// SweepScreen returns the answer that fits a screen, without its links. columns is the width of the
// terminal, or 0.
func SweepScreen(r *sweep.Report, columns int) Screen {
	decision, _ := r.Decision()
	s := Screen{Verdict: r.Verdict(), Headline: clip(r.Conclusion(), maxClause), Fields: sweepTables(r, columns)}
	if r.Broken() {
		s.Headline += "; a run BROKE A GUARANTEE"
	}
	s.Fields = append(s.Fields, wholeField("No effect", 3, r.IdleKeysText()))
	s.Fields = append(s.Fields, listField("Adjusted", 2, r.AdjustedText()), listField("Gave up", 2, r.GivingUpText()))
	if why := r.WhyParked(); len(why) > 0 {
		s.Fields = append(s.Fields, Field{Label: "Parked", Text: why[0], Lines: 4})
	}
	s.Fields = append(s.Fields, finalFields(r)...)
	s.Fields = append(s.Fields, listField("Trade-off", 2, r.TradeOffs()...))
	s.Fields = append(s.Fields, busyFields(r.Busy(), (decision == sweep.Undecided || r.TooBusy()) && !r.NothingActed())...)
	unchecked := append(compare.Unchecked(r.Results...), r.UncheckedKeys()...)
	if r.LeftOut > 0 {
		unchecked = append(unchecked, result.RunsText(r.LeftOut)+" beyond --budget")
	}
	s.Fields = append(s.Fields,
		wholeField("Not checked", 2, unchecked...),
		listField("Notes", 2, append(r.MainNotes(), compare.ShortenedNotes(r.Results)...)...),
		listField("Time scale", 2, r.RealTime),
	)
	return s
}

// finalFields describes the final by the numbers of its cells, which the table explains.
func finalFields(r *sweep.Report) []Field {
	c := r.Choice
	switch {
	case c == nil || c.RunnerUp == nil:
		return nil
	case c.Final == nil:
		return []Field{listField("Final", 2, "not run, so the order of the finalists may be chance")}
	case c.Final.Pairs == 0:
		return []Field{listField("Final", 2, "no valid pair of runs, so the order of the finalists may be chance")}
	}
	return []Field{
		listField("Final", 3, r.FinalText(fmt.Sprintf("cell %d", c.Best+1), fmt.Sprintf("cell %d", *c.RunnerUp+1), "")),
		listField("Tie", 2, r.TieText()),
		wholeField("Capacity", 3, r.CapacityText()),
	}
}

// Sweep writes the report as text.
func Sweep(w io.Writer, r *sweep.Report) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", result.Plain(r.Headline()))
	for _, line := range append(r.FinalLines(), r.Reasons()...) {
		fmt.Fprintf(&b, "  %s\n", result.Plain(line))
	}
	if len(r.Objectives) > 0 { // otherwise no run is valid
		fmt.Fprintf(&b, "\n%s\n\n  %s\n", strings.Join(alignTable(table.Sweep(r)), "\n"), strings.Join(table.SweepLegend(r), "\n  "))
	}
	writeList(&b, "Notes", r.Notes())
	_, err := io.WriteString(w, b.String())
	return err
}
