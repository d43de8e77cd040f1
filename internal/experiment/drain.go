package experiment

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/redrive"
	"spillway/internal/envelope"
	"spillway/internal/experiment/part"
	"spillway/internal/experiment/service"
	"spillway/internal/measure/ledger"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// The backlog is looked at again after a tenth of the time that the drain has taken so far, within these bounds: a short one is not prolonged, and a
// long one is not slowed down.
const (
	drainPollShort = 5 * time.Millisecond
	drainPollLong  = 100 * time.Millisecond
	drainPolls     = 10
)

func drainPoll(taken time.Duration) time.Duration {
	return min(max(drainPollShort, taken/drainPolls), drainPollLong)
}

// drain waits until everything offered is settled, for as long as the profile allows, and reports false when it was left out, since it is of no use to who
// asked for the run.
func (r *run) drain(ctx context.Context) bool {
	start := r.OfferedUntil
	defer func() { r.phases = append(r.phases, phase(part.PhaseDrain, start, r.base.Now())) }()
	if r.o.Hopeless != nil && r.o.Hopeless(r.dir) {
		r.say("drain: left out, as the load alone gave the answer")
		return false
	}
	r.Drained = r.settle(ctx, "drain")
	if vhost := r.vhost(); vhost != nil { // the last count of the queues that go away with the service
		polling, cancel := context.WithTimeout(ctx, closeTimeout)
		defer cancel()
		_, _ = vhost.Poll(polling, 0) // the audit reports a broker that does not respond
	}
	return true
}

// settle waits until nothing is left on the path, for as long as the profile allows a drain.
func (r *run) settle(ctx context.Context, what string) bool {
	ctx, cancel := context.WithTimeout(ctx, r.o.Profile.Drain.Timeout)
	defer cancel()
	ending, v := r.system().path(r).settle(ctx)
	switch ending {
	case ledger.Settled:
	case ledger.Silent:
		r.say("%s: the queues are empty, but of %d messages nobody has told the end", what, v.Backlog+v.Pending+v.Unreported)
	default:
		why := fmt.Sprintf("not done after %v", r.o.Profile.Drain.Timeout)
		if ctx.Err() == nil {
			why = "no worker is left"
		}
		r.say("%s: %s: %d in the work queue, %d held, %d in tiers, %d unconfirmed", what, why, v.Backlog, v.Held, v.RetryDebt, v.Pending)
	}
	return ending != ledger.Going
}

// path is what a drain looks at.
type path struct {
	now        func() time.Duration
	messageLog messageLog
	ready      func(ctx context.Context) (int, error) // in the work queues and tiers

	// parked returns the number of unresolved messages in parking queues of which no event tells; nil where there are no such queues.
	parked func(ctx context.Context) int

	shared     bool         // others use the queues, too: what lies there need not be the run's
	unattended *atomic.Bool // whether all workers have ended

	since time.Duration // since when nothing has moved
	moved int64         // events of movement by then
}

// plannedPath returns the path through the plan's queues.
func (r *run) plannedPath() *path {
	return &path{now: r.base.Now, messageLog: r.ledger, since: r.base.Now(), unattended: &r.unattended, ready: r.readyInPlan}
}

// readyInPlan returns the ready messages in the plan's work queues and tiers.
func (r *run) readyInPlan(ctx context.Context) (total int, err error) {
	ready, err := r.readyDepths(ctx)
	delete(ready, r.plan.Parking)
	delete(ready, r.plan.EventsQueue)
	for _, n := range ready {
		total += n
	}
	return total, err
}

// pendingIn returns the messages to wait for in a virtual host. Those that may be foreign or output events count only while the run has unresolved ones.
func (r *run) pendingIn(ctx context.Context, vhost *service.Vhost) (int, error) {
	onPath, others, err := vhost.Pending(ctx)
	v := r.ledger.View(r.base.Now())
	return onPath + min(others, unresolved(&v)), err
}

func (r *run) parkedIn(ctx context.Context, vhost *service.Vhost) (n int) {
	for seq := range vhost.Parked(ctx) {
		if r.ledger.Unresolved(seq) {
			n++
		}
	}
	return n
}

// unresolved returns the number of messages that are not known to be handled or parked.
func unresolved(v *ledger.View) int {
	return v.Backlog + v.Pending + v.Unreported + v.Held + v.RetryDebt
}

