package terminal

import (
	"fmt"
	"io"
	"strings"

	"spillway/internal/analysis/sweep"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// SweepScreen returns the answer that fits a screen, without its links. columns is the width of the
// terminal, or 0.
func SweepScreen(r *sweep.Report, columns int) Screen {
	a := r.Answer()
	return Screen{
		Verdict:  a.Verdict(),
		Headline: a.Conclusion(),
		Question: a.Question(),
		Fields:   append(sweepTables(r, columns), SweepRemarks(r)...),
	}
}

// SweepRemarks returns the fields below the table of cells, on the screen and on the HTML page.
func SweepRemarks(r *sweep.Report) []Field {
	a := r.Answer()
	fields := []Field{
		wholeField("No effect", 3, a.IdleKeysText()),
		wholeField("Outage", 2, a.OutageText()),
		listField("Adjusted", 2, a.AdjustedText()),
		listField("Gave up", 2, a.GivingUpText()),
	}
	if why := a.WhyParked(); len(why) > 0 {
		fields = append(fields, Field{Label: "Parked", Text: why[0], Lines: 4})
	}
	fields = append(fields, finalFields(a, r.Choice)...)
	fields = append(fields, listField("Trade-off", 2, a.TradeOffs()...))
	fields = append(fields, busyFields(r.Busy(), a.NeedsQuietMachine())...)
	return append(fields,
		wholeField("Not checked", 2, a.Unchecked()...),
		listField("Notes", 2, a.MainNotes()...),
		listField("Time scale", 2, r.RealTime),
	)
}

// finalFields describes the final by the numbers of its cells, which the table explains.
func finalFields(a sweep.Answer, c *sweep.Choice) []Field {
	switch {
	case !c.HasRunnerUp():
		return nil
	case c.Final == nil:
		return []Field{listField("Final", 2, "not run, so the order of the finalists may be chance")}
	case c.Final.Pairs == 0:
		return []Field{listField("Final", 2, "no valid pair of runs, so the order of the finalists may be chance")}
	}
	return []Field{
		listField("Final", 3, a.FinalText(fmt.Sprintf("cell %d", c.Best+1), fmt.Sprintf("cell %d", *c.RunnerUp+1), "")),
		listField("Tie", 2, a.TieText()),
		wholeField("Capacity", 3, a.CapacityText()),
	}
}

// Sweep writes the report as text.
func Sweep(w io.Writer, r *sweep.Report) error {
	a := r.Answer()
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n  %s\n", result.Plain(a.Headline()), result.Plain(a.Question()))
	for _, line := range a.Explanation() {
		fmt.Fprintf(&b, "  %s\n", result.Plain(line))
	}
	if len(r.Objectives) > 0 { // otherwise no run is valid
		fmt.Fprintf(&b, "\n%s\n\n  %s\n", strings.Join(alignTable(table.Sweep(r)), "\n"), strings.Join(table.SweepLegend(r), "\n  "))
	}
	writeList(&b, "Notes", a.Notes())
	_, err := io.WriteString(w, b.String())
	return err
}
