package compare

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// Text writes a comparison for people. It returns the error of w.
func (c *Comparison) Text(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\nHow sure: %s\n\n", result.Plain(c.headline()), result.Plain(c.certainty()))
	test := "rank-sum test"
	if c.Paired {
		test = "sign test of pairs"
	}
	fmt.Fprintf(&b, "A  %s, %s\nB  %s, %s\n\n", result.Plain(c.A.Name), result.Runs(len(c.A.Runs)), result.Plain(c.B.Name), result.Runs(len(c.B.Runs)))
	for _, line := range result.Align(c.cells()) {
		fmt.Fprintln(&b, line)
	}
	fmt.Fprintf(&b, "\n  medians; change with %s; p by the %s, corrected for the number of times, or of counts; ~ is undecided\n", c.Interval(), test)
	result.List(&b, "Settings that differ", words(c.Settings))
	result.List(&b, "Warnings", c.Warnings)
	if len(c.Absent) > 0 {
		fmt.Fprintf(&b, "\nNo run has %s.\n", strings.Join(c.Absent, ", "))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// headline says in one line what came out and what to do.
func (c *Comparison) headline() string {
	found := map[Change][]string{}
	for _, row := range c.Rows {
		found[row.Change()] = append(found[row.Change()], fmt.Sprintf("%s (%s)", row.Metric.Path, Percent(row.Ratio.Mid-1)))
	}
	better, worse, other := strings.Join(found[Better], ", "), strings.Join(found[Worse], ", "), strings.Join(slices.Concat(found[More], found[Less]), ", ")
	switch groups := c.groups(); {
	case len(c.Broken) > 0:
		return fmt.Sprintf("look first at run %s of %s, which broke a guarantee", c.Broken[0].Run.Run.ID, c.Broken[0].Side)
	case c.TooFew() != "":
		return "make more runs: so few show no difference, however large"
	case better != "" && worse != "":
		return "choose what matters more: B is better in " + better + ", and worse in " + worse
	case worse != "":
		return "keep A: B is worse in " + worse
	case better != "":
		return "take B: it is better in " + better
	case other != "":
		return "decide whether it matters that B has another " + other
	case len(groups) > 0:
		return "find out why before you choose: " + groups[0]
	default:
		return "take either, or make more runs: no difference is beyond chance"
	}
}

// certainty says how sure the headline is, and why.
func (c *Comparison) certainty() string {
	switch tooFew := c.TooFew(); {
	case len(c.Broken) > 0:
		return "one such run is enough"
	case tooFew != "":
		return "not at all, since " + tooFew
	}
	runs := fmt.Sprintf("%d and %s", len(c.A.Runs), result.Runs(len(c.B.Runs)))
	if c.Paired {
		runs = fmt.Sprintf("%d pairs", len(c.A.Runs))
	}
	for _, d := range c.Environments {
		if d.OtherMachine() {
			return fmt.Sprintf("by %s, but the machine may be the reason (%s): make both on the same one", runs, d)
		}
	}
	return fmt.Sprintf("by %s; where nothing has changed, fewer than 1 comparison in %.0f finds a difference", runs, 1/stats.Alpha)
}

func (c *Comparison) cells() [][]string {
	rows := [][]string{{"metric", "A", "B", "change", c.Interval(), "noise", "p", ""}}
	for _, r := range c.Rows {
		p, verdict := "-", r.NoData
		if r.NoData == "" {
			p, verdict = fmt.Sprintf("%.3f", r.P), cmp.Or(string(r.Change()), "~")
		}
		rows = append(rows, append(r.Cells(), p, verdict))
	}
	return rows
}

// Cells returns what tables show of a row: the metric, both medians, the change and its bounds, and the noise.
func (r Row) Cells() []string {
	path := r.Metric.Path
	if r.NoData != "" {
		return []string{path, "-", "-", "-", "-", "-"}
	}
	return []string{path, result.ValueText(path, r.A), result.ValueText(path, r.B), Percent(r.Ratio.Mid - 1), Bounds(r.Ratio), Share(r.Noise)}
}

// Interval names the bounds of the changes: "98 % interval".
func (c *Comparison) Interval() string {
	if level := c.Level(); level > 0 {
		return fmt.Sprintf("%.0f %% interval", 100*level)
	}
	return "interval"
}

// Bounds writes the bounds of a ratio as changes: -1.0 % to +1.8 %.
func Bounds(ratio stats.Interval) string {
	if ratio.Low == ratio.High || math.IsInf(ratio.Low, -1) {
		return "-"
	}
	return Percent(ratio.Low-1) + " to " + Percent(ratio.High-1)
}

// Percent writes a change: +9.5 %. From nothing to something has no share.
func Percent(change float64) string {
	if math.IsInf(change, 0) || math.IsNaN(change) {
		return "from 0"
	}
	if math.Abs(change) < 0.0005 {
		return "0.0 %"
	}
	return fmt.Sprintf("%+.1f %%", 100*change)
}

// Share writes what has no direction, as a noise has none: 1.2 %.
func Share(x float64) string {
	switch {
	case math.IsInf(x, 0) || math.IsNaN(x):
		return "unknown"
	case x >= 10:
		return fmt.Sprintf("%.0f times", x+1)
	}
	return fmt.Sprintf("%.1f %%", 100*x)
}

func words(differences []Difference) []string {
	out := make([]string, len(differences))
	for i, d := range differences {
		out[i] = d.String()
	}
	return out
}
