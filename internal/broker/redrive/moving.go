package redrive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"golang.org/x/time/rate"

	"spillway/internal/broker"
)

// redriver is the state of one redrive, owned by one goroutine. It reads continuously, regardless
// of the move rate, so that it notices newly parked messages immediately. The prefetch limits how
// many it holds.
type redriver struct {
	o            Options
	summary      Summary
	received     int64 // deliveries, including newly parked messages
	limiter      *rate.Limiter
	producer     *broker.Producer
	settlements  chan broker.Settlement
	readers      []broker.Consumer // consumers of the parking queue; the last is active, the others only keep their deliveries unacked
	incoming     <-chan []*broker.Delivery
	credit       int                 // deliveries that the active reader may still receive
	cancelling   bool                // the active reader was cancelled, because nothing was ready or the limit was reached
	starved      bool                // the queue once delivered nothing, perhaps because it waits for acks
	estimated    bool                // summary.Parked is only the broker's estimate
	lastDelivery time.Time           // time of the active reader's last delivery
	absent       map[string]struct{} // requested ids not seen yet
	selected     []selection         // selected and not yet published
	stopping     bool                // the redrive is ending, so refused copies are not retried
	checked      bool                // checkAll has passed
	checkFailure error               // the first failed check, which prevents any move
	failedChecks int64               // number of messages that failed a check
	inFlight     [window]move
	freeSlots    []int // unused indexes of inFlight; an index is also the token of its publish
}

// selection is a message that waits to be moved.
type selection struct {
	from broker.Consumer
	*broker.Delivery
	name    string
	message *broker.Message
}

// move is a message whose copy is in flight.
type move struct {
	from     broker.Consumer
	tag      uint64
	name     string
	message  *broker.Message
	attempts int
}

// run moves messages until it is done or ctx is cancelled. graceCtx outlives ctx by drainTimeout,
// so that the moves in flight can complete.
func (r *redriver) run(ctx, graceCtx context.Context) error {
	for i := range r.inFlight {
		r.freeSlots = append(r.freeSlots, i)
	}
	if err := r.openReader(ctx); err != nil {
		return err
	}
	idle, progress, moveTimer := time.NewTimer(idleAfter), time.NewTicker(progressInterval), time.NewTimer(time.Hour)
	defer idle.Stop()
	defer progress.Stop()
	defer moveTimer.Stop()
	for armed := false; !r.done(); {
		armed = r.schedule(moveTimer, armed)
		var err error
		select {
		case <-moveTimer.C:
			armed = false
			err = r.move(graceCtx)
		case batch, open := <-r.incoming:
			err = r.receive(ctx, batch, open)
			idle.Reset(idleAfter)
		case s := <-r.settlements:
			err = r.settle(graceCtx, s)
		case <-idle.C:
			err = r.handleIdle(ctx)
			idle.Reset(idleAfter)
		case <-progress.C:
			err = r.checkProgress(ctx)
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		if err = cmp.Or(err, r.checkError()); err != nil {
			r.stopping = true
			if drainErr := r.drain(graceCtx); !errors.Is(drainErr, ErrRefused) { // reporting one refused message is enough
				err = errors.Join(err, drainErr)
			}
			return err
		}
	}
	if r.o.DryRun {
		return nil
	}
	return r.checkProgress(ctx)
}

// schedule arms the timer for the next move, unless it is armed already or no move can start. It
// reports whether the timer is armed.
func (r *redriver) schedule(moveTimer *time.Timer, armed bool) bool {
	canMove := len(r.selected) > 0 && len(r.freeSlots) > 0
	if armed || !canMove || r.holdsMoves() {
		return armed
	}
	moveTimer.Reset(r.limiter.Reserve().Delay())
	return true
}

// done reports whether all messages were seen or the limit was reached, and all selected messages
// were moved.
func (r *redriver) done() bool { return r.doneReading() && r.pendingMoves() == 0 }

func (r *redriver) doneReading() bool { return r.sawAll() || r.limitReached() }

func (r *redriver) sawAll() bool { return r.summary.Complete() && !r.estimated }

// pendingMoves returns the number of selected messages that wait or are in flight.
func (r *redriver) pendingMoves() int { return len(r.selected) + window - len(r.freeSlots) }

func (r *redriver) limitReached() bool { return r.o.Limit > 0 && r.summary.Selected >= r.o.Limit }

// move publishes the next selected message, or removes it.
func (r *redriver) move(ctx context.Context) error {
	next := r.selected[0]
	r.selected[0] = selection{} // lets the body be garbage collected after the move
	r.selected = r.selected[1:]
	if r.o.Remove {
		return r.ack(next.from, next.Tag)
	}

	i := r.freeSlots[len(r.freeSlots)-1]
	r.freeSlots = r.freeSlots[:len(r.freeSlots)-1]
	if r.o.BeforeMove != nil {
		r.o.BeforeMove(next.Delivery)
	}
	next.message.Headers.RedrivenAt = time.Now().UnixMicro()
	r.inFlight[i] = move{from: next.from, tag: next.Tag, name: next.name, message: next.message}
	return r.publish(ctx, i)
}

func (r *redriver) publish(ctx context.Context, i int) error {
	r.inFlight[i].attempts++
	return r.producer.Publish(ctx, uint64(i), r.inFlight[i].message)
}

var retryBackoff = broker.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}

// settle acks the original of a confirmed copy, and retries any other outcome.
func (r *redriver) settle(ctx context.Context, s broker.Settlement) error {
	i := int(s.Token)
	m := &r.inFlight[i]
	if s.Outcome == broker.Confirmed {
		r.freeSlots = append(r.freeSlots, i)
		return r.ack(m.from, m.tag)
	}
	if r.stopping || m.attempts >= maxAttempts || !broker.Wait(ctx, retryBackoff.Delay(m.attempts-1, rand.Float64())) {
		r.freeSlots = append(r.freeSlots, i) // no further settlement will arrive
		return fmt.Errorf("%w: %s: %s %s after %d attempts", ErrRefused, m.name, s.Outcome, s.Reason, m.attempts)
	}
	return r.publish(ctx, i)
}

// drain waits for all outstanding settlements, so that the original of every confirmed copy is
// acked.
func (r *redriver) drain(ctx context.Context) (err error) {
	for len(r.freeSlots) < window {
		select {
		case s := <-r.settlements:
			if err = r.settle(ctx, s); err != nil && !errors.Is(err, ErrRefused) {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return err
}

// checkProgress reports progress, and returns an error if too many moved messages were parked
// again.
func (r *redriver) checkProgress(ctx context.Context) error {
	ready, err := r.o.Ready(ctx)
	if err != nil {
		return err
	}
	r.summary.NewlyParked = max(0, int64(ready)+r.received-r.summary.Parked)
	if r.o.Progress != nil {
		r.o.Progress(r.summary)
	}

	watchesParking := r.o.StopShare > 0 && !r.o.Remove
	exceedsStopShare := r.summary.Moved >= minSample && float64(r.summary.NewlyParked) > r.o.StopShare*float64(r.summary.Moved)
	if watchesParking && exceedsStopShare {
		return fmt.Errorf("%w: %d of the %d moved messages; fix the cause of their failure first", ErrParkedAgain, r.summary.NewlyParked, r.summary.Moved)
	}
	return nil
}

// ignoreFlow ignores the broker's backpressure: a blocked redrive simply waits.
type ignoreFlow struct{}

// Blocked implements broker.Flow.
func (ignoreFlow) Blocked(bool, string, time.Time) {}
