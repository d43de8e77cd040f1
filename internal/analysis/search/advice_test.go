package search_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/report/searchdoc"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestAdvise_simulatesOneRunAtTheLimit(t *testing.T) {
	t.Parallel()
	const objective = "latency_seconds.sojourn.p99<1s"
	for want, found := range map[string]*result.Advice{
		"Use 6 workers.":                {Change: &result.Change{Text: "Use 6 workers", Set: []string{"workers.count=6"}}},
		"Try more. Not simulated: why.": {NotSimulated: "why"},
		"Try more. Not simulated.":      {}, // a rate that failed needs a change
	} {
		y := system{capacity: 150, handler: 10 * time.Millisecond}
		run := func(ctx context.Context, job search.Job) (*result.Result, *result.Series, error) {
			r, samples, err := y.run(ctx, job)
			r.Bottleneck = &result.Bottleneck{Name: result.BottleneckConcurrency, Advice: "Try more.", Set: []string{"workers.concurrency=9"}}
			return r, samples, err
		}
		s := search.Series{
			Searches: []*search.Search{search.ForRate(consumers(100, 10*time.Second, y.handler), search.Fixed{})},
			SLOs:     []profile.Threshold{must.Get(profile.ParseThreshold(objective))(t)}, Run: run,
		}
		must.Do(t, s.Go(t.Context()))

		var simulated []model.Run
		s.Advise(t.Context(), func(run model.Run) *result.Advice {
			simulated = append(simulated, run)
			return found
		})

		_, limit := s.Searches[0].Answer()
		if len(simulated) != 1 || simulated[0].Profile.Load.Rate != limit || !slices.Equal(simulated[0].Profile.Thresholds, []string{objective}) {
			t.Fatalf("want one run at %v/s with the objective, got %+v", limit, simulated)
		}
		report := s.RateReport(nil)
		screen := strings.Join(strings.Fields(doctest.Screen(t, searchdoc.Answer(&s, nil))), " ")
		if report.Bottleneck.Advice != want || !strings.Contains(screen, want) || (report.Advice == found) != (want != "Try more. Not simulated.") {
			t.Errorf("want %q, got %+v and %+v:\n%s", want, report.Bottleneck, report.Advice, screen)
		}
		if slices.ContainsFunc(s.Results, func(r *result.Result) bool { return r.Advice != nil }) {
			t.Error("a run of the search was changed")
		}
	}
}
