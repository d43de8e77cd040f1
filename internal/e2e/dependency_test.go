package e2e

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
)

// Each attempt has a new idempotency key, so a refused call that counted would be a duplicate.
func TestDependency_refusedCallsHaveNoEffect(t *testing.T) {
	t.Parallel()
	long(t)
	r := runProfile(t, declaringService(t, idAndTime, arrayBody, "service.env.API={{dependency}}", "service.env.UNTIL_OK=yes",
		"service.dependency={down: 0.2, busy: 0.2, time: 1ms, slots: 1}", "faults=[{kind: dependency.down, from: 0s, for: 2s}]"), 0)
	want := []result.Effects{{Source: "http", Total: 100, Fewest: 1, Most: 1}}
	if f := r.Faults[0]; r.Messages.Applied != 100 || !slices.Equal(r.Service.Effects, want) || f.Evidence["calls_refused"] == 0 || f.Storm.Outcome == "" {
		t.Errorf("account %+v, effects %+v, fault %+v; want one effect each", r.Messages, r.Service.Effects, f)
	}
}

// With the profile's failures, steady-load would fail for the service that ignores the status.
func TestDrill_dependencyOutage(t *testing.T) {
	t.Parallel()
	long(t)
	for untilOK, row := range map[string]struct {
		code int
		says string
	}{"no": {4, "had 0, and 1 without a fault"}, "yes": {3, "retried without a backoff"}} {
		c := declaringService(t, idAndTime, arrayBody, "service.env.API={{dependency}}", "service.env.UNTIL_OK="+untilOK, "service.dependency.down=0.5")
		c.args = slices.Concat([]string{"drill"}, c.args[1:], []string{"--only", "dependency-outage", "-o", t.TempDir()})
		if end := spillway(t, c); end.code != row.code || !strings.Contains(end.stdout, "FAIL  dependency outage") || !strings.Contains(end.stdout, row.says) {
			t.Errorf("UNTIL_OK=%s: exit %d, want %d and %q\n%s", untilOK, end.code, row.code, row.says, end.output())
		}
	}
}
