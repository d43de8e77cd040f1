//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/testutil/must"
)

// fullDatabase returns the arguments that run the full-database profile at a rate far above its
// capacity. The database delay applies to the entire run, however long it takes.
func fullDatabase(rate, delay string, sets ...string) []string {
	return slices.Concat([]string{"run", "full-database", "-r", rate},
		set("thresholds=[]", "faults=[]", "network.database_delay="+delay), fewQueues, set(sets...))
}

func TestBoundedQueue_appliesBackpressure(t *testing.T) {
	t.Parallel()
	args := fullDatabase("120", "20ms", "topology.max_length=20", "load.confirm_window=10", "load.shed_after=500ms")
	r := runUntil(t, sharedServers(t).call(args...), func(p *process) {
		p.awaitValidSample()
		p.awaitMetric("spillway_publish_outcomes_total", `outcome="nacked"`, 11)
		p.awaitMetric("spillway_shed_total", "", 1)
	})
	m := r.Messages
	// At most 10 publishes are in flight, so more nacks mean that the queue stayed full and
	// publishes were retried.
	if r.Signals.Nacks <= 10 || m.Republished != r.Signals.Nacks || m.Shed == 0 || m.Applied != m.Confirmed || m.Confirmed != m.Offered-m.Shed {
		t.Errorf("%d publishes refused; account %+v", r.Signals.Nacks, m)
	}
	if held := result.OrZero(r.Signals.HeldBack); held == 0 || held >= m.Offered {
		t.Errorf("%d of %d messages were held back, want all but the first", held, m.Offered)
	}
	answer := strings.Join(strings.Fields(r.stdout), " ")
	page := string(must.Get(os.ReadFile(filepath.Join(r.dir, result.FileReport)))(t))
	for _, want := range []string{"Backpressure", "publishes nacked by a full queue (topology.max_length 20)", "held back", "shed", rundoc.BackpressureText(r.Result)} {
		if !strings.Contains(answer, want) || !strings.Contains(page, want) {
			t.Errorf("the answer or the page lacks %q:\n%s", want, r.stdout)
		}
	}
}

// The backlog of 100 messages needs 20 s under load, and 2 s without.
func TestRecovery_afterTheLoadIsUndecided(t *testing.T) {
	t.Parallel()
	args := short("-r", "50", "-z", "2500ms")
	args = append(args, set("load.warmup=0s", "workers.rate_limit=55", "retry.attempts=1000",
		"faults=[{kind: workers.fail, from: 0s, for: 2s, fail: {transient: 1}}]",
		"thresholds=[retry_storm.recovery_seconds>0, retry_storm.recovery_seconds<10m]")...)
	c := sharedServers(t).call(args...)
	c.brief = true
	r := runProfile(t, c, result.ExitInvalid)
	if s := r.RetryStorm; s.RecoverySeconds != nil || !s.LoadEndedFirst() || !r.Thresholds[0].OK || !r.Thresholds[1].Undecided {
		t.Errorf("storm %+v, thresholds %+v", s, r.Thresholds)
	}
	if want := "--set load.duration=" + describe.DurationToRecover(r.Result); !strings.Contains(r.stdout, want) || r.Messages.Applied != 125 {
		t.Errorf("want %q, and 125 messages applied:\n%s", want, r.stdout)
	}
}

func TestWorkers_autoscaleAndAdaptConcurrency(t *testing.T) {
	t.Parallel()
	args := fullDatabase("110", "50ms", "load.duration=1s", "load.shed_after=1m", "workers.scale={most: 4, depth: 3}", "workers.adaptive={enabled: true, target: 300ms}")
	r := runProfile(t, sharedServers(t).call(args...), 0)
	if peak := r.Signals.WorkersMax; peak == nil {
		t.Error("the peak number of workers is missing")
	} else if *peak != 4 {
		t.Errorf("workers went up to %d, want 4", *peak)
	}
	// 4 workers have 32 handlers, the last of which would wait almost 2 s for the row lock. 4 in
	// all meet the 300 ms target, so no worker's limit reaches its 8 handlers.
	if l := r.Signals.ConcurrencyLimit; l == nil || l.Min != 1 || l.Max < 2 || l.Max >= 8 {
		t.Errorf("the limit was %+v, want it to grow from 1 to some 2 or 3", l)
	}
	if m := r.Messages; m.Applied != m.Offered {
		t.Errorf("account %+v", m)
	}
}

// Both profiles assert their expected outcome in their thresholds.
func TestMetastableFailure_endsWithRetryBudget(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for _, name := range []string{"metastable", "metastable-cured"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			skipSlot(t) // 30 messages a second
			runProfile(t, call{args: []string{"run", name}, env: s.env()}, 0)
		})
	}
}

// The test suspends the run for one second of its load.
func TestStarvedGenerator_invalidatesRun(t *testing.T) {
	t.Parallel()
	s, dir := sharedServers(t), filepath.Join(t.TempDir(), "out")
	p := start(t, call{env: s.env(), args: short("-r", "100", "-z", endless, "--set", "load.warmup=0s", "--set", "expect.busy_machine=false", "-o", dir)})
	const second = "s load "
	p.awaitOutput(second)
	must.Do(t, syscall.Kill(p.commandPID(), syscall.SIGSTOP))
	time.Sleep(time.Second)
	before := strings.Count(p.out.String(), second)
	must.Do(t, syscall.Kill(p.commandPID(), syscall.SIGCONT))
	eventually(t, "the load to go on", func() bool { return strings.Count(p.out.String(), second) > before+1 })
	p.signal(syscall.SIGINT)
	r := readRun(t, p.wait(), dir, result.ExitInterrupted)
	if why := r.finding(t, "generator-lagged"); !describe.NoiseIsProblem(r.Result) || !strings.Contains(why, "it had too little CPU") {
		t.Errorf("want an error, got the finding %q", why)
	}
	if m := r.Messages; m.Applied != m.Offered || m.Lost != 0 {
		t.Errorf("account %+v, want all applied", m)
	}
	s.discard(t, r.Run.ID)
}
