package cli

import (
	"io"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
	"spillway/profiles"
)

func TestSearch_rejectsInvalidFlagsBeforeAnyRun(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		args []string
		says string
	}{
		"an unknown question":           {[]string{"--for", "rates"}, `--for "rates": want rate or outage`},
		"loads for a rate":              {[]string{"--rates", "100,200"}, "--rates requires --for outage"},
		"a fault for a rate":            {[]string{"--fault", "postgres.stop"}, "--fault requires --for outage"},
		"a load of nothing":             {[]string{"--for", "outage", "--rates", "100,0"}, "--rates 0: load.rate"},
		"an outage of nothing":          {[]string{"--for", "outage", "--longest", "10ms"}, "want 1s or more"},
		"an unknown fault":              {[]string{"--for", "outage", "--fault", "postgres.stopp"}, `did you mean "postgres.stop"?`},
		"a fault without what it hits":  {[]string{"--for", "outage", "--set", "inbox.strategy=none"}, "the run has none"},
		"a metric that no result has":   {[]string{"--slo", "oldest_age_seconds.works.p99<1s"}, `did you mean "oldest_age_seconds.work.p99"?`},
		"a load without a rate to vary": {[]string{"--set", "load.mode=closed"}, "has no rate to vary"},
	} {
		if code, _, errs := runCommand(t, "", append([]string{"search", "steady"}, row.args...)...); code != result.ExitUsage || !strings.Contains(errs, row.says) {
			t.Errorf("%s: exit %d, want %q in\n%s", name, code, row.says, errs)
		}
	}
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
		source := must.Get(profiles.Resolve(row.profile))(t)
		f := searchFlags{goal: forOutage, fault: row.fault, longest: 30 * time.Second, rates: []float64{20, 40}}
		all, err := (&app{files: traffic.Files{}}).searches(&f, source)
		if err != nil || len(all) != 2 {
			t.Fatalf("%s: %d searches, %v", name, len(all), err)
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
	source := must.Get(profiles.Resolve(exampleService))(t)
	f := searchFlags{goal: forOutage, longest: 30 * time.Second}
	all := must.Get((&app{files: traffic.Files{}, stderr: io.Discard}).searches(&f, source))(t)
	// A message that failed for 10 s waits for 2 s and 10 s, and then for a minute, up to a fifth
	// longer.
	if got, want := all[0].ProfileFor(10).Load.Duration, (5+10+2+72+5)*time.Second; got != want {
		t.Errorf("load for %v, want %v", got, want)
	}
}
