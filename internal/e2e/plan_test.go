//go:build full

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/testutil/must"
)

func TestPlan_verify(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	from := runProfile(t, s.call(fourHandlers("load.rate=50", "load.warmup=0s", "load.duration=3s", "topology.tiers=[1s]", "topology.jitter=false")...), 0).dir
	// The model ignores the call to another service, so that only the run shows how long it takes.
	slowCall := set("effect.kind=http", "effect.service.time=2s", "workers.count=2", "workers.concurrency=50")
	for name, row := range map[string]struct {
		args []string
		code int
		says string
	}{
		"a backlog drains": {[]string{"--backlog", "180000"}, 0, "Verified by a run: a backlog of "},
		"the run misses":   {append([]string{"--rate", "40", "--slo", "latency_seconds.sojourn.p50<2s"}, slowCall...), 3, "p50<2s is missed: measured "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := t.TempDir()
			c := s.call(slices.Concat([]string{"plan", "--from", from, "--verify", "--verify-for", "3s", "--verbose", "-o", out}, row.args)...)
			c.env = append(c.env, "TMPDIR="+t.TempDir()) // for a machine lock of its own
			if end := spillway(t, c); end.code != row.code || !strings.Contains(end.stdout, row.says) {
				t.Fatalf("exit %d, want %d and %q in\n%s", end.code, row.code, row.says, end.output())
			}
			var answer plan.Plan
			must.Do(t, json.Unmarshal(must.Get(os.ReadFile(filepath.Join(out, "answer.json")))(t), &answer))
			if v := answer.Verification; v == nil || v.Rows[0].Predicted == nil || v.Rows[0].Measured == nil || answer.Met != (row.code == 0) {
				t.Errorf("answer.json has met %v and the verification %+v", answer.Met, v)
			}
		})
	}
}
