package terminal_test

import (
	"encoding/json"
	"strings"
	"testing"

	"spillway/internal/analysis/search"
	"spillway/internal/analysis/search/searchtest"
	"spillway/internal/analysis/series"
	"spillway/internal/report/terminal"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func TestAnswerGoldens(t *testing.T) {
	t.Parallel()
	own := searchtest.Rates()
	own[0].Probes = own[0].Probes[:3]
	own[0].Probes[1] = search.Probe{Value: 2400, OwnLimit: true, Because: "spillway's own limit: the generator lagged"}
	for name, searches := range map[string][]*search.Search{"rates": searchtest.Rates(), "own-limit": own, "outages": searchtest.Outages(), "nothing": searchtest.Outages()[2:]} {
		s := search.Series{Searches: searches, Dir: "results/search"}
		golden.Equal(t, "search/"+name+".txt", golden.Rendered(t, terminal.Search, s.Report(nil)))
		golden.Equal(t, "search/"+name+".screen.txt", terminal.SearchScreen(&s, 0).Text(0))
		data := must.Get(json.MarshalIndent(s.Report([]series.Next{{Why: "why", Command: "spillway plan"}}), "", "  "))(t)
		golden.Equal(t, "search/"+name+".json", string(data)+"\n")
	}
}

// TestAnswerWithoutASustainedRate covers an objective that no rate meets, and a machine that cannot
// offer any rate.
func TestAnswerWithoutASustainedRate(t *testing.T) {
	t.Parallel()
	for want, probe := range map[string]search.Probe{
		"At 20 msg/s: latency_seconds.sojourn.p99<1ms does not hold.\n":                    {Value: 20, Because: "latency_seconds.sojourn.p99<1ms does not hold"},
		"Maximum sustained rate: unknown (spillway cannot offer 20 msg/s on this machine;": {Value: 20, Because: "the generator lagged", OwnLimit: true},
	} {
		s := search.Series{Searches: searchtest.Rates()}
		s.Searches[0].Probes = []search.Probe{probe}
		if got := golden.Rendered(t, terminal.Search, s.Report(nil)); !strings.Contains(got, want) {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
}

func TestDocsShowRecordedSearch(t *testing.T) {
	t.Parallel()
	golden.Shown(t, "../../../docs/reference/search.md", "search/rates.screen.txt")
}
