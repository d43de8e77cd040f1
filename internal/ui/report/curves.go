package report

import (
	"math"

	"spillway/internal/result"
)

// compared are the charts of several runs: one for each of these columns, with a line for each run.
var compared = []struct {
	title, unit, yTitle, column string
	rate                        bool
}{
	{result.OldestAgeName, "s", "age (s)", "oldest_unsettled_seconds", false},
	{result.ConfirmLatencyName, "s", "p99 (s)", confirmP99Column, false},
	{result.RetryStormName, "returns/s", "", stormColumn, false},
	{result.InboxThroughputName, "messages/s", "", "applied", true},
	{"Messages in the work queue", "messages", "", "ready", false},
	{"Messages in retry tiers", "messages", "", "retry_debt", false},
}

// runLine is the line of the i-th run: the first is what the others are held against.
func runLine(i int, r *Run) line {
	colours := [MaxRuns]string{"blue", "orange", "teal", "purple", "sky", "grey"}
	return line{Label: r.Result.Run.Name + " " + r.Result.Run.ID, Colour: colours[i], Dash: i%2 == 1}
}

// sideBySide returns charts with a line for each run. Steps are a second long, so the n-th of one run stands over the n-th of
// another; the time axis is that of the longest.
func sideBySide(runs []*Run) (charts, curves []chart) {
	var xs []float64
	for _, r := range runs {
		if r.Series != nil && r.Series.Steps() > len(xs) {
			xs = r.Series.Numbers[result.ElapsedColumn]
		}
	}
	for _, of := range compared {
		c := chart{Title: of.title, Unit: of.unit, YTitle: of.yTitle}
		var columns [][]float64
		for i, r := range runs {
			if r.Series == nil || r.Series.Numbers[of.column] == nil {
				continue
			}
			ys := r.Series.Numbers[of.column]
			if of.rate {
				ys = perSecond(r.Series.Numbers[result.ElapsedColumn], ys)
			}
			c.Series, columns = append(c.Series, runLine(i, r)), append(columns, stretched(ys, len(xs)))
		}
		if len(columns) > 0 {
			c.Data = table(xs, columns)
			charts = append(charts, c)
		}
	}
	for _, name := range []string{"sojourn", "acceptance"} {
		lines, of := make([]line, len(runs)), make([]*History, len(runs))
		for i, r := range runs {
			lines[i], of[i] = runLine(i, r), r.Latency[name]
		}
		if c, ok := percentileChart(latencyLines[name].Label+", by percentile", lines, of); ok {
			curves = append(curves, c)
		}
	}
	return charts, curves
}

// stretched returns a column with n rows; what is beyond its end is not known.
func stretched(ys []float64, n int) []float64 {
	out := make([]float64, n)
	for i := range out {
		out[i] = math.NaN()
	}
	copy(out, ys)
	return out
}

// latencyLines says how each latency is drawn: the one that counts from the due instant whole, the one from the moment of
// sending dashed, in the same colour.
var latencyLines = map[string]line{
	"sojourn":                {Label: "sojourn, from due", Colour: "teal"},
	"sojourn_uncorrected":    {Label: "sojourn, from sending", Colour: "teal", Dash: true},
	"acceptance":             {Label: "acceptance, from due", Colour: "blue"},
	"acceptance_uncorrected": {Label: "confirm, from sending", Colour: "blue", Dash: true},
}

// Points of a percentile curve: so many for each tenth that is left of the samples, until one of a million is.
const (
	pointsPerTenth = 16
	tenths         = 6
)

// percentileGrid returns the x of percentile curves, 1 / (1 - quantile), and the quantiles, up to where one of the samples is left.
func percentileGrid(samples float64) (xs, quantiles []float64) {
	for i := range pointsPerTenth*tenths + 1 {
		x := math.Pow(10, float64(i)/pointsPerTenth)
		if x > samples {
			break
		}
		xs, quantiles = append(xs, x), append(quantiles, 1-1/x)
	}
	return xs, quantiles
}

func (h *History) samples() float64 {
	s, _ := h.All.Summary()
	return float64(s.Count)
}

// curve returns the durations at the quantiles of the grid in seconds. Beyond one sample there is nothing to be known.
func (h *History) curve(xs, quantiles []float64) []float64 {
	samples := h.samples()
	out := make([]float64, len(xs))
	for i, d := range h.All.Quantiles(quantiles) {
		out[i] = d.Seconds()
		if xs[i] > samples {
			out[i] = math.NaN()
		}
	}
	return out
}

// percentileChart draws whole distributions, each with its line. One that is nil is left out.
func percentileChart(title string, lines []line, of []*History) (chart, bool) {
	var samples float64
	for _, h := range of {
		if h != nil {
			samples = max(samples, h.samples())
		}
	}
	xs, quantiles := percentileGrid(samples)
	c := chart{Title: title, Unit: "s", YTitle: "latency (log scale)", Log: true, Height: 280, Data: []column{xs}}
	for i, h := range of {
		if h != nil {
			c.Series, c.Data = append(c.Series, lines[i]), append(c.Data, h.curve(xs, quantiles))
		}
	}
	return c, len(c.Series) > 0
}

// latencyOverTime draws a latency in each interval of its log: where a run was slow, and not only that it was.
func latencyOverTime(title string, h *History) (chart, bool) {
	if h == nil {
		return chart{}, false
	}
	columns := make([][]float64, len(intervalQuantiles))
	for _, row := range h.Quantiles {
		for i := range columns {
			value := math.NaN() // of an interval without samples
			if row != nil {
				value = row[i].Seconds()
			}
			columns[i] = append(columns[i], value)
		}
	}
	return chart{
		Title: title, Unit: "s", YTitle: "latency (log scale)", Log: true, Data: table(h.Ends, columns),
		Series: []line{{Label: "half within", Colour: "teal"}, {Label: "99 % within", Colour: "orange"}, {Label: "longest", Colour: "grey", Dash: true}},
	}, true
}
