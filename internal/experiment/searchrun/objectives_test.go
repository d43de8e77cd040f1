package searchrun

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// question is a profile, and the flags of its search.
type question struct {
	profile, goal string
	slos, sets    []string
}

func (q question) series(t *testing.T) *search.Series {
	t.Helper()
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "arrivals.csv"), []byte("time\n0.1\n0.5\n0.6\n"), 0o600))
	must.Do(t, os.WriteFile(filepath.Join(dir, "mine.yaml"), []byte("name: mine\n"+q.profile+"\n"), 0o600))

	r := Request{Goal: q.goal, Longest: 10 * time.Second}
	for _, slo := range q.slos {
		r.SLOs = append(r.SLOs, must.Get(profile.ParseThreshold(slo))(t))
	}
	return seriesOf(t, filepath.Join(dir, "mine.yaml"), r, q.sets...)
}

const (
	plainLoad   = "load: {rate: 50, duration: 10s}\n"
	classedLoad = "load: {rate: 50, duration: 10s, classes: [{name: reset}, {name: bulk}]}\n"
)

func TestSeries_takesTheUpperLimitsOfTheProfile(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		goal, thresholds, slos string
		objectives, ignored    string
	}{
		"latency, age, storm and parking": {search.ForRates, "p99<1s, confirm.p99<=9ms, age<5s, storm<20, parked=0", "", "p99<1s confirm.p99<=9ms age<5s storm<20 parked==0", ""},
		"those of a class":                {search.ForRates, "reset.p99<1s, reset.parked<3", "", "reset.p99<1s reset.parked<3", ""},
		"no lower limit":                  {search.ForRates, "age>2s, parked>0, parked=5", "", "", "age>2s parked>0 parked==5"},
		"no other measure":                {search.ForRates, "throughput<70, latency_seconds.sojourn.count<900", "", "", "throughput<70 latency_seconds.sojourn.count<900"},
		"--slo replaces its measure only": {search.ForRates, "p99<1s, p50<1s, reset.p99<1s", "p99<3s", "p99<3s p50<1s reset.p99<1s", ""},
		"also one with a full path":       {search.ForRates, "latency_seconds.sojourn.p99<1s", "p99<3s", "p99<3s", ""},
		"a lower limit replaces none":     {search.ForRates, "p99<1s", "p99>1ms", "p99>1ms p99<1s", ""},
		"an outage takes only --slo":      {search.ForOutages, "p99<1s", "recovery<9s", "recovery<9s", ""},
	} {
		s := question{profile: classedLoad + "thresholds: [" + row.thresholds + "]", goal: row.goal, slos: strings.Fields(row.slos)}.series(t)

		c := s.Conditions()
		objectives := profile.WithShortNames(strings.Join(c.Objectives, " "))
		ignored := profile.WithShortNames(strings.Join(c.Ignored, " "))
		if objectives != row.objectives || ignored != row.ignored {
			t.Errorf("%s: objectives %q and ignored %q, want %q and %q", name, objectives, ignored, row.objectives, row.ignored)
		}
	}
}

func TestSeries_fitsItsRunsToTheObjectives(t *testing.T) {
	t.Parallel()
	p99 := []string{"p99<1s"}
	age := []string{"age<2m"}
	for name, row := range map[string]struct {
		question

		arrivals string
		drain    time.Duration
	}{
		"no objective":            {question{plainLoad, search.ForRates, nil, nil}, "constant", 10 * time.Second},
		"none on a wait":          {question{plainLoad, search.ForRates, []string{"storm<90"}, nil}, "constant", 10 * time.Second},
		"--slo":                   {question{plainLoad, search.ForRates, p99, nil}, "poisson", 10 * time.Second},
		"a threshold":             {question{plainLoad + "thresholds: [age<20s]", search.ForRates, nil, nil}, "poisson", 21 * time.Second},
		"arrivals in the profile": {question{"load: {rate: 50, duration: 10s, arrivals: constant}", search.ForRates, p99, nil}, "constant", 10 * time.Second},
		"arrivals by --set":       {question{plainLoad, search.ForRates, p99, []string{"load.arrivals=constant"}}, "constant", 10 * time.Second},
		"in a section of --set":   {question{plainLoad, search.ForRates, p99, []string{"load={rate: 50, duration: 10s, arrivals: constant}"}}, "constant", 10 * time.Second},
		"a replay": {
			question{plainLoad, search.ForRates, p99, []string{"load.shape=[{kind: flat}, {kind: replay, file: arrivals.csv}]"}}, "replay", 10 * time.Second,
		},
		"a limit beyond the drain": {question{plainLoad + "drain: {timeout: 5s}", search.ForRates, age, nil}, "poisson", 121 * time.Second},
		"a drain by --set":         {question{plainLoad, search.ForRates, age, []string{"drain.timeout=30s"}}, "poisson", 30 * time.Second},
		"an outage":                {question{plainLoad, search.ForOutages, age, nil}, "poisson", 121 * time.Second},
		"an outage without --slo":  {question{plainLoad + "thresholds: [age<2m]", search.ForOutages, nil, nil}, "constant", time.Minute},
	} {
		s := row.series(t)

		p := s.Searches[0].ProfileFor(s.Searches[0].First)
		if got := s.Conditions().Arrivals; got != row.arrivals || p.Drain.Timeout != row.drain {
			t.Errorf("%s: %s arrivals and a drain of %v, want %s and %v", name, got, p.Drain.Timeout, row.arrivals, row.drain)
		}
	}
}

func TestSeries_passesAllowancesToItsRuns(t *testing.T) {
	t.Parallel()
	s := question{profile: plainLoad + "thresholds: [throughput>1]", goal: search.ForRates, slos: []string{"p99<1s", "parked<=10"}}.series(t)
	if got := s.Searches[0].ProfileFor(50).Thresholds; !slices.Equal(got, []string{"messages.parked<=10"}) {
		t.Errorf("thresholds %q", got)
	}
}
