package bottleneck_test

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
	"spillway/internal/validate/bottleneck"
)

// diagnoseSaved diagnoses a real run in testdata. Each file has the run's profile, and the keys that the rules read.
func diagnoseSaved(t *testing.T, name string, changes ...change) *result.Result {
	t.Helper()
	r := must.Get(upgrade.ReadResult(filepath.Join("testdata", name+".json")))(t)
	if r.Batches != nil {
		withBatches(r, *r.Batches.MeanSize) // no file has the sizes by class
	}
	for _, change := range changes {
		change(r)
	}

	p := must.Get(profile.Parse(profile.Source{Data: r.Profile}, nil))(t)
	r.Bottleneck = bottleneck.Find(r, p)
	bottleneck.FindForClasses(r, p)
	return r
}

func TestFind_savedRuns(t *testing.T) {
	t.Parallel()
	const bothTenants = "workers.prefetch=4 workers.ack_batch=4 load.classes.1.priority=5 load.classes.2.priority=5"
	for _, tt := range []struct {
		run, class       string // without a class, the bottleneck is that of the run
		name, set        string
		evidence, advice string // a part of each; without a set, "" means no advice at all
	}{
		{run: "campaign-passes", name: "rate-limit", evidence: "The limit is 23 attempts/s"},
		{run: "campaign-shared-limit", name: "rate-limit", evidence: "The limit is 30 attempts/s"},
		{run: "campaign-too-slow", name: "rate-limit", set: "topology.queues.1.workers.rate_limit=21"},
		{run: "campaign-at-quota", name: "rate-limit", advice: "It takes a higher quota"},
		{run: "over-quota", name: "quota", advice: "No setting helps"},

		{run: "dead-receiver", name: "concurrency", set: "workers.concurrency=6 workers.prefetch=6", evidence: "Attempts that fail or time out take 78 %"},
		{run: "dead-receiver", class: "healthy", name: "other-classes", set: "workers.concurrency=6 workers.prefetch=6", evidence: "behind dead, which took 78 %"},
		{run: "dead-receiver", class: "dead", name: "none"},
		{run: "long-and-short", class: "ingest", name: "other-classes", set: "topology.queues=[{name: slow, classes: [render]}, {name: fast}]"},
		{run: "long-and-short-sqs", class: "ingest", name: "other-classes", set: "workers.concurrency=2 workers.prefetch=2", advice: "a profile of its own"},
		{run: "tenants", class: "quiet-a", name: "other-classes", set: bothTenants, evidence: "behind noisy, which"},
		{run: "tenants", class: "quiet-b", name: "other-classes", set: bothTenants, evidence: "behind noisy, which"},

		{run: "tenants", name: "concurrency", set: "workers.concurrency=9", evidence: "the time in which messages waited"},
		{run: "hoard", name: "prefetch", set: "workers.prefetch=1 workers.ack_batch=1", evidence: "1 of 4 workers"},
		{run: "peak", name: "concurrency", set: "workers.concurrency=8", evidence: "busy 100 %"},
		{run: "peak-slots", name: "concurrency", set: "workers.service.slots=16", evidence: "serves 8 calls"},

		{run: "locked-row", name: "row-lock", set: "workers.service.in_transaction=false"},
		{
			run: "sqs-batches", name: "concurrency", set: "workers.concurrency=4 workers.prefetch=40",
			evidence: "With 1 handler per worker, 1 in total, and 213 ms per call of 9.92 messages", advice: "A larger workers.batch.size",
		},
	} {
		r := diagnoseSaved(t, tt.run)
		b := r.Bottleneck
		if tt.class != "" {
			b = r.Classes[tt.class].Bottleneck
		}

		saysIt := strings.Contains(b.Evidence, tt.evidence) && strings.Contains(b.Advice, tt.advice)
		wantsAdvice := tt.set != "" || tt.advice != ""
		if b.Name != tt.name || strings.Join(b.Set, " ") != tt.set || !saysIt || (b.Advice != "") != wantsAdvice {
			t.Errorf("%s %s:\n got %v\nwant %+v", tt.run, tt.class, b, tt)
		}
	}
}

func TestFind_aChosenLimitGetsAdviceIfTheRunFallsShort(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]change{
		"it fell behind":        finding(result.CodeFellBehind),
		"it parked a valid one": func(r *result.Result) { r.Messages.ParkedValid = new(int64(1)) },
		"it missed a threshold": func(r *result.Result) { r.Classes["single"].Latency.Sojourn.P99 = 1 },
	} {
		if b := diagnoseSaved(t, "campaign-shared-limit", change).Bottleneck; len(b.Set) > 0 || !strings.Contains(b.Advice, "a higher quota") {
			t.Errorf("%s: %v", name, b)
		}
	}
}

func TestFind_advisesNoValueThatIsSet(t *testing.T) {
	t.Parallel()
	p := must.Get(profile.Parse(profile.Source{Data: []byte(
		"name: a\nload: {rate: 100, duration: 10s}\nworkers: {concurrency: 2, rate_limit: 120, service: {mean: 80ms, quota: 120}}")}, nil))(t)
	if b := bottleneck.Find(busyRun(50, 0.08), p); strings.Join(b.Set, " ") != "workers.concurrency=5" {
		t.Errorf("%v", b)
	}
}

func TestFind_blamesNoResourceForAStall(t *testing.T) {
	t.Parallel()
	p := must.Get(profile.Parse(profile.Source{Data: []byte("name: a\nload: {rate: 100, duration: 10s}\nworkers: {service: {mean: 80ms}}")}, nil))(t)
	for othersShare, want := range map[float64]string{0: result.BottleneckConcurrency, 0.9: result.BottleneckUnclear} {
		r := busyRun(100, 0.08)
		r.Stages.Ready = new(0.5)
		r.Utilization.Handlers = new(0.5)
		r.Utilization.WhileWaiting = &result.WhileWaiting{Handlers: 1, AttemptsPerSecond: 200}
		r.Process.OthersShareOfMachine = &othersShare
		if b := bottleneck.Find(r, p); b.Name != want {
			t.Errorf("with other programs at %v: %v, want %s", othersShare, b, want)
		}
	}
}

func TestParkedProblem_advisesNoAttemptsThatCannotHelp(t *testing.T) {
	t.Parallel()
	for run, want := range map[string]string{"dead-receiver": "most failures were timeouts", "poison-batch": "no retry helps a poison message"} {
		if fix := describe.ParkedProblem(diagnoseSaved(t, run)).Fix; !strings.HasPrefix(fix, want) {
			t.Errorf("%s: %s", run, fix)
		}
	}
}
