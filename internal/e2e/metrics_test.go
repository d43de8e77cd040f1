//go:build servers

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// metricsLine matches the line with a run's metrics URL.
var metricsLine = regexp.MustCompile(`(?m)^metrics: (http://\S+)$`)

// metricsPage scrapes the metrics of a run in progress.
func metricsPage(t *testing.T, p *process) string {
	t.Helper()
	address := metricsLine.FindStringSubmatch(p.out.String())
	if address == nil {
		t.Fatalf("no word of the metrics in %s", p.out.String())
	}
	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, address[1], nil))(t)
	response, err := http.DefaultClient.Do(request)
	must.Do(t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil || !strings.Contains(string(page), "spillway_") {
		t.Fatalf("%v: %s", err, page)
	}
	return string(page)
}

// awaitMetric polls the run's metrics until the sum over the series that have the name, and the
// label if it is not "", is at least want.
func (p *process) awaitMetric(name, label string, want float64) {
	p.t.Helper()
	p.await(metricsLine)
	eventually(p.t, fmt.Sprintf("%s{%s} to reach %v", name, label, want), func() bool { return metricSum(p.t, metricsPage(p.t, p), name, label) >= want })
}

// metricSum adds up the series of a page that have the name, and the label if it is not "".
func metricSum(t *testing.T, page, name, label string) (sum float64) {
	t.Helper()
	series := regexp.MustCompile(`(?m)^` + name + `\{.*` + regexp.QuoteMeta(label) + `.*\} (\S+)$`)
	for _, match := range series.FindAllStringSubmatch(page, -1) {
		sum += must.Get(strconv.ParseFloat(match[1], 64))(t)
	}
	return sum
}

// awaitValidSample returns when the run has recorded the 100 confirm latencies without which its
// percentiles are unknown.
func (p *process) awaitValidSample() {
	p.t.Helper()
	p.awaitMetric("spillway_confirm_latency_seconds_count", "", 100)
}
