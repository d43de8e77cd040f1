package cli

import (
	"strings"
	"testing"

	"spillway/internal/result"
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
		"a maximum of nothing":          {[]string{"--max-rate", "0"}, "--max-rate 0: want a number above 0"},
		"a maximum that is no number":   {[]string{"--max-rate", "NaN"}, "want a number above 0"},
		"a maximum below every run":     {[]string{"--max-rate", "5", "--set", "load.duration=10s"}, "a run needs at least 20"},
		"an outage above the maximum":   {[]string{"--for", "outage", "--rates", "50,200", "--max-rate", "100"}, "up to 200 msg/s, above --max-rate 100"},
		"a load without a rate to vary": {[]string{"--set", "load.mode=closed"}, "has no rate to vary"},
	} {
		if code, _, errs := runCommand(t, "", append([]string{"search", "steady"}, row.args...)...); code != result.ExitUsage || !strings.Contains(errs, row.says) {
			t.Errorf("%s: exit %d, want %q in\n%s", name, code, row.says, errs)
		}
	}
}

func TestSearch_rejectsShortDuration(t *testing.T) {
	t.Parallel()
	if code, _, errs := runCommand(t, "", "search", "tune-prefetch", "--set", "load.duration=5s"); code != result.ExitUsage || !strings.Contains(errs, "a search needs 8s or more") {
		t.Errorf("exit %d with %q", code, errs)
	}
}
