// Package searchtest builds searches for the tests of package search and of its renderers.
package searchtest

import (
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Rates is a finished rate search.
func Rates() []*search.Search {
	s := search.ForRate(&profile.Profile{Name: "mine", Load: profile.Load{Rate: 1200, Arrivals: profile.ArrivalsConstant, Duration: 10 * time.Second}}, search.Fixed{})
	probe := func(at, goodput, p99 float64, dir, bottleneck string) search.Probe {
		p := search.Probe{
			Value:      at,
			Holds:      goodput == at,
			Run:        "run-" + dir,
			Dir:        dir,
			Goodput:    &goodput,
			P50:        result.Number(p99 / 4),
			P95:        result.Number(p99 / 2),
			P99:        &p99,
			Bottleneck: &result.Bottleneck{Name: bottleneck},
		}
		if !p.Holds {
			p.Failure = search.Failure{Code: search.WaitGrows, Detail: "consumers fall behind: queue wait grows by 0.31 s per second"}
			p.Growth = 0.31
		}
		return p
	}
	s.Probes = []search.Probe{
		probe(1200, 1200, 0.04, "1200/01", "none"), probe(2400, 1750, 4, "2400/01", "concurrency"), probe(1700, 1700, 0.2, "1700/01", "none"),
		probe(1780, 1750, 0.8, "1780/01", "unclear"), probe(1700, 1700, 0.4, "1700/02", "none"),
	}
	s.Probes[1].Bottleneck.Evidence = "All handlers are busy."
	return []*search.Search{s}
}

// Outages are searches at three loads. The second was interrupted before its second run, and the
// last has no runs.
func Outages() []*search.Search {
	all := make([]*search.Search, 3)
	for i, rate := range []float64{500, 1000, 2000} {
		p := &profile.Profile{Load: profile.Load{Rate: rate, Arrivals: profile.ArrivalsConstant}}
		all[i] = search.ForOutage(search.Outage{Profile: p, Fault: profile.Fault{Kind: profile.FaultPostgresStop}}, 30*time.Second)
	}
	all[0].Probes = []search.Probe{{
		Value:           5,
		Holds:           true,
		RecoverySeconds: result.Number(7.25),
		Run:             "a",
	}, {Value: 10, Failure: search.Failure{Code: search.Parked, Messages: 312}, RecoverySeconds: result.Number(9), Run: "b"}}
	all[1].Probes = []search.Probe{{Value: 5, Failure: search.Failure{Code: search.Parked, Messages: 312}, Run: "c"}}
	return all
}
