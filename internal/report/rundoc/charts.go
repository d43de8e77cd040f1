package rundoc

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// Chart limits. A chart is about 1,000 pixels wide, and the page of a one-hour run stays under 1
// MB.
const (
	maxFullRows   = 1000 // runs up to this many seconds are not downsampled
	pointsPerLine = 250  // points per line after downsampling
	maxOtherLines = 6    // lines per chart of otherCharts: there are six colours
)

// The places of charts over time: ids of elements of the page.
const (
	placeRequests = "request-charts"
	placeFirst    = "charts" // below the four measures
	placeProblems = "problem-chart"
	placeLatency  = "latency-chart"
	placeMore     = "more-charts"
)

// chart is the specification of a chart in internal/report/web/src/chart.js.
type chart struct {
	Place  string   `json:"place,omitempty"`
	Title  string   `json:"title"`
	Unit   string   `json:"unit"`
	YTitle string   `json:"yTitle,omitempty"`
	Log    bool     `json:"log,omitempty"`
	States []string `json:"states,omitempty"` // names of the values 0, 1, 2, ... in a state chart
	Height int      `json:"height,omitempty"`
	Series []line   `json:"series"`
	Data   []column `json:"data"`
}

// line is one series of a chart. Colours are defined in page.css.
type line struct {
	Label  string `json:"label"`
	Colour string `json:"colour"`
	Dash   bool   `json:"dash,omitempty"`
	Hidden bool   `json:"hidden,omitempty"`
	Step   bool   `json:"step,omitempty"`

	column string // column of series.csv
	part   string // the start of column that names a class or a queue; "" for a total
}

// window is a shaded part of the time axis.
type window struct {
	Label string  `json:"label"`
	Start float64 `json:"start"`
	End   float64 `json:"end"`
}

// column holds a chart's values. In JSON they have four significant digits, but the integer part is
// never shortened. The peak stays exact: if it were rounded here and again in the legend, it could
// differ from the value in its tile.
type column []float64

// MarshalJSON encodes the rounded values as an array. NaN and infinities become null.
func (c column) MarshalJSON() ([]byte, error) {
	out := append(make([]byte, 0, 6*len(c)+2), '[')
	peak := math.Inf(-1)
	for _, x := range c {
		if x > peak && !math.IsInf(x, 0) {
			peak = x
		}
	}
	for i, x := range c {
		if i > 0 {
			out = append(out, ',')
		}
		if math.IsNaN(x) || math.IsInf(x, 0) {
			out = append(out, "null"...)
			continue
		}
		if x != peak {
			x = min(roundForChart(x), peak)
		}
		out = strconv.AppendFloat(out, x, 'f', -1, 64)
	}
	return append(out, ']'), nil
}

func roundForChart(x float64) float64 {
	const digits = 4
	decimals := digits
	if x != 0 {
		decimals = max(0, digits-1-int(math.Floor(math.Log10(math.Abs(x)))))
	}
	scale := math.Pow10(decimals)
	return math.Round(x*scale) / scale
}

// timeChart is a chart of columns of series.csv.
type timeChart struct {
	chart
	rate          bool    // the columns hold a count for each row, and are drawn per second
	omitZeroLines bool    // lines that are always zero are omitted, as hidden ones always are
	divisor       float64 // converts the columns to the unit; 0 for none
}

