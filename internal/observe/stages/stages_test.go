package stages

import (
	"math"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/latency"
	"spillway/internal/result"
)

const ms = time.Millisecond

// observer is what Tracker and latency.Set have in common.
type observer interface {
	event.LoadObserver
	event.WorkObserver
}

func send(o observer, events ...any) {
	for _, e := range events {
		switch e := e.(type) {
		case event.Settled:
			o.Settled(e)
		case event.Delivered:
			o.Delivered(e)
		case event.Handled:
			o.Handled(e)
		case event.Retried:
			o.Retried(e)
		case event.Released:
			o.Released(e)
		case event.Parked:
			o.Parked(e)
		}
	}
}

// confirm is the confirm of a message that was due at 100 ms and sent at 101 ms.
func confirm(at time.Duration) event.Settled {
	return event.Settled{Scheduled: 100 * ms, Sent: 101 * ms, At: at, Outcome: broker.Confirmed, Final: true}
}

// attempt at the same message spends 2 ms in the prefetch buffer, 3 in admission, 20 in the
// handler, 4 in the pool and 5 in the database.
func attempt(n int, delivered time.Duration, r event.Result) event.Handled {
	return event.Handled{
		Attempt: n, Scheduled: 100 * ms, SentAt: 101 * ms, Delivered: delivered, Started: delivered + 5*ms, Finished: delivered + 34*ms,
		Admission: 3 * ms, PoolWait: 4 * ms, Database: 5 * ms, Result: r,
	}
}

// done is the result of the same message in a user's service.
func done(at time.Duration) event.Handled {
	return event.Handled{Attempt: 1, Scheduled: 100 * ms, SentAt: 101 * ms, Finished: at, Result: event.Applied}
}

func TestStagesOfOneMessage(t *testing.T) {
	t.Parallel()
	inPlace, redriven := attempt(2, 110*ms, event.Applied), attempt(1, 900*ms, event.Applied)
	inPlace.Started, inPlace.Finished = 247*ms, 276*ms
	redriven.Redriven = true
	type millis = [numStages]float64 // before publishing, broker, ready, prefetch, admission, pool, handler, database, retry delay, unseen
	for name, c := range map[string]struct {
		service bool
		events  []any
		want    millis
	}{
		"confirm first":           {false, []any{confirm(107 * ms), attempt(1, 110*ms, event.Applied)}, millis{1, 6, 3, 2, 3, 4, 20, 5, 0, 0}},
		"confirm reported late":   {false, []any{attempt(1, 110*ms, event.Applied), confirm(107 * ms)}, millis{1, 6, 3, 2, 3, 4, 20, 5, 0, 0}},
		"delivery before confirm": {false, []any{confirm(120 * ms), attempt(1, 110*ms, event.Refused)}, millis{1, 9, 0, 2, 3, 4, 20, 5, 0, 0}},
		"no confirm":              {false, []any{attempt(1, 110*ms, event.Applied)}, millis{1, 9, 0, 2, 3, 4, 20, 5, 0, 0}},
		"retry": {false, []any{
			confirm(107 * ms), attempt(1, 110*ms, event.Transient), event.Retried{At: 146 * ms, Delay: 500 * ms}, attempt(2, 700*ms, event.Applied),
		}, millis{1, 6, 3 + 54, 4, 6, 8, 40, 10, 502, 0}},
		"retry in place": {false, []any{
			confirm(107 * ms), attempt(1, 110*ms, event.Transient), event.Retried{At: 144 * ms, Delay: 100 * ms}, inPlace,
		}, millis{1, 6, 3, 2, 6, 8, 40, 10, 100, 0}},
		"redelivery": {false, []any{
			confirm(107 * ms), event.Released{Attempt: 1, Delivered: 110 * ms, At: 150 * ms, Admission: 10 * ms}, attempt(1, 300*ms, event.Applied),
		}, millis{1, 6, 3 + 150, 2, 3 + 10, 4, 20, 5, 0, 30}},
		"redrive": {false, []any{
			confirm(107 * ms), attempt(1, 110*ms, event.Permanent), event.Parked{At: 150 * ms}, redriven,
		}, millis{1, 0, 0, 2, 3, 4, 20, 5, 0, 799}},
		"service on the wire": {true, []any{
			confirm(107 * ms), event.Delivered{Attempt: 1, At: 110 * ms}, event.Retried{Tier: "1s", At: 130 * ms, Delay: 500 * ms},
			event.Delivered{Attempt: 2, At: 640 * ms}, done(670 * ms),
		}, millis{1, 6, 3 + 10, 0, 0, 0, 0, 0, 500, 20 + 30}},
		"service with an unknown delay": {true, []any{
			confirm(107 * ms), event.Delivered{Attempt: 1, At: 110 * ms}, event.Retried{Tier: "retry", At: 130 * ms},
			event.Delivered{Attempt: 2, At: 640 * ms}, done(670 * ms),
		}, millis{1, 6, 3, 0, 0, 0, 0, 0, 510, 20 + 30}},
		"service from outside": {true, []any{confirm(107 * ms), done(670 * ms)}, millis{1, 6, 0, 0, 0, 0, 0, 0, 0, 563}},
	} {
		tracker := New(Config{UserService: c.service})
		send(tracker, c.events...)
		for i, stage := range tracker.Totals().Means().List() {
			if got := *stage.Seconds * 1000; math.Abs(got-c.want[i]) > 1e-6 {
				t.Errorf("%s: %s is %v ms, want %v", name, stage.Key, got, c.want[i])
			}
		}
		if n := len(tracker.shards[0].histories); n != 0 {
			t.Errorf("%s: %d histories are left", name, n)
		}
	}
}

