package run

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/redrive"
	"spillway/internal/envelope"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate"
)

// Bounds of the pause between a drain's polls; see broker.PollPause.
const (
	drainPollShort = 5 * time.Millisecond
	drainPollLong  = 100 * time.Millisecond
)

// drain waits up to drain.timeout for all offered messages to finish. It returns false if
// Options.Shorten or SkipDrain skipped it, or if there are no workers.
func (r *run) drain(ctx context.Context) bool {
	start := r.OfferedUntil
	defer func() { r.phases = append(r.phases, phase(lifecycle.PhaseDrain, start, r.clock.Now())) }()

	if r.Profile.PublishesOnly() { // the phase is only the wait for the last confirms
		return false
	}

	if r.shortened.Load() != nil || (r.opts.SkipDrain != nil && r.opts.SkipDrain(r.dir)) {
		r.Stepf("drain: skipped, because the load phase already decided the result")
		return false
	}

	d := r.newDrainer()
	r.Drained = r.awaitDrained(ctx, d, "drain")
	if r.Drained {
		r.Drain.Seconds = d.secondsSince(start)
	}
	return true
}

// awaitDrained waits for the queues to empty, and reports whether they did. step is the prefix of its log
// lines.
func (r *run) awaitDrained(ctx context.Context, d *drainer, step string) bool {
	status, v := d.await(ctx)
	r.Drain = d.watch.result(r.clock.Now(), status != ledger.Draining)

	switch status {
	case ledger.Drained:
	case ledger.Silent:
		silent := v.Backlog + v.Pending + v.Unreported
		if d.missing != nil { // the view has given up on them by now
			silent = d.missing(ctx)
		}
		if silent > 0 {
			r.Logf("%s: the queues are empty, but no result was reported for %d messages", step, silent)
		}
	default:
		logf, reason := r.Log.Printer(lifecycle.DrainTimeout), fmt.Sprintf("timed out after %v", d.watch.deadline()-d.watch.start)
		if r.workersExited.Load() {
			logf, reason = r.Logf, "all workers have exited"
		}
		if v.Unresolved() == 0 {
			logf("%s: %s: every message has a result, but the broker still holds some, such as unacked ones", step, reason)
			break
		}
		logf("%s: %s: %d messages in the work queue, %d unacked, %d in retry tiers, %d unconfirmed", step, reason, v.Backlog, v.Held, v.RetryDebt, v.Pending)
	}

	return r.Drain.Completed
}

// drainer polls the queues and the ledger until a drain is complete.
type drainer struct {
	now        func() time.Duration
	messageLog sut.MessageLog
	ready      func(ctx context.Context) (int, error) // ready messages in work queues and retry tiers

	// parked returns how many unresolved messages are in parking queues that only a peek can
	// reveal, because no event reports them. It is nil if there are no such queues.
	parked func(ctx context.Context) int

	missing       func(ctx context.Context) int // see sut.Consumers.Missing; may be nil
	ignoresRest   func() bool                   // the same
	announceWait  func()                        // is called while only missing messages keep the drain going; required with missing
	watch         *drainWatch                   // nil for a drain that only ctx limits
	workersExited *atomic.Bool                  // whether all workers have exited

	progressAt    time.Duration // when the drain last made progress
	progressCount int64         // sum of the event counters at progressAt
	hadWorkAt     time.Duration // when the last poll began that found work left
}

