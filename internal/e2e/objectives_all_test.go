//go:build all

package e2e

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
)

// A few messages wait a minute for their retry, so they are unfinished when a run ends.
func TestSearch_countsMessagesInARetryTier(t *testing.T) {
	t.Parallel()
	settings := set("seed=1", "load.rate=25", "load.duration=8s", "workers.fail.transient=0.019", "topology.tiers=[1m]", "drain.timeout=2s")
	for threshold, want := range map[string]struct {
		code int
		text string
	}{
		"p999<1s":  {result.ExitMissed, "for messages arriving at random, with p999<1s"},
		"p999<50s": {result.ExitInvalid, "messages were still unfinished; raise drain.timeout"},
	} {
		c := sharedServers(t).call(slices.Concat([]string{"search", "steady", "-o", t.TempDir()}, settings, set("thresholds=["+threshold+"]"), busy)...)
		c.env = append(c.env, "TMPDIR="+t.TempDir()) // with a lock of its own
		if end := spillway(t, c); end.code != want.code || !strings.Contains(end.output(), want.text) {
			t.Errorf("%s: exit %d, want %d and %q:\n%s", threshold, end.code, want.code, want.text, end.output())
		}
	}
}
