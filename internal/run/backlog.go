package run

import (
	"context"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/validate"
)

const (
	// backlogPoll is the resolution of a backlog's drain time.
	backlogPoll = 20 * time.Millisecond
	// caughtUpWithin is the tolerance for a drained backlog: the work queue may still hold as many
	// messages as the concurrent load offers in this time. A queue under load is never empty for
	// long.
	caughtUpWithin = 100 * time.Millisecond
	// unnamedAfter is how long no message of an emptied backlog may end before the rest count as ignored.
	// That needs a service without service.done: its commits need not name every message.
	unnamedAfter = 3 * time.Second
	// ageSampleWait lets the monitor sample message ages once more after the drain. Otherwise the
	// monitor's last sample would be the age of the backlog.
	ageSampleWait = 250 * time.Millisecond
)

// backlog is the part for load.backlog. It holds back the consumers while the backlog is published,
// and then times the drain. awaitRelease and stopWatching accept a nil receiver.
type backlog struct {
	lifecycle.None

	run      *run
	released chan struct{}               // closed when spillway's workers may start
	resume   func(context.Context) error // restarts consumers that were already running; may be nil
	start    atomic.Int64                // when the consumers and the measured load started, on the run's clock

	filledAt           time.Duration // when the backlog was published, on the run's clock
	offered, confirmed int64         // message counts at filledAt

	watching        lifecycle.Background // owns the fields below until it stops
	firstUnresolved int64                // lowest sequence number that is not yet known to be handled or parked
	unresolved      int64                // how many such messages there were at changedAt
	changedAt       time.Duration        // the last change of that number since the queue emptied; 0 before that
	loadConfirmed   int64                // messages of the concurrent load that were confirmed by then
	drainedAt       time.Duration        // changedAt, once the backlog has drained; 0 until then
}

// initialBacklog returns the number of messages that are published before the consumers start. A saturating run has
// none: it tops its backlog up while they work.
func (r *run) initialBacklog() int64 {
	if r.opts.Saturate {
		return 0
	}
	return r.Profile.Load.TotalBacklog()
}

// prepareBacklog adds the backlog part. It stops consumers that are already running.
func (r *run) prepareBacklog(ctx context.Context) (err error) {
	if r.initialBacklog() == 0 {
		return nil
	}
	r.backlog = &backlog{run: r, released: make(chan struct{})}
	r.backlog.start.Store(int64(lifecycle.LeadTime))
	r.parts = append(r.parts, r.backlog)
	if r.consumers.Pause != nil {
		r.backlog.resume, err = r.consumers.Pause(ctx)
	}
	return err
}

// fillBacklog publishes the backlog, starts the consumers, and postpones the schedule and the
// faults until the consumers have started. See execute for the two contexts.
func (r *run) fillBacklog(offerCtx, sendCtx context.Context) {
	b := r.backlog
	if b == nil {
		return
	}

	r.Stepf("backlog: publishing %d messages", r.Profile.Load.TotalBacklog())
	r.monitor.EnterPhase(lifecycle.PhaseWarmup)
	b.offered, b.confirmed = r.load.Fill(offerCtx, sendCtx)
	b.filledAt = r.clock.Now()
	r.Stepf("backlog: %d messages confirmed, starting the consumers", b.confirmed)
	close(b.released)

	if b.resume != nil {
		if err := b.resume(offerCtx); err != nil && offerCtx.Err() == nil {
			r.Logf("backlog: the service did not become ready after its restart: %v", err)
		}
	}

	start := max(lifecycle.LeadTime, r.clock.Now())
	b.start.Store(int64(start))
	r.load.Postpone(start-lifecycle.LeadTime, b.offered)
	r.faults.Postpone(start - lifecycle.LeadTime)
	b.watching.Start(context.WithoutCancel(sendCtx), b.watch)
}

func (b *backlog) awaitRelease() {
	if b != nil {
		<-b.released
	}
}