func TestUnfinishedMessagesCountApart(t *testing.T) {
	t.Parallel()
	warmup := attempt(1, 110*ms, event.Transient)
	warmup.Warmup = true
	retried := []any{confirm(107 * ms), attempt(1, 110*ms, event.Transient), event.Retried{At: 146 * ms, Delay: 500 * ms}}
	type millis = [numStages]float64
	for name, c := range map[string]struct {
		service bool
		events  []any
		end     time.Duration
		want    *millis
	}{
		"parked":          {false, append(retried, attempt(2, 700*ms, event.Transient), event.Parked{At: 740 * ms}), time.Hour, &millis{1, 6, 57, 4, 6, 8, 40, 10, 502, 0}},
		"within a delay":  {false, retried, 400 * ms, &millis{1, 6, 3, 2, 3, 4, 20, 5, 256, 0}},
		"after its delay": {false, retried, time.Hour, &millis{1, 6, 3, 2, 3, 4, 20, 5, 502, 0}},
		"in a service":    {true, []any{event.Delivered{Attempt: 1, At: 110 * ms}, event.Retried{Tier: "1s", At: 130 * ms, Delay: 500 * ms}}, time.Hour, &millis{RetryDelay: 500, Unseen: 20}},
		"finished":        {false, append(retried, attempt(2, 700*ms, event.Applied)), time.Hour, nil},
		"of the warm-up":  {false, []any{warmup, event.Parked{}}, time.Hour, nil},
	} {
		tracker := New(Config{UserService: c.service})
		send(tracker, c.events...)
		tracker.EndHistories(c.end)
		r := result.Result{Stages: tracker.Totals().Means(), UnfinishedStages: tracker.Totals().UnfinishedMeans()}
		if (r.UnfinishedStages == nil) != (c.want == nil) || (c.want != nil && r.Stages.Messages != 0) {
			t.Fatalf("%s: the stages are %+v and %+v", name, r.Stages, r.UnfinishedStages)
		}
		for i, stage := range r.StagesOfAll().List() {
			if c.want != nil && math.Abs(*stage.Seconds*1000-c.want[i]) > 1e-6 {
				t.Errorf("%s: %s is %v s, want %v ms", name, stage.Key, *stage.Seconds, c.want[i])
			}
		}
	}
}

