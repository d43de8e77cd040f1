package rundoc

import (
	"slices"

	"spillway/internal/result"
)

// Columns of series.csv that a result may lack.
const (
	stormColumn           = "storm_smoothed_per_second"
	unsmoothedStormColumn = "storm_returns_per_second"
	confirmP99Column      = "confirm_p99_seconds"
)

// Titles of the tiles and charts beside the four measures.
const (
	latencyName      = "Latency"
	responseTimeName = "Response time"
)

// requestCharts returns the charts of a load of HTTP requests.
func requestCharts() []timeChart {
	return []timeChart{
		latencyChart(placeRequests, responseTimeName, "response_p50_seconds", "response_p99_seconds"),
		{chart: chart{Place: placeRequests, Title: "Responses by status", Unit: "requests/s", Series: []line{
			{Label: "2xx", Colour: "teal", column: "status_2xx"},
			{Label: "3xx", Colour: "sky", column: "status_3xx"},
			{Label: "4xx", Colour: "purple", column: "status_4xx"},
			{Label: "5xx", Colour: "orange", column: "status_5xx"},
			{Label: "none or other", Colour: "grey", Dash: true, column: "status_other"},
		}}, rate: true, omitZeroLines: true},
	}
}

func latencyChart(place, title, p50Column, p99Column string) timeChart {
	return timeChart{chart: chart{
		Place:  place,
		Title:  title,
		Unit:   "s",
		YTitle: "latency (log scale)",
		Log:    true,
		Series: []line{
			{Label: "p99 of each second", Colour: "orange", column: p99Column},
			{Label: "p50 of each second", Colour: "blue", column: p50Column},
		},
	}, omitZeroLines: true}
}

// measureCharts returns a chart for each of the four measures, and one of the latency.
func measureCharts(s *result.Series) []timeChart {
	stormTitle, storm := stormChartOf(s)
	return []timeChart{
		{chart: chart{Place: placeFirst, Title: result.OldestAgeName, Unit: "s", YTitle: "age (s)", Series: []line{
			{Label: "all unsettled", Colour: "grey", column: "oldest_unsettled_seconds"},
			{Label: "in the work queue", Colour: "blue", column: "oldest_work_seconds"},
			{Label: "in retry tiers", Colour: "orange", column: "oldest_retry_seconds"},
			{Label: "in the parking queue", Colour: "purple", Hidden: true, column: "oldest_parking_seconds"},
		}}},
		latencyChart(placeFirst, result.ConfirmLatencyName, "confirm_p50_seconds", confirmP99Column),
		{chart: chart{Place: placeFirst, Title: stormTitle, Unit: "returns/s", Series: []line{
			{Label: "back from retry tiers, peak of each second", Colour: "orange", column: storm},
		}}},
		{chart: chart{Place: placeFirst, Title: result.InboxThroughputName, Unit: "messages/s", Series: []line{
			{Label: "applied in each second", Colour: "teal", column: "applied"},
			{Label: "offered", Colour: "grey", Dash: true, column: "offered"},
		}}, rate: true},
		latencyChart(placeLatency, latencyName, "sojourn_p50_seconds", "sojourn_p99_seconds"),
	}
}

// stormChartOf returns the title and the column of a chart of the retry storm in these series. If
// one lacks the smoothed column, the title says that the chart has another figure.
func stormChartOf(all ...*result.Series) (title, column string) {
	onlyUnsmoothed := func(s *result.Series) bool {
		return s != nil && s.Numbers[stormColumn] == nil && anyKnown(s.Numbers[unsmoothedStormColumn])
	}
	if slices.ContainsFunc(all, onlyUnsmoothed) {
		return result.NameOf(result.UnsmoothedStormPath), unsmoothedStormColumn
	}
	return result.RetryStormName, stormColumn
}

// addLatencyCharts draws from their logs the latencies for which series.csv has no values.
func addLatencyCharts(charts []chart, r *Run) []chart {
	if len(charts) == 0 {
		return charts
	}
	after := func(title string) int {
		return 1 + slices.IndexFunc(charts, func(c chart) bool { return c.Title == title })
	}
	if c, ok := latencyOverTime(result.ConfirmLatencyName, r.Latency["confirm"]); ok && after(c.Title) == 0 {
		c.Place = placeFirst
		charts = slices.Insert(charts, after(result.OldestAgeName), c)
	}
	if c, ok := latencyOverTime(latencyName, r.Latency["sojourn"]); ok && after(c.Title) == 0 {
		c.Place = placeLatency
		charts = append(charts, c)
	}
	if c, ok := latencyOverTime(responseTimeName, r.Latency["response"]); ok && after(c.Title) == 0 {
		c.Place = placeRequests
		charts = slices.Insert(charts, 0, c)
	}
	return charts
}
