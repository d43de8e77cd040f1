package rundoc

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"testing"

	"spillway/internal/observe/latency"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func chartTitles(r *Run) (titles []string) {
	for _, c := range chartsOf([]*Run{r}).Charts {
		titles = append(titles, c.Title)
	}
	return titles
}

func TestChartsLeadWithTheFourMeasures(t *testing.T) {
	t.Parallel()
	columns := map[string][]float64{result.ElapsedColumn: {1}, "oldest_unsettled_seconds": {2}, "applied": {3}}
	r := &Run{Result: &result.Result{}, Series: &result.Series{Numbers: columns}, Latency: map[string]*History{
		"confirm": {All: latency.NewRecorder("confirm")},
	}}
	if got, want := chartTitles(r), []string{result.OldestAgeName, result.ConfirmLatencyName, result.InboxThroughputName}; !slices.Equal(got, want) {
		t.Errorf("charts of an older series = %q, want %q", got, want)
	}
	columns[stormColumn], columns[confirmP99Column] = []float64{0}, []float64{0.01}
	var want []string
	for _, m := range result.Measures() {
		want = append(want, m.Name)
	}
	if got := chartTitles(r); !slices.Equal(got, want) {
		t.Errorf("charts = %q, want %q", got, want)
	}
}

func TestPageOfHTTPLoadLeadsWithResponses(t *testing.T) {
	t.Parallel()
	res := &result.Result{
		Messages: result.Messages{Offered: 100}, Requests: &result.Requests{Accepted: 90, ByStatus: map[string]int64{"201": 90, "503": 10}},
		Latency: result.Latencies{Response: &result.Latency{P50: 0.002, P99: 0.25}, Sojourn: &result.Latency{P50: 0.02, P99: 3}},
	}
	r := &Run{Result: res, Series: &result.Series{Numbers: map[string][]float64{
		result.ElapsedColumn: {1}, "applied": {3}, "sojourn_p99_seconds": {3}, "response_p99_seconds": {0.25}, "status_2xx": {90}, "status_4xx": {0}, "status_5xx": {10},
	}}, Latency: map[string]*History{"sojourn": {All: latency.NewRecorder("sojourn")}}}
	if got, want := chartTitles(r), []string{responseTimeName, "Responses by status", result.InboxThroughputName, latencyName}; !slices.Equal(got, want) {
		t.Errorf("charts = %q, want %q", got, want)
	}
	wantIn(t, pageText(t, r), "Response time p99 250 ms p50 2.00 ms 201: 90, 503: 10 Inbox throughput", "offered 100 accepted (2xx) 90")
}

func TestPerSecond_skipsAShortLastRow(t *testing.T) {
	t.Parallel()
	if got := fmt.Sprint(perSecond([]float64{1, 3, 3.01}, []float64{30, 60, 1})); got != "[30 30 NaN]" {
		t.Errorf("rates = %s, want none for the last 10 ms", got)
	}
}

// Rounded to 0.1965 first, this peak would read 197 ms in the legend and 196 ms in its tile.
func TestColumn_keepsItsPeakExact(t *testing.T) {
	t.Parallel()
	got := string(must.Get(json.Marshal(column{0.012345678, math.NaN(), 0.19648, 0.19649, math.Inf(1)}))(t))
	if want := "[0.01235,null,0.19649,0.19649,null]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
