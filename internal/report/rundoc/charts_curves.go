package rundoc

import (
	"math"

	"spillway/internal/result"
)

// comparedColumns lists the charts of a multi-run page, each of one column of series.csv, with a
// line per run. If rate is set, the column holds counts, which are drawn per second.
var comparedColumns = []struct {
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

// runLine returns the line style of the i-th run.
func runLine(i int, r *Run) line {
	colours := [MaxRuns]string{"blue", "orange", "teal", "purple", "sky", "grey"}
	return line{Label: r.Result.Run.Name + " " + r.Result.Run.ID, Colour: colours[i], Dash: i%2 == 1}
}

// sideBySide returns the charts over time and the percentile curves of several runs, with a line
// per run. A row of series.csv covers about one second, so runs are aligned by row, on the time
// axis of the longest run.
func sideBySide(runs []*Run) (charts, curves []chart) {
	var xs []float64
	var series []*result.Series
	for _, r := range runs {
		series = append(series, r.Series)
		if r.Series != nil && r.Series.Len() > len(xs) {
			xs = r.Series.Numbers[result.ElapsedColumn]
		}
	}
	for _, source := range comparedColumns {
		if source.column == stormColumn {
			source.title, source.column = stormChartOf(series...)
		}
		c := chart{Place: placeFirst, Title: source.title, Unit: source.unit, YTitle: source.yTitle}
		var columns [][]float64
		for i, r := range runs {
			if r.Series == nil || r.Series.Numbers[source.column] == nil {
				continue
			}
			ys := r.Series.Numbers[source.column]
			if source.rate {
				ys = perSecond(r.Series.Numbers[result.ElapsedColumn], ys)
			}
			c.Series = append(c.Series, runLine(i, r))
			columns = append(columns, padWithNaN(ys, len(xs)))
		}
		if len(columns) > 0 {
			c.Data = chartData(xs, columns)
			charts = append(charts, c)
		}
	}
	for _, name := range []string{"sojourn", "acceptance"} {
		lines := make([]line, len(runs))
		source := make([]*History, len(runs))
		for i, r := range runs {
			lines[i] = runLine(i, r)
			source[i] = r.Latency[name]
		}
		if c, ok := percentileChart(latencyLines[name].Label+", by percentile", lines, source); ok {
			curves = append(curves, c)
		}
	}
	return charts, curves
}

// padWithNaN pads a column with NaN to n rows.
func padWithNaN(ys []float64, n int) []float64 {
	out := make([]float64, n)
	for i := range out {
		out[i] = math.NaN()
	}
	copy(out, ys)
	return out
}

// latencyLines holds the style of each latency: solid if measured from the due time, dashed in the
// same colour if measured from the send time.
var latencyLines = map[string]line{
	"sojourn":             {Label: "latency, from due time", Colour: "teal"},
	"sojourn_uncorrected": {Label: "latency, from send time", Colour: "teal", Dash: true},
	"acceptance":          {Label: "acceptance, from due time", Colour: "blue"},
	"confirm":             {Label: "confirm, from send time", Colour: "blue", Dash: true},
	"response":            {Label: "response time, from due time", Colour: "orange"},
}

// Resolution of a percentile curve, which is logarithmic in 1 - quantile and ends at p99.9999.
const (
	pointsPerDecade = 16
	decades         = 6
)

// percentileGrid returns the x values of a percentile curve, 1 / (1 - quantile), and their
// quantiles. It stops where less than one sample would remain in the tail.
func percentileGrid(samples float64) (xs, quantiles []float64) {
	for i := range pointsPerDecade*decades + 1 {
		x := math.Pow(10, float64(i)/pointsPerDecade)
		if x > samples {
			break
		}
		xs = append(xs, x)
		quantiles = append(quantiles, 1-1/x)
	}
	return xs, quantiles
}

func (h *History) sampleCount() float64 {
	s, _ := h.All.Summary()
	return float64(s.Count)
}

// percentileCurve returns the latency in seconds at each quantile, or NaN if there are too few
// samples for it.
func (h *History) percentileCurve(xs, quantiles []float64) []float64 {
	samples := h.sampleCount()
	out := make([]float64, len(xs))
	for i, d := range h.All.Quantiles(quantiles) {
		out[i] = d.Seconds()
		if xs[i] > samples {
			out[i] = math.NaN()
		}
	}
	return out
}

// percentileChart draws lines[i] for each histories[i] that is not nil. It reports whether there is
// anything to draw.
func percentileChart(title string, lines []line, histories []*History) (chart, bool) {
	var samples float64
	for _, h := range histories {
		if h != nil {
			samples = max(samples, h.sampleCount())
		}
	}
	xs, quantiles := percentileGrid(samples)
	c := chart{Title: title, Unit: "s", YTitle: "latency (log scale)", Log: true, Height: 280, Data: []column{xs}}
	for i, h := range histories {
		if h != nil {
			c.Series = append(c.Series, lines[i])
			c.Data = append(c.Data, h.percentileCurve(xs, quantiles))
		}
	}
	return c, len(c.Series) > 0
}

// latencyOverTime draws the quantiles of each interval of a latency log, to show when a run was
// slow.
func latencyOverTime(title string, h *History) (chart, bool) {
	if h == nil {
		return chart{}, false
	}
	columns := make([][]float64, len(intervalQuantiles))
	for _, row := range h.Quantiles {
		for i := range columns {
			value := math.NaN() // for an interval without samples
			if row != nil {
				value = row[i].Seconds()
			}
			columns[i] = append(columns[i], value)
		}
	}
	return chart{
		Title: title, Unit: "s", YTitle: "latency (log scale)", Log: true, Data: chartData(h.Ends, columns),
		Series: []line{{Label: "p50", Colour: "teal"}, {Label: "p99", Colour: "orange"}, {
			Label:  "max",
			Colour: "grey",
			Dash:   true,
		}},
	}, true
}
