package injector

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/fault"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
)

// blockQueues makes the retry queues or the parking queue of a user's service reject publishes, by
// setting a length limit. Removing a binding, as for the built-in workers, would not do: a service
// may publish through the default exchange, whose routes cannot be unbound.
func (r *Runner) blockQueues(f profile.Fault, target admin.Target) fault.Fault {
	w := &blockWatch{queues: target.Queues(r.Plan), countsRejects: target == admin.Parking, countsAll: r.Producer != nil, depths: r.Depths}
	h := &fault.HeldFault{Name: f.Kind, Counters: w.evidence}
	blocker, canBlock := r.Broker.(admin.Blocker)
	switch {
	case !canBlock:
		h.Unavailable = "this broker cannot block the queues of a service"
	case r.Tap == nil:
		h.Unavailable = "the fault's effect on the service is visible only on the wire; see service.observe"
	case target == admin.Parking && r.Plan.Parking == "":
		h.Unavailable = "no parking queue is known; set service.parking"
	case len(w.queues) == 0:
		h.Unavailable = "no retry queue is known; set service.retry"
	default:
		h.Ping, h.Hold = blocker.Block(w.queues).Ping, w.hold(blocker)
		r.watchers = append(r.watchers, w)
		h.HasHit = func(context.Context) bool { return w.hasHit() }
		if r.Producer != nil {
			r.outlastPauses(h, w.hasHit)
		}
	}
	return h
}

// blockWatch counts the messages that a service fails to send to blocked queues. It is safe for
// concurrent use.
type blockWatch struct {
	queues        []string
	countsRejects bool // the queues receive dead letters, so a reject without requeue counts as sent to them
	countsAll     bool // also publishes that name no message, as those of a producer do
	depths        func(ctx context.Context) (map[string]int, error)

	routes         atomic.Pointer[[]topology.Binding] // bindings to the queues; nil outside the fault
	blocked        atomic.Bool                        // set once all queues are blocked, which can take a while
	refused        atomic.Int64                       // copies (retried or parked messages) that were nacked or returned
	withoutConfirm atomic.Int64                       // publishes outside confirm mode, and rejects if countsRejects is set
	missing        atomic.Int64                       // those of withoutConfirm that did not arrive
	arrived        atomic.Int64                       // messages that reached the queues in spite of the block
}

// Observe implements wiretap.Observer. During the fault, it counts the messages that the service
// sends to the blocked queues.
func (w *blockWatch) Observe(e *wiretap.Event) {
	routes := w.routes.Load()
	if routes == nil || (e.Seq == envelope.NoSeq && !w.countsAll) {
		return
	}
	switch {
	case e.Kind == wiretap.Rejected && !e.Requeue && w.countsRejects,
		e.Kind == wiretap.Published && !e.Confirming && mayRoute(*routes, e):
		if w.blocked.Load() {
			w.withoutConfirm.Add(1)
		}
	case (e.Kind == wiretap.Nacked || e.Kind == wiretap.Returned) && mayRoute(*routes, e):
		w.refused.Add(1)
	}
}

// hasHit reports whether a message was refused, or more were sent than a quorum queue takes beyond its limit.
func (w *blockWatch) hasHit() bool { return w.refused.Load() > 0 || w.withoutConfirm.Load() > 1 }

// mayRoute reports whether a publish can take one of the bindings. A pattern, or the empty key of a
// fanout or headers exchange, matches every key.
func mayRoute(bindings []topology.Binding, e *wiretap.Event) bool {
	return slices.ContainsFunc(bindings, func(b topology.Binding) bool {
		matchesEveryKey := b.Exchange != "" && (b.Key == "" || strings.ContainsAny(b.Key, "*#"))
		return b.Exchange == e.Exchange && (b.Key == e.RoutingKey || matchesEveryKey)
	})
}

// hold returns a function that blocks the queues. On release, it works out how many of the
// messages sent without a confirm are missing from them.
func (w *blockWatch) hold(blocker admin.Blocker) holdFunc {
	return func(ctx context.Context) (func(context.Context) error, error) {
		var routes []topology.Binding
		for _, queue := range w.queues {
			bindings, err := blocker.BindingsOf(ctx, queue)
			if err != nil {
				return nil, err
			}
			routes = append(routes, bindings...)
		}
		w.routes.Store(&routes)
		unblock, err := blocker.Block(w.queues).Inject(ctx)
		if err != nil {
			w.routes.Store(nil)
			return nil, err
		}
		depthBefore, beforeErr := w.depth(ctx)
		w.blocked.Store(true)
		return func(ctx context.Context) error {
			w.routes.Store(nil)
			broker.Wait(ctx, arrivalGrace)
			if depthAfter, err := w.depth(ctx); errors.Join(beforeErr, err) == nil { // without both depths there is no evidence
				w.arrived.Add(max(0, depthAfter-depthBefore))
				w.missing.Store(max(0, w.withoutConfirm.Load()-w.arrived.Load()))
			}
			return unblock(ctx)
		}, nil
	}
}

// arrivalGrace is the time allowed for the last counted message to reach its queue. Some do arrive
// despite the block: a quorum queue overshoots its length limit, and ignores it for at-most-once
// dead letters, which it enqueues untracked (rabbit_quorum_queue.erl, 4.3).
const arrivalGrace = 200 * time.Millisecond

// depth returns the number of ready messages in the queues.
func (w *blockWatch) depth(ctx context.Context) (total int64, err error) {
	ready, err := w.depths(ctx)
	for _, queue := range w.queues {
		total += int64(ready[queue])
	}
	return total, err
}

func (w *blockWatch) evidence() []fault.Evidence {
	return []fault.Evidence{
		{Name: profile.CounterCopiesRefused, Value: float64(w.refused.Load())},
		{Name: profile.CounterNotEnqueued, Value: float64(w.missing.Load())},
		{Name: profile.CounterEnqueuedAnyway, Value: float64(w.arrived.Load()), Informative: true},
	}
}