// watch polls until the backlog has drained. It then stops the load, unless the profile also has a
// concurrent load or faults.
func (b *backlog) watch(ctx context.Context) {
	for b.drainedAt == 0 {
		if !broker.Wait(ctx, backlogPoll) {
			return
		}
		b.poll(ctx, unnamedAfter)
	}
	if p := b.run.Profile; p.Load.BacklogOnly() && len(p.Faults) == 0 {
		b.run.load.Stop()
	}
}

// poll sets drainedAt if the backlog has drained. If effects are not checked, it relies on the
// queue depth alone. For patience, see unnamedAfter.
func (b *backlog) poll(ctx context.Context, patience time.Duration) {
	r := b.run
	for b.firstUnresolved < b.offered && !r.ledger.Unresolved(b.firstUnresolved) {
		b.firstUnresolved++
	}

	blind := r.observed().Lacks(result.SeeEffects)
	awaitsEffects := b.firstUnresolved < b.offered && !blind && !r.Profile.Unchecked()
	if awaitsEffects || !b.caughtUp(ctx) {
		return
	}

	var unresolved int64
	for seq := b.firstUnresolved; seq < b.offered && !blind; seq++ {
		if r.ledger.Unresolved(seq) {
			unresolved++
		}
	}

	if b.changedAt == 0 || unresolved != b.unresolved {
		counts := r.ledger.Counts()
		b.unresolved, b.changedAt, b.loadConfirmed = unresolved, r.clock.Now(), max(0, counts.Confirmed-counts.Repeated-b.confirmed)
	}

	if unresolved == 0 || r.clock.Now()-b.changedAt >= patience {
		b.drainedAt = b.changedAt
	}
}

// caughtUp reports whether the work queues are known to be empty, within caughtUpWithin.
func (b *backlog) caughtUp(ctx context.Context) bool {
	ready, err := b.run.readyMessages(ctx)
	return err == nil && float64(ready) <= b.run.Profile.Load.Rate*caughtUpWithin.Seconds()
}

// readyMessages returns the number of ready messages in the queues of the load.
func (r *run) readyMessages(ctx context.Context) (ready int64, err error) {
	counts, err := admin.ReadyCounts(ctx, r.Namespace, r.Plan.LoadQueues())
	for _, n := range counts {
		ready += int64(n)
	}
	return ready, err
}

// stopWatching stops polling, with a final poll if the run has drained.
func (b *backlog) stopWatching(ctx context.Context) {
	if b == nil {
		return
	}

	b.watching.Stop()
	if !b.run.Drained {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, sut.StepTimeout)
	defer cancel()

	if b.drainedAt == 0 {
		b.poll(ctx, 0)
	}
	broker.Wait(ctx, ageSampleWait)
}

// Report adds how long the backlog took to publish and to drain. A backlog that was not published
// in full invalidates the run.
func (b *backlog) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	l := &b.run.Profile.Load
	res.Backlog = &result.Backlog{Messages: b.confirmed, FillSeconds: max(0, b.filledAt-lifecycle.LeadTime).Seconds()}
	res.Backlog.RateLimited = b.run.opts.BacklogRate > 0
	if took := (b.drainedAt - time.Duration(b.start.Load())).Seconds(); took > 0 {
		res.Backlog.DrainSeconds = result.Number(took)
		res.Backlog.DrainPerSecond = result.Number(float64(b.confirmed) / took)
		res.Backlog.ProcessedPerSecond = result.Number(float64(b.confirmed+b.loadConfirmed) / took)
		res.Backlog.OutlastedLoad = !l.BacklogOnly() && b.drainedAt > facts.OfferedUntil
	}

	switch {
	case !l.BacklogOnly():
	case facts.History != nil:
		res.Backlog.LevelPerSecond = facts.History.LevelRate(time.Duration(b.start.Load()), facts.OfferedUntil, facts.Drained)
	case !b.run.Profile.Service.Configured(): // the built-in workers start at once
		res.Backlog.LevelPerSecond = res.Backlog.ProcessedPerSecond
	}

	if !facts.Interrupted && !facts.OutOfTime {
		f.Backlog(b.confirmed, l)
	}
}

// Close stops polling.
func (b *backlog) Close() { b.watching.Stop() }
