//go:build servers

package e2e

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
)

// short returns the arguments of a seeded run of 750 ms, without faults or thresholds.
func short(more ...string) []string {
	plain := []string{"run", "steady", "-r", "200", "-z", "625ms"}
	return slices.Concat(plain, set("load.warmup=125ms", "thresholds=[]", "seed=11"), fewQueues, busy, more)
}

// fewQueues limits a run to two retry queues. Each queue costs the broker more than 100 messages
// do.
var fewQueues = set("topology.tiers=[50ms, 100ms]", "topology.jitter=false")

// set returns flags that set keys of the profile.
func set(sets ...string) (flags []string) {
	for _, one := range sets {
		flags = append(flags, "--set", one)
	}
	return flags
}

// The messages of a short run.
const (
	shortOffers   = 150
	shortMeasures = 125 // those after the warm-up
)

func TestVerdict_tooFewConfirmsLeaveTheCountsValid(t *testing.T) {
	t.Parallel()
	r := runProfile(t, sharedServers(t).call(short("-r", "20", "--set", "thresholds=[messages.parked==0]")...), result.ExitPass)
	r.finding(t, result.CodeTooFewSamples)
	if line := firstVerdictLine(r); !strings.Contains(line, "percentiles are unknown") || !r.IsUnknownPercentile("latency_seconds.confirm.p99") {
		t.Errorf("the first line is %q, and the confirms are %+v; want unknown percentiles in both", line, r.Latency.Confirm)
	}
}

func TestVerdictsAndExitCodes(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for name, row := range map[string]struct {
		args    []string
		code    int
		verdict result.Verdict
		found   map[string]string // finding code by substring of its message
	}{
		"a fault that left no mark tested nothing": { // the load is long enough to overlap a late fault
			short("-r", "30", "-z", "4s", "--set", `faults=[{kind: workers.fail, from: 0s, for: 500ms, fail: {transient: 1e-9}}]`),
			5, result.Invalid, map[string]string{"workers.fail": "fault-without-mark"},
		},
		"a missed threshold, one without samples, and an expectation that does not hold fail the run": {
			short("--set", "thresholds=[latency_seconds.confirm.p99<1us, latency_seconds.delay_error.p99<1h]", "--set", "expect.parked=3"),
			3, result.Fail, map[string]string{
				"latency_seconds.confirm.p99<1us": "threshold", "latency_seconds.delay_error.p99<1h": "threshold", "parked is 0, expected exactly 3": "expectation",
			},
		},
		"a run cut short by its bound is invalid": {
			short("-r", "100", "-z", "20s", "--max-time", "2s"), 5, result.Invalid, map[string]string{"--max-time 2s": "out-of-time"},
		},
		"an invalid measurement comes before a missed threshold": {
			short("-r", "100", "-z", "20s", "--max-time", "2s", "--set", "thresholds=[messages.offered==1]"), 5, result.Invalid,
			map[string]string{"--max-time 2s": "out-of-time", "messages.offered==1": "threshold"},
		},
		"too few confirms leave a threshold on a percentile undecided": {
			short("-r", "20", "--set", "thresholds=[p99<1h]"), 5, result.Invalid, map[string]string{"too few samples for a percentile": "threshold"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runProfile(t, call{args: row.args, env: s.env()}, row.code)
			if r.Verdict != row.verdict {
				t.Errorf("verdict %q, want %q", r.Verdict, row.verdict)
			}
			for names, code := range row.found {
				if !slices.ContainsFunc(r.Findings, func(f result.Finding) bool {
					return f.Code == code && f.Severity == result.Error && strings.Contains(f.Message(), names) && strings.Contains(r.stdout, f.Message())
				}) {
					t.Errorf("no error %s in the result and the summary names %q: %+v\n%s", code, names, r.Findings, r.stdout)
				}
			}
			if m := r.Messages; m.Applied != m.Offered || m.Lost != 0 {
				t.Errorf("account %+v, want all applied: only the verdict is another", m)
			}
			s.discard(t, r.Run.ID)
		})
	}
}
