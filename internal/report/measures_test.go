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
		"acceptance_uncorrected": {All: latency.NewRecorder("confirm")},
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