// timeCharts returns the charts for the columns of series.csv that measureCharts does not draw.
func timeCharts() []timeChart {
	const rateUnit = "messages/s"
	return []timeChart{
		{chart: chart{Title: "Publishing and delivery", Unit: rateUnit, Series: []line{
			{Label: "confirmed", Colour: "blue", column: "confirmed"},
			{Label: "delivered", Colour: "sky", column: "delivered"},
			{Label: "sent", Colour: "blue", Dash: true, Hidden: true, column: "sent"},
			{Label: "acked", Colour: "sky", Dash: true, Hidden: true, column: "acked"},
		}}, rate: true},
		{chart: chart{Title: "Messages waiting", Unit: "messages", Series: []line{
			{Label: "in the work queue", Colour: "blue", column: "ready"},
			{Label: "unacked", Colour: "sky", column: "unacked"},
			{Label: "in retry tiers", Colour: "orange", column: "retry_debt"},
			{Label: "in the outbox", Colour: "purple", column: "outbox_pending"},
			{Label: "in flight, unconfirmed", Colour: "grey", Dash: true, column: "in_flight"},
		}}},
		{chart: chart{Title: "Retries and parking", Unit: rateUnit, Series: []line{
			{Label: "into retry tiers", Colour: "orange", column: "retried"},
			{Label: "retries delivered", Colour: "orange", Dash: true, column: "returned_from_retry"},
			{Label: "parked", Colour: "purple", column: "parked"},
		}}, rate: true, omitZeroLines: true},
		{chart: chart{Title: "Anomalies", Unit: rateUnit, Series: []line{
			{Label: "shed, never sent", Colour: "grey", column: "shed"},
			{Label: "returned as unroutable", Colour: "purple", column: "returned"},
			{Label: "nacked by the broker", Colour: "orange", column: "nacked"},
			{Label: "no confirm received", Colour: "orange", Dash: true, column: "unknown"},
			{Label: "refused by the business", Colour: "sky", column: "refused"},
			{Label: "duplicates skipped", Colour: "blue", column: "duplicates"},
		}}, rate: true, omitZeroLines: true},
		{chart: chart{
			Title:  "Publishing blocked by the broker",
			Unit:   "s",
			YTitle: "time blocked (s per second)",
			Series: []line{
				{Label: "blocked", Colour: "purple", column: "blocked_seconds"},
			},
		}, omitZeroLines: true},
		{chart: chart{Title: "CPU usage of the servers", Unit: "cores", Series: []line{
			{Label: "broker", Colour: "orange", column: "broker_cpu_cores"},
			{Label: "database", Colour: "blue", column: "database_cpu_cores"},
		}}},
		{chart: chart{Title: "Resident size of the broker", Unit: "MiB", Series: []line{
			{Label: "largest node", Colour: "orange", column: "broker_resident_bytes"},
		}}, divisor: 1 << 20},
	}
}

// unfinishedChart draws the figure by which a run is found to fall behind.
func unfinishedChart() timeChart {
	return timeChart{chart: chart{Title: "Unfinished messages", Unit: "messages", Series: []line{
		{Label: "outside handlers and retry tiers", Colour: "blue", column: result.UnfinishedColumn},
	}}}
}

// chartsOverTime returns the charts of a run's series.csv: those of this package's lists, the
// circuit breaker, and any columns that a later release added.
func chartsOverTime(s *result.Series) []chart {
	charts := slices.Concat(requestCharts(), withClassLines(measureCharts(s), s), queueCharts(s),
		timeCharts(), withClassLines([]timeChart{unfinishedChart()}, s))

	var out []chart
	drawn := []string{result.ElapsedColumn, stormColumn, unsmoothedStormColumn} // one of the two is the storm's chart
	for _, c := range charts {
		for _, l := range c.Series {
			drawn = append(drawn, l.column)
		}
		if c.fillFromSeries(s) {
			out = append(out, c.chart)
		}
	}
	if c, ok := breakerChart(s.Texts[breakerColumn], s.Numbers[result.ElapsedColumn]); ok {
		out = append(out, c)
	}
	out = append(out, otherCharts(s, drawn)...)
	for i := range out {
		out[i].Place = cmp.Or(out[i].Place, placeMore)
	}
	return out
}

// fillFromSeries copies the chart's data from the series, and reports whether there is anything to
// draw.
func (c *timeChart) fillFromSeries(s *result.Series) bool {
	xs := s.Numbers[result.ElapsedColumn]
	var lines []line
	var columns [][]float64
	for _, l := range c.Series {
		ys := s.Numbers[l.column]
		omitsZeros := c.omitZeroLines || l.Hidden
		if !anyKnown(ys) || (omitsZeros && !anyPositive(ys)) {
			continue
		}
		if c.rate {
			ys = perSecond(xs, ys)
		}
		if c.divisor != 0 {
			ys = divided(ys, c.divisor)
		}
		lines = append(lines, l)
		columns = append(columns, ys)
	}
	c.Series = lines
	c.Data = chartData(xs, columns)
	return len(lines) > 0 && len(xs) > 0
}