// settle looks until the path has come to its end, or ctx has, or there is work left and nobody to do it.
func (p *path) settle(ctx context.Context) (ledger.Ending, ledger.View) {
	atTimeout := ledger.Going
	for began := p.now(); ; {
		unattended := p.unattended.Load()
		signs := p.look(ctx)
		if ending := signs.Ending(); ending != ledger.Going {
			return ending, signs.View
		}
		if p.restIsParked(ctx, &signs) {
			return ledger.Settled, signs.View
		}
		if ctx.Err() == nil { // else the broker was not asked
			atTimeout = endingAtTimeout(&signs)
		}
		if unattended && signs.Work() || !broker.Wait(ctx, drainPoll(p.now()-began)) {
			return atTimeout, signs.View
		}
	}
}

// idleFor is how long no result must have come for a service to count as idle when the drain times out.
const idleFor = time.Second

// endingAtTimeout is Silent if an idle service has settled all that is left: discarded messages are no backlog.
func endingAtTimeout(s *ledger.Signs) ledger.Ending {
	if v := &s.View; s.Ready == 0 && !s.Work() && v.Backlog+v.Pending == 0 && s.Still >= idleFor {
		return ledger.Silent
	}
	return ledger.Going
}

// peekAfter is how long nothing must have moved before parking queues are peeked into. Most drains end before that.
const peekAfter = 500 * time.Millisecond

// restIsParked reports whether all work and retry queues are empty, and every unresolved message is in a parking queue.
func (p *path) restIsParked(ctx context.Context, s *ledger.Signs) bool {
	return p.parked != nil && s.Ready == 0 && !s.Work() && s.Still >= peekAfter && p.parked(ctx) >= unresolved(&s.View)
}

// look takes the signs. The broker is not asked while the events tell that there is work.
func (p *path) look(ctx context.Context) ledger.Signs {
	c := p.messageLog.Counts()
	moved := c.Delivered + c.Acked + c.Released + c.Confirmed + c.Retried + c.Applied
	v := p.messageLog.View(p.now())
	s := ledger.Signs{View: v, Ready: ledger.Unread}
	if v.Held+v.RetryDebt == 0 && (unresolved(&v) == 0 || moved == p.moved) {
		if ready, err := p.ready(ctx); err == nil {
			s.Ready = ready
			if p.shared {
				s.Ready = min(ready, v.Backlog)
			}
		}
	}
	if moved != p.moved || s.Ready != 0 {
		p.since, p.moved = p.now(), moved
	}
	s.Still = p.now() - p.since
	return s
}

// redriveParked moves what lies in parking back to the work queue, and waits until it is processed. It is left out when the load was cut short;
// ctx is the caller's.
func (r *run) redriveParked(ctx, hard context.Context) {
	cfg := &r.o.Profile.Redrive
	if cfg.Rate == 0 {
		return
	}
	if ctx.Err() != nil || r.OutOfTime {
		r.say("redrive: left out, since the run was cut short; parked messages stay parked")
		return
	}
	r.monitor.Enter(part.PhaseRedrive)
	start := r.base.Now()
	defer func() { r.phases = append(r.phases, phase(part.PhaseRedrive, start, r.base.Now())) }()
	sum, err := redrive.Run(ctx, redrive.Options{
		Driver: r.site.Driver(0), From: r.plan.Parking, To: r.plan.Work, Rate: cfg.Rate, StopShare: cfg.StopShare,
		Ready: readyIn(r.site, r.plan.Parking), Count: countIn(r.site, r.plan.Parking),
		Moving: func(d *broker.Delivery) {
			r.ledger.Redriven(envelope.Sequence(r.o.RunID, &d.Headers, d.MessageID), r.base.Now())
		},
	})
	r.parts = append(r.parts, &redriven{moved: result.Redrive{Parked: sum.Parked, Moved: sum.Moved, Back: sum.Back}, err: err})
	r.Drained = r.settle(hard, "redrive") && r.Drained
	r.say("redrive: %d of %d parked messages moved back", sum.Moved, sum.Parked)
}

// redriven is the part that tells what the redrive did.
type redriven struct {
	part.None

	moved result.Redrive
	err   error // why it ended early
}

// Report implements part.Part.
func (p *redriven) Report(o *part.Outcome, res *result.Result, f *verdict.Findings) {
	res.Redrive = &p.moved
	if p.err != nil && !o.Interrupted { // else it ended for that
		f.Invalid("redrive-ended", "%v", p.err)
	}
}
