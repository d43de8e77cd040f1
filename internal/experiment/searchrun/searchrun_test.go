package searchrun

import (
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

// seriesOf returns the series of a request for a profile, with values of --set.
func seriesOf(t *testing.T, name string, r Request, sets ...string) *search.Series {
	t.Helper()
	r.Files = traffic.Files{}
	r.Source = must.Get(loader.Resolve(name, nil))(t)
	r.Sets = must.Get(loader.ParseSets(sets))(t)
	profiles := loader.Loader{Files: r.Files, Notify: func(string) {}}
	r.Load = func(flags ...profile.Set) (*profile.Profile, error) {
		return profiles.ToRun(r.Source, loader.Overrides{Sets: sets, Flags: flags})
	}
	return must.Get(r.Series())(t)
}

func TestSearch_outageFaultFromProfileOrFlag(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		profile, fault string
		kind           string
		transient      float64
		first          float64 // s
	}{
		"the profile's":                       {"metastable", "", profile.FaultWorkersFail, 1, 8},
		"the database, without one":           {"steady", "", profile.FaultPostgresStop, 0, 5},
		"another one, in the profile's place": {"metastable", profile.FaultBrokerKill, profile.FaultBrokerKill, 0, 5},
		"all handlers fail":                   {"steady", profile.FaultWorkersFail, profile.FaultWorkersFail, 1, 5},
	} {
		all := seriesOf(t, row.profile, Request{Goal: search.ForOutages, Fault: row.fault, Longest: 30 * time.Second, Rates: []float64{20, 40}}).Searches
		if len(all) != 2 {
			t.Fatalf("%s: %d searches", name, len(all))
		}
		fault, second := all[0].Goal.(search.Outage).Fault, all[1].ProfileFor(1)
		if fault.Kind != row.kind || fault.Fail.Transient != row.transient || all[0].First != row.first || second.Load.Rate != 40 || len(second.Faults) != 1 {
			t.Errorf("%s: %+v first for %v s, second load %v with %d faults", name, fault, all[0].First, second.Load.Rate, len(second.Faults))
		}
	}
}

// The delays of the retry queues come from the example's definitions.
func TestSearch_outageWaitsForServiceRetries(t *testing.T) {
	t.Parallel()
	all := seriesOf(t, "../../../examples/inventory/spillway.yaml", Request{Goal: search.ForOutages, Longest: 30 * time.Second}).Searches
	// A message that failed for 10 s waits for 2 s and 10 s, and then for a minute, up to a fifth
	// longer.
	if got, want := all[0].ProfileFor(10).Load.Duration, (5+10+2+72+5)*time.Second; got != want {
		t.Errorf("load for %v, want %v", got, want)
	}
}

func TestSearch_keepsExplicitDuration(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]time.Duration{"workers.count=4": 10 * time.Second, "load.duration=8s": 8 * time.Second} {
		all := seriesOf(t, "tune-prefetch", Request{Goal: search.ForRates}, set).Searches
		if got := all[0].ProfileFor(280).Load.Duration; got != want {
			t.Errorf("--set %s: load.duration = %v, want %v", set, got, want)
		}
	}
}

func TestProbeSettings(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{}
	p.Load.Rate = 500
	if got := probeSettings(&search.Search{Goal: search.Rate{}}, p, 500); got != "500 msg/s" {
		t.Errorf("rate: %q", got)
	}
	if got := probeSettings(&search.Search{Goal: search.Outage{}}, p, 20); got != "20.0 s at 500 msg/s" {
		t.Errorf("outage: %q", got)
	}
}

func TestSearch_keepsThePeakOfAShapeBelowMaxRate(t *testing.T) {
	t.Parallel()
	for shape, want := range map[string]float64{
		"[]": 400, "[{kind: flat, level: 0.5}]": 400, "[{kind: spike, peak: 4}]": 100, "[{kind: ramp, from: 2, to: 1}]": 200,
		"[{kind: flat}, {kind: steps, levels: [1, 8]}]": 50, "[{kind: sine, amplitude: 0.25}]": 320,
	} {
		all := seriesOf(t, "steady", Request{Goal: search.ForRates, MaxRate: 400}, "load.shape="+shape).Searches
		if all[0].Max != want {
			t.Errorf("%s: tests up to %v, want %v", shape, all[0].Max, want)
		}
	}
}