func divided(ys []float64, divisor float64) []float64 {
	out := make([]float64, len(ys))
	for i, y := range ys {
		out[i] = y / divisor
	}
	return out
}

func anyPositive(ys []float64) bool {
	return slices.ContainsFunc(ys, func(y float64) bool { return y > 0 })
}

// anyKnown reports whether a column has any number. An empty text column, such as fault in a run
// without faults, has none.
func anyKnown(ys []float64) bool {
	return slices.ContainsFunc(ys, func(y float64) bool { return !math.IsNaN(y) })
}

// minRateSeconds is the shortest row that has a rate. A series may end with a row of a few
// milliseconds, in which one message would top the chart.
const minRateSeconds = 0.5

// perSecond divides each count by the time since the previous row, which is 1 to 1.1 s. xs holds
// the elapsed seconds at each row.
func perSecond(xs, counts []float64) []float64 {
	out := make([]float64, len(counts))
	before := 0.0
	for i, n := range counts {
		out[i] = n / (xs[i] - before)
		if xs[i]-before < minRateSeconds {
			out[i] = math.NaN()
		}
		before = xs[i]
	}
	return out
}

// chartData returns the downsampled columns, preceded by their common x values.
func chartData(xs []float64, columns [][]float64) []column {
	rows := downsample(xs, columns, maxFullRows, pointsPerLine)
	pick := func(from []float64) column {
		out := make(column, len(rows))
		for i, row := range rows {
			out[i] = from[row]
		}
		return out
	}
	out := []column{pick(xs)}
	for _, ys := range columns {
		out = append(out, pick(ys))
	}
	return out
}

const breakerColumn = "breaker_state"

// breakerChart draws the state of the circuit breaker. It reports false if the breaker stayed
// closed.
func breakerChart(states []string, xs []float64) (chart, bool) {
	if states == nil {
		return chart{}, false
	}
	names := []string{"closed", "half-open", "open"}
	ys := make([]float64, len(states))
	for i, state := range states {
		ys[i] = float64(slices.Index(names, state))
		if ys[i] < 0 {
			ys[i] = math.NaN()
		}
	}
	return chart{
		Title: "Circuit breaker", States: names, YTitle: "state", Height: 130, Data: chartData(xs, [][]float64{ys}),
		Series: []line{{Label: "state", Colour: "purple", Step: true}},
	}, anyPositive(ys)
}

// otherCharts draws the columns that no other chart has, so that a new series is never hidden.
func otherCharts(s *result.Series, drawn []string) []chart {
	colours := []string{"blue", "orange", "teal", "purple", "sky", "grey"}
	var out []chart
	for _, unit := range []string{"s", "count"} {
		c := timeChart{chart: chart{Title: "Other series", Unit: unit}}
		for _, name := range s.Names {
			seconds := strings.HasSuffix(name, "_seconds")
			if slices.Contains(drawn, name) || !anyKnown(s.Numbers[name]) || seconds != (unit == "s") {
				continue
			}
			c.Series = append(c.Series, line{Label: name, Colour: colours[len(c.Series)], column: name})
			if len(c.Series) == maxOtherLines {
				c.fillFromSeries(s)
				out = append(out, c.chart)
				c.Series = nil
			}
		}
		if c.fillFromSeries(s) {
			out = append(out, c.chart)
		}
	}
	return out
}

// faultWindows returns a shaded window for each fault of a run.
func faultWindows(r *result.Result) []window {
	out := []window{}
	for _, f := range r.Faults {
		out = append(out, window{Label: f.Name(), Start: f.StartSeconds, End: f.EndSeconds})
	}
	return out
}
