//go:build all

package e2e

import (
	"slices"
	"strings"
	"testing"
)

// With the profile's failures, steady-load would fail for the service that ignores the status.
func TestDrill_dependencyOutage(t *testing.T) {
	t.Parallel()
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