// newDrainer returns a drainer for the system's queues.
func (r *run) newDrainer() *drainer {
	c := &r.consumers
	now := r.clock.Now()
	watch := &drainWatch{start: now, timeout: r.Profile.Drain.Timeout, mayExtend: r.opts.DefaultDrain, timer: c.Timer, finishedAt: now}
	watch.awaitsProgress = r.opts.AwaitProgress && r.Profile.Expect.Queued != nil // a run that allows any backlog need not finish it
	if c.LastFinished != nil {
		watch.finishedAt = cmp.Or(c.LastFinished(), now)
	}

	// No estimate of a command's time includes this wait.
	announceWait := sync.OnceFunc(func() {
		r.Logf("drain: the queues are empty; waiting up to %v for messages without a result", (watch.deadline() - r.clock.Now()).Round(time.Second))
	})
	return &drainer{
		now: r.clock.Now, messageLog: r.ledger, progressAt: now, workersExited: &r.workersExited,
		ready: r.system.Pending, parked: c.Parked, missing: c.Missing, ignoresRest: c.IgnoresRest, watch: watch, announceWait: announceWait,
	}
}

// await polls until the drain is complete, its time is up, ctx is done, or work remains but all
// workers have exited.
func (d *drainer) await(ctx context.Context) (ledger.DrainStatus, ledger.View) {
	atTimeout := ledger.Draining
	for start := d.now(); ; {
		workersExited := d.workersExited.Load()
		polling, cancel := context.WithTimeout(ctx, d.watch.deadline()-d.now())
		status, state := d.step(polling)
		if polling.Err() == nil { // otherwise the poll failed, so the previous status stays
			atTimeout = statusAtTimeout(&state)
		}
		cancel()

		if status != ledger.Draining {
			return status, state.View
		}

		pause := min(broker.PollPause(d.now()-start, drainPollShort, drainPollLong), d.watch.deadline()-d.now())
		isAbandoned := workersExited && state.HasWork()
		if isAbandoned || !broker.Wait(ctx, pause) || d.now() >= d.watch.deadline() {
			return atTimeout, state.View
		}
	}
}

// step polls once, and returns the status of the drain.
func (d *drainer) step(ctx context.Context) (ledger.DrainStatus, ledger.DrainState) {
	state := d.poll(ctx)
	d.watch.observe(ctx, &state, d.messageLog.Counts())

	switch status := state.Status(); {
	case isIdle(&state) && d.ignoresRest != nil && d.ignoresRest():
		return ledger.Drained, state
	case status == ledger.Draining && d.restIsParked(ctx, &state) && !d.awaitsMissing(ctx):
		return ledger.Drained, state
	case status != ledger.Draining && d.awaitsMissing(ctx):
		if state.IdleFor >= result.StallTime {
			d.announceWait()
		}
		return ledger.Draining, state
	default:
		return status, state
	}
}

func (d *drainer) awaitsMissing(ctx context.Context) bool {
	return d.missing != nil && d.missing(ctx) > 0
}

// minIdleTime is how long the drain must have made no progress for a service to count as idle when the
// drain times out.
const minIdleTime = time.Second

// statusAtTimeout returns the status of a drain that times out in state s. It is Silent if the
// service is idle and has acked or rejected all remaining messages: what the service discarded is
// not a backlog. Otherwise it is Draining.
func statusAtTimeout(s *ledger.DrainState) ledger.DrainStatus {
	hasSettledAll := s.View.Backlog+s.View.Pending == 0 && s.IdleFor >= minIdleTime
	if isIdle(s) && (hasSettledAll || s.Status() == ledger.Silent) {
		return ledger.Silent
	}
	return ledger.Draining
}

// peekAfter is how long the drain must make no progress before it peeks into parking queues. Most
// drains finish sooner.
const peekAfter = 500 * time.Millisecond

// restIsParked reports whether all work and retry queues are empty, and every unresolved message is
// in a parking queue.
func (d *drainer) restIsParked(ctx context.Context, s *ledger.DrainState) bool {
	mayPeek := d.parked != nil && isIdle(s) && s.IdleFor >= peekAfter
	return mayPeek && d.parked(ctx) >= s.View.Unresolved()
}

// isIdle reports whether no message is ready, and the consumers have no work.
func isIdle(s *ledger.DrainState) bool { return s.Ready == 0 && !s.HasWork() }

