package run

import (
	"cmp"
	"context"
	"time"

	"spillway/internal/analysis/stats"
	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
)

const (
	topUpPoll = 100 * time.Millisecond
	// maxUnfinished bounds a backlog that never shows in the queue, as with an unlimited prefetch. Each finished
	// message allows unfinishedPerFinished more, since a service may ignore some messages.
	maxUnfinished         = 20_000
	unfinishedPerFinished = 2
)

// topUp is the part for Options.Saturate. It keeps messages waiting for consumers that are running, and ends the
// load once their rate is level.
//
// The backlog is bounded. With several partitions or queues, all of it therefore ends up in the slowest, and the load
// slows to the rate at which that one keeps up. This is intended, since no higher rate could be sustained.
type topUp struct {
	lifecycle.None

	run      *run
	watching lifecycle.Background

	// The publishing goroutine owns these.
	target    int64 // messages that should wait
	maxTarget int64
	allowed   int64 // the first sequence number that needs another poll
	keptUp    bool  // the last poll found at least half of the target waiting
}

// awaitRoom implements traffic.Config.AwaitRoom.
func (t *topUp) awaitRoom(ctx context.Context, seq int64) bool {
	if seq == 0 {
		t.maxTarget = t.mostWaiting(ctx)
		t.target = min(t.run.Profile.Load.Backlog, t.maxTarget)
		t.allowed = t.target
	}

	for seq >= t.allowed {
		if !broker.Wait(ctx, topUpPoll) {
			return false
		}
		t.allowed = seq + t.missing(ctx, seq)
	}
	return true
}

// mostWaiting returns the largest backlog to aim for. It leaves half of a queue's maximum length for retries, and for
// what a poll has not counted yet.
func (t *topUp) mostWaiting(ctx context.Context) int64 {
	if t.run.consumers.MaxQueued == nil {
		return maxUnfinished
	}
	if limit := t.run.consumers.MaxQueued(ctx); limit > 0 {
		return min(maxUnfinished, (limit+1)/2)
	}
	return maxUnfinished
}

// missing returns how many messages the backlog lacks, which is negative if it has too many. It doubles the target if
// half of it has gone since the last poll.
func (t *topUp) missing(ctx context.Context, offered int64) int64 {
	ready, err := t.run.readyMessages(ctx)
	if err != nil {
		return 0 // the next poll tries again
	}

	finished := t.finished()
	unfinished := offered - finished
	waiting := min(ready, unfinished) // Kafka counts a record until its offset is committed
	t.keptUp = waiting >= t.target/2
	if !t.keptUp {
		t.target = min(2*t.target, t.maxTarget)
	}

	belowTarget := t.target - waiting
	roomForUnfinished := maxUnfinished + unfinishedPerFinished*finished - unfinished
	return min(belowTarget, roomForUnfinished)
}

// finished returns the messages that were seen to end, or else those that were acked.
func (t *topUp) finished() int64 {
	counts := t.run.ledger.Counts()
	return cmp.Or(counts.Completed(), counts.Acked)
}

// Start implements lifecycle.Part.
func (t *topUp) Start(hardStopCtx context.Context) error {
	t.watching.Start(hardStopCtx, t.stopWhenLevel)
	return nil
}

func (t *topUp) stopWhenLevel(ctx context.Context) {
	var rates, oldestAges []float64
	var before int64
	for !stats.HasLevelled(rates, oldestAges, t.run.opts.ExpectedRate) {
		from := time.Now()
		if !broker.Wait(ctx, time.Second) {
			return
		}

		finished := t.finished()
		rates = append(rates, float64(max(0, finished-before))/time.Since(from).Seconds())
		before = finished

		// While the backlog moves to the slowest partition or queue, the faster ones make the rate too high. The oldest
		// age in the work queues grows until then.
		if t.run.Profile.IsConsumerGroup() || len(t.run.Plan.ClassQueues) > 0 {
			oldestAges = append(oldestAges, t.run.ledger.View(t.run.clock.Now()).Work.Seconds())
		}
	}

	t.run.load.Stop()
}

// Finish implements lifecycle.Part.
func (t *topUp) Finish(context.Context) { t.watching.Stop() }

// Report implements lifecycle.Part.
func (t *topUp) Report(facts *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	res.Backlog = &result.Backlog{Messages: facts.Account.Confirmed, ToppedUp: true, RateLimited: t.run.opts.BacklogRate > 0 && !t.keptUp}
}

// Close implements lifecycle.Part.
func (t *topUp) Close() { t.watching.Stop() }
