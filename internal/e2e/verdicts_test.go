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
			short("-r", "20", "--set", "thresholds=[messages.offered==1]"), 5, result.Invalid,
			map[string]string{"confirm latencies were recorded": "too-few-samples", "messages.offered==1": "threshold"},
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

// withoutDatabase returns the environment with only the broker's addresses.
func (s shared) withoutDatabase() []string {
	return slices.DeleteFunc(s.env(), func(pair string) bool { return strings.HasPrefix(pair, "SPILLWAY_POSTGRES=") })
}

// No database is given: if the run needed one, it would start one and report it.
func TestRun_invalidWithoutDatabase(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	r := runProfile(t, call{args: short("--set", "inbox.strategy=none"), env: s.withoutDatabase()}, 5)
	if r.Verdict != result.Invalid {
		t.Errorf("verdict %q, want invalid", r.Verdict)
	}
	if message := r.finding(t, "account"); message != "not audited: this run has no database" {
		t.Errorf("finding %q", message)
	}
	m := r.Messages
	if m.Offered != shortOffers || m.Confirmed != shortOffers || m.Delivered != shortOffers || m.NotAudited != shortOffers || m.Applied != 0 || m.Lost != 0 {
		t.Errorf("account %+v, want all confirmed, delivered, and not audited", m)
	}
	if r.Environment.Postgres.Version != "" || r.Inbox.CommitsPerSecond != nil || r.Signals.PoolWaitSeconds != nil {
		t.Errorf("PostgreSQL %q, %v commits/s, pool wait %v: want none of a database that is not there",
			r.Environment.Postgres.Version, r.Inbox.CommitsPerSecond, r.Signals.PoolWaitSeconds)
	}
}

// The run has real servers and a database; only the schedule is missing. Confirms take 500 ms, so
// that the two confirm windows, which fill immediately, are not refilled thousands of times.
func TestRun_flagsClosedLoopLoad(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	r := runProfile(t, call{args: short("-z", "3s", "-c", "60", "--set", "load.warmup=0s", "--set", "load.mode=closed", "--set", "load.publishers=2",
		"--set", "faults=[{kind: network.delay, target: broker, delay: 500ms, from: 0s, for: 3s}]"), env: s.env()}, 0)
	if r.Run.LoadMode != "closed" || !strings.Contains(r.finding(t, "closed-load"), "no schedule") {
		t.Errorf("load mode %q, findings %v", r.Run.LoadMode, r.Findings)
	}
	m := r.Messages
	if m.Offered < 120 || m.Confirmed != m.Offered || m.Applied != m.Offered || m.Shed != 0 || m.DuplicateEffects != 0 {
		t.Errorf("account %+v, want all that was offered applied", m)
	}
	if r.Signals.CatchUp.Policy != "none" || r.Signals.CatchUp.Late != 0 {
		t.Errorf("catch-up %+v, want none", r.Signals.CatchUp)
	}
}

func TestRun_notAuditedWithoutObservers(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	r := runProfile(t, call{args: short("--observers", "off", "--set", "inbox.strategy=none"), env: s.env()}, 5)
	if message := r.finding(t, "account"); message != "not audited: all messages, because the run had no observers" {
		t.Errorf("finding %q", message)
	}
	m := r.Messages
	if m.Offered != shortOffers || m.Confirmed != shortOffers || m.NotAudited != shortOffers || m.Publishes != shortOffers {
		t.Errorf("account %+v, want all confirmed and not audited", m)
	}
	if r.Latency.Confirm != nil || len(r.Publish.SentEachSecond) != 0 {
		t.Errorf("confirm latency %v, sent each second %v: want none without observers", r.Latency.Confirm, r.Publish.SentEachSecond)
	}
}
