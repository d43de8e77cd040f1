package metrics_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"spillway/internal/observe/metrics"
	"spillway/internal/testutil/must"
)

// A profile may have 100 labels of 4 kB. Repeated on a few hundred series, they would produce a 100
// MB page.
func TestLabels_longOnlyOnRunInfo(t *testing.T) {
	t.Parallel()
	o, reg := options(noCounts), prometheus.NewRegistry()
	o.Labels = map[string]string{"team": "blue"}
	for i := range 99 {
		o.Labels[fmt.Sprintf("note%d", i)] = strings.Repeat("x", 4096)
	}
	must.Get(metrics.New(reg, o))(t)
	text := scrape(t, serve(t, reg, ""))
	if len(text) > 1<<20 {
		t.Errorf("the page has %d bytes, want less than a megabyte", len(text))
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families := must.Get(parser.TextToMetricFamilies(strings.NewReader(text)))(t)
	for name, want := range map[string]int{"spillway_run_info": 100, "spillway_arrivals_total": 1} {
		own := 0
		for _, l := range families[name].GetMetric()[0].GetLabel() {
			if strings.HasPrefix(l.GetName(), "label_") {
				own++
			}
		}
		if own != want {
			t.Errorf("%s has %d labels of the run, want %d", name, own, want)
		}
	}
}

// TestLabels_sanitised parses the page as Prometheus would, to catch an unescaped quote or newline.
func TestLabels_sanitised(t *testing.T) {
	t.Parallel()
	o, reg := options(noCounts), prometheus.NewRegistry()
	o.Profile = "a\"b\\c\nd"
	o.Labels = map[string]string{
		"note":     `"} 1` + "\n" + `spillway_lost_total{x="<script>alert(1)</script>`,
		"git.sha":  "abc",
		"git-sha":  "def",
		"run_id":   "not ours",
		"not text": "\xff",
	}
	must.Get(metrics.New(reg, o))(t)
	text := scrape(t, serve(t, reg, ""))
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text))
	if err != nil {
		t.Fatalf("no valid exposition: %v\n%s", err, text)
	}
	want := map[string]string{
		"run_id": "run-1", "profile": o.Profile, "broker": "jetstream", "label_note": o.Labels["note"], "label_git_sha": "def", "label_git_sha_2": "abc",
		"label_run_id": "not ours", "label_not_text": "\uFFFD",
	}
	got := map[string]string{}
	for _, l := range families["spillway_arrivals_total"].GetMetric()[0].GetLabel() {
		got[l.GetName()] = l.GetValue()
	}
	if !maps.Equal(got, want) {
		t.Errorf("labels are %q, want %q", got, want)
	}
	if names := slices.Sorted(maps.Keys(families)); slices.Contains(names, "spillway_lost_total") {
		t.Errorf("a label's value became a metric: %v", names)
	}
}
