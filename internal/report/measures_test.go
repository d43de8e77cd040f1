package report

import (
	"fmt"
	"slices"
	"strings"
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
	if got, want := chartTitles(r), []string{responseTimeName, "Responses by status", result.InboxThroughputName, endToEndName}; !slices.Equal(got, want) {
		t.Errorf("charts = %q, want %q", got, want)
	}
	var page strings.Builder
	must.Do(t, HTML(&page, r))
	rest := page.String()
	for _, want := range []string{
		"Response time</a></dt><dd>250 ms</dd>", "<dd>90 <small>of 100</small>", "201: 90, 503: 10", `id="request-charts"`,
		result.OldestAgeName, "End-to-end latency</a></dt><dd>3.00 s</dd>", `id="latency-chart"`, "<h2>HTTP requests",
	} {
		_, after, found := strings.Cut(rest, want)
		if rest = after; !found {
			t.Fatalf("the page lacks %q, or has it too early", want)
		}
	}
}

func TestErrorTable(t *testing.T) {
	t.Parallel()
	var page strings.Builder
	must.Do(t, HTML(&page, &Run{Result: &result.Result{Errors: &result.Errors{Handlers: []result.ErrorCount{
		{Text: "<b>refused</b>", Class: "transient", Count: 2462}, {Class: "unknown", Count: 3},
	}}}}))
	for _, want := range []string{
		"<bdi>&lt;b&gt;refused&lt;/b&gt;</bdi></th><td>transient</td><td>2,462</td>", "other errors</bdi></th><td>unknown</td><td>3</td>", "<dd>not measured</dd>",
	} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the report lacks %q", want)
		}
	}
}

func TestPerSecond_skipsAShortLastRow(t *testing.T) {
	t.Parallel()
	if got := fmt.Sprint(perSecond([]float64{1, 3, 3.01}, []float64{30, 60, 1})); got != "[30 30 NaN]" {
		t.Errorf("rates = %s, want none for the last 10 ms", got)
	}
}
