//go:build all

package e2e

import (
	"testing"

	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/result/resulttest"
)

// TestMistakes_areNamedAndMended runs the built-in profile of each mistake, and then again with the settings
// of its line Next.
func TestMistakes_areNamedAndMended(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for name, row := range map[string]struct {
		code   string
		slower []string // so that a machine that stalls for seconds is not mistaken for the mistake
	}{
		"dual-write":       {code: result.CodeEventOnlyInMemory},
		"requeue-loop":     {code: result.CodeRequeueLoop, slower: set("load.rate=20", "faults.0.for=6s")},
		"sleep-in-handler": {code: result.CodeHeadOfLineBlocking, slower: set("load.rate=20", "load.duration=15s", "topology.tiers=[5s]", "seed=11")},
		"message-ttl":      {code: result.CodeHeadOfLineBlocking, slower: set("load.rate=30", "load.duration=15s", "topology.tiers=[200ms, 6s]", "thresholds.0=latency_seconds.delay_error.p90<3s", "seed=11")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args := append([]string{"run", name}, row.slower...)
			r := runProfile(t, s.call(args...), result.ExitMissed)
			s.discard(t, r.Run.ID)
			found := resulttest.Diagnoses(r.Result)
			if len(found) != 1 || found[0].Code != row.code || describe.Problems(r.Result)[0].What != found[0].What {
				t.Fatalf("diagnoses %+v, want %s as the first problem\n%s", found, row.code, r.output())
			}
			if want := result.CountText(r.Messages.Shed) + " orders have no event"; name == "dual-write" && found[0].What != want {
				t.Errorf("%q, want %q", found[0].What, want)
			}
			wantMended(t, runProfile(t, s.call(append(args, set(r.Bottleneck.Set...)...)...), result.ExitPass))
		})
	}
	t.Run("delayed-retry", func(t *testing.T) {
		t.Parallel()
		r := runProfile(t, s.call("run", "delayed-retry"), result.ExitPass)
		wantMended(t, r)
		if r.Messages.RetriesScheduled == 0 {
			t.Error("nothing was retried")
		}
	})
	t.Run("requeue without a lasting failure", func(t *testing.T) {
		t.Parallel()
		wantMended(t, runWithRetries(t, s, "topology.strategy=requeue"))
	})
}

func wantMended(t *testing.T, r run) {
	t.Helper()
	if m := r.Messages; m.Applied != m.Offered || len(resulttest.Diagnoses(r.Result)) > 0 {
		t.Errorf("%d of %d applied, with the diagnoses %+v", m.Applied, m.Offered, resulttest.Diagnoses(r.Result))
	}
}