// poll samples the state of the drain. It does not query the broker while events show that messages
// are unacked, waiting for a retry, or still being processed.
func (d *drainer) poll(ctx context.Context) ledger.DrainState {
	c := d.messageLog.Counts()
	eventCount := c.Delivered + c.Acked + c.Released + c.Confirmed + c.Retried + c.Applied
	v := d.messageLog.View(d.now())
	s := ledger.DrainState{View: v, Ready: ledger.UnknownCount}
	if v.Held+v.RetryDebt == 0 && (v.Unresolved() == 0 || eventCount == d.progressCount) {
		if ready, err := d.ready(ctx); err == nil {
			s.Ready = ready
		}
	}

	if eventCount != d.progressCount || s.Ready != 0 {
		d.progressAt = d.now()
		d.progressCount = eventCount
	}

	if s.HasWork() {
		d.hadWorkAt = v.At
	}
	s.IdleFor = d.now() - d.progressAt
	return s
}

// secondsSince returns the time from start to the last message of a completed drain, without the polls that
// confirmed its end. A user's service may finish messages without a result, which only a poll shows.
// It returns nil if no message had a result.
func (d *drainer) secondsSince(start time.Duration) *float64 {
	finishedAt := d.messageLog.LastFinishedAt()
	if finishedAt == 0 {
		return nil
	}
	return result.Seconds(max(finishedAt, d.hadWorkAt, start) - start)
}

// redriveParked moves parked messages back to the work queue and waits until they are processed. It
// is skipped if the load stopped early. Cancelling ctx stops the redrive, and cancelling
// hardStopCtx stops the wait.
func (r *run) redriveParked(ctx, hardStopCtx context.Context) {
	cfg := &r.Profile.Redrive
	if cfg.Rate == 0 {
		return
	}

	if ctx.Err() != nil || r.OutOfTime {
		r.Logf("redrive: skipped, because the run stopped early; parked messages stay parked")
		return
	}

	r.monitor.EnterPhase(lifecycle.PhaseRedrive)
	start := r.clock.Now()
	defer func() { r.phases = append(r.phases, phase(lifecycle.PhaseRedrive, start, r.clock.Now())) }()

	var moved sparse.Table[bool]
	var duplicates int64
	sum, err := redrive.Run(ctx, redrive.Options{
		Driver: r.Namespace.Driver(0), From: r.Plan.Parking, To: r.Plan.Work, Rate: cfg.Rate, StopShare: cfg.StopShare,
		Ready: sut.ReadyIn(r.Namespace, r.Plan.Parking), CountByReceiving: countIn(r.Namespace, r.Plan.Parking),
		Prepare: toOwnQueue(r.Profile, r.Plan, r.RunID, r.id.Seed),
		BeforeMove: func(d *broker.Delivery) {
			seq := envelope.Sequence(r.RunID, &d.Headers, d.MessageID)
			r.ledger.Redriven(seq, r.clock.Now())
			if moved.At(seq) {
				duplicates++
			}
			if seq != envelope.NoSeq {
				moved.Set(seq, true)
			}
		},
	})

	r.parts = append(r.parts, &redriveReport{moved: result.Redrive{Parked: sum.Parked, Moved: sum.Moved, Back: sum.NewlyParked, Duplicates: duplicates}, err: err})
	drainSeconds := r.Drain.Seconds
	r.Drained = r.awaitDrained(hardStopCtx, r.newDrainer(), "redrive") && r.Drained
	r.Drain.Seconds = drainSeconds
	r.Logf("redrive: %d of %d parked messages moved back", sum.Moved, sum.Parked)
}

// redriveReport is the part that reports the result of the redrive.
type redriveReport struct {
	lifecycle.None

	moved result.Redrive
	err   error // why the redrive stopped early; nil if it completed
}

// Report adds the redrive's counts. A redrive that stopped early invalidates the run.
func (r *redriveReport) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	res.Redrive = &r.moved
	if r.err != nil && !facts.Interrupted { // an interrupt explains the error
		f.Invalid(result.CodeRedriveEnded, "%v", r.err)
	}
}