func TestHiddenStagesAreNullAndUnseen(t *testing.T) {
	t.Parallel()
	tracker := New(Config{})
	if s := tracker.Totals().Means(); s.Total != nil || s.Broker != nil {
		t.Errorf("without messages: %+v, want nulls", s)
	}
	send(tracker, confirm(107*ms), attempt(1, 110*ms, event.Applied))
	s := tracker.Totals().Means(Ready, Handler)
	if s.Ready != nil || s.Handler != nil || math.Abs(*s.Unseen-0.023) > 1e-9 || math.Abs(*s.Total-0.044) > 1e-9 {
		t.Errorf("ready %v, handler %v, unseen %v, total %v; want nil, nil, 0.023, 0.044", s.Ready, s.Handler, *s.Unseen, *s.Total)
	}
}

// randomEvents returns the history of one message, with retries, releases, duplicates and lost
// events. Clocks are off by up to skew.
func randomEvents(rng *rand.Rand, seq int64, service bool, skew time.Duration) (events []any) {
	span := func() time.Duration { return time.Duration(rng.Int64N(int64(50*ms))) * time.Duration(rng.IntN(3)) }
	now := time.Second + span()
	next := func() time.Duration {
		now += span()
		return now + time.Duration(rng.Int64N(int64(2*skew+1))) - skew
	}
	due, sent, warmup := now, next(), rng.IntN(10) == 0
	events = append(events, event.Settled{Seq: seq, Sent: sent, At: sent + span(), Outcome: broker.Outcomes[rng.IntN(8)/5*3], Warmup: warmup})
	results := []event.Result{event.Transient, event.Early, event.Applied, event.Applied, event.Refused, event.Duplicate, event.Permanent}
	for n := range 1 + rng.IntN(5) {
		delivered := next()
		events = append(events, event.Delivered{Seq: seq, Attempt: n + 1, At: delivered})
		if rng.IntN(5) == 0 {
			events = append(events, event.Released{Seq: seq, Attempt: n + 1, Delivered: delivered, At: next(), Admission: span()})
			continue
		}
		e := event.Handled{
			Seq: seq, Attempt: n + 1, Scheduled: due, SentAt: sent * time.Duration(min(1, rng.IntN(20))), Warmup: warmup, Result: results[rng.IntN(len(results))],
		}
		if !service {
			e.Delivered, e.Started, e.Admission, e.PoolWait, e.Database, e.Redriven = delivered, next(), span(), span(), span(), rng.IntN(20) == 0
		}
		e.Finished = next()
		events = append(events, e, event.Retried{Seq: seq, At: next(), Delay: span()})
		if e.Result == event.Permanent {
			events = append(events, event.Parked{Seq: seq, At: next()})
		}
	}
	return events
}

func TestStagesAddUpToTheSojournTime(t *testing.T) {
	t.Parallel()
	for seed := range uint64(24) {
		rng := rand.New(rand.NewPCG(seed, 0))
		service, shuffle, skew := seed%2 == 1, seed%4 >= 2, time.Duration(seed%3)*40*ms
		tracker, latencies := New(Config{UserService: service}), latency.NewSet()
		var before Totals
		sojourn := 0.0
		for range 500 {
			seq := rng.Int64N(4)*numShards*ringSize + rng.Int64N(200) // slots are reused
			events := randomEvents(rng, seq, service, skew)
			if shuffle {
				rng.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
			}
			send(tracker, events...)
			send(latencies, events...)
			for _, e := range events {
				if e, ok := e.(event.Handled); ok && !e.Warmup && (e.Result == event.Applied || e.Result == event.Refused) {
					sojourn += max(0, e.Finished-e.Scheduled).Seconds()
				}
			}
			now := tracker.Totals()
			sum := now.Unconfirmed
			for stage, seconds := range now.Seconds {
				if sum += seconds; seconds < before.Seconds[stage] || now.Unconfirmed < 0 {
					t.Fatalf("seed %d: stage %d is negative for %+v", seed, stage, events)
				}
			}
			if math.Abs(sum-sojourn) > 1e-6 {
				t.Fatalf("seed %d: the stages add up to %v s, want %v, after %+v", seed, sum, sojourn, events)
			}
			before = now
		}
		got := tracker.Totals().Means()
		if want, _ := latencies.Sojourn.Summary(); got.Messages != want.Count || math.Abs(*got.Total/want.Mean-1) > 0.001 {
			t.Errorf("seed %d: %d messages in %v s, want the sojourn's %d in %v s", seed, got.Messages, *got.Total, want.Count, want.Mean)
		}
	}
}

func TestBacklogBeyondTheRingUsesTheMeanConfirmLatency(t *testing.T) {
	t.Parallel()
	tracker, later := New(Config{}), confirm(109*ms)
	later.Seq = numShards * ringSize
	send(tracker, confirm(105*ms), later, attempt(1, 1101*ms, event.Applied))
	if s := tracker.Totals().Means(); math.Abs(*s.Broker-0.006) > 1e-9 || math.Abs(*s.Ready-0.994) > 1e-9 {
		t.Errorf("broker %v s, ready %v s; want 0.006 and 0.994", *s.Broker, *s.Ready)
	}
}

func TestBusyCountsOnlyTheWindow(t *testing.T) {
	t.Parallel()
	for sleep, retrying := range map[bool]time.Duration{false: 2 * ms, true: 102 * ms} {
		tracker := New(Config{RetriesSleep: sleep})
		send(tracker, attempt(1, 10*ms, event.Applied))
		tracker.Begin(104 * ms)
		send(tracker, confirm(107*ms), attempt(1, 110*ms, event.Transient), event.Retried{At: 146 * ms, Delay: 100 * ms})
		tracker.End(327 * ms) // 2 ms into the wait for the pool
		send(tracker, attempt(2, 300*ms, event.Applied), attempt(1, 400*ms, event.Applied), event.Released{Seq: 1, At: 400 * ms, Admission: 83 * ms})
		want := Busy{
			Handlers: 29*ms + retrying + 22*ms, Failed: 29*ms + retrying, PoolWait: 6 * ms, Database: 5 * ms, Admission: 16 * ms, Unconfirmed: 3 * ms,
			Attempts: 3, AttemptSeconds: 0.087, WaitedSeconds: 0.32, // also the attempt after the window
		}
		got := tracker.Busy()
		got.AttemptSeconds = math.Round(1000*got.AttemptSeconds) / 1000
		if got != want {
			t.Errorf("sleep %v: %+v, want %+v", sleep, got, want)
		}
	}
}

// pass reports a message that succeeds at once.
func pass(t *Tracker, seq int64) {
	settled, handled := confirm(107*ms), attempt(1, 110*ms, event.Applied)
	settled.Seq, handled.Seq = seq, seq
	t.Settled(settled)
	t.Delivered(event.Delivered{Seq: seq, Attempt: 1, At: handled.Delivered})
	t.Handled(handled)
}

//nolint:paralleltest // it counts the allocations of the whole process
func TestMessagesAllocateNothing(t *testing.T) {
	tracker := New(Config{})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for seq := range int64(2 * numShards * ringSize) {
		if seq%10 == 0 {
			failure := attempt(1, 105*ms, event.Transient)
			failure.Seq = seq
			tracker.Handled(failure)
		}
		pass(tracker, seq)
	}
	runtime.ReadMemStats(&after)
	if grown := after.TotalAlloc - before.TotalAlloc; grown > 256<<10 { // the first bucket of each shard's map
		t.Errorf("half a million messages allocated %d bytes", grown)
	}
}

func BenchmarkMessage(b *testing.B) {
	tracker := New(Config{})
	tracker.Begin(0)
	var seq atomic.Int64
	b.ReportAllocs()
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			pass(tracker, seq.Add(1))
		}
	})
}

func TestTracker_lateReturnIsRetryDelay(t *testing.T) {
	t.Parallel()
	tracker := New(Config{LeftTier: func(due, delivered time.Duration) time.Duration { return max(due, delivered-10*ms) }})
	send(tracker, confirm(110*ms), attempt(1, 110*ms, event.Transient), event.Retried{Attempt: 1, At: 144 * ms, Delay: 100 * ms}, attempt(2, 944*ms, event.Applied))
	if got := tracker.Totals().Seconds; got[RetryDelay] != 0.79 || got[Ready] != 0.01 {
		t.Errorf("%v s in the tier and %v s ready, want 0.79 and 0.01", got[RetryDelay], got[Ready])
	}
}
