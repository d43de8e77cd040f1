package sqs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

const (
	// maxAuditWait bounds the wait for a long visibility timeout.
	maxAuditWait = 150 * time.Second
	// visibleMargin allows for a timeout that began just before the audit, and ends late.
	visibleMargin = time.Second
	auditPause    = 200 * time.Millisecond
	// returnBound bounds the giving back. What is left comes back by itself.
	returnBound = 30 * time.Second
)

var (
	_ admin.Mover       = (*site)(nil)
	_ admin.Approximate = (*site)(nil)
)

// Still implements admin.Mover: no retry waits for its delay.
func (s *site) Still(time.Time) { s.still.Store(true) }

// HiddenFor implements admin.Approximate.
func (s *site) HiddenFor() time.Duration { return s.options.Lease }

// Read implements admin.Site. It receives every message, holds it, and gives all back at the end; a count never stands for that. While messages are
// missing it goes on until all that were hidden must have become visible. If a delay is too long for that, it waits for the counts to settle, and
// returns them with admin.ErrIncomplete.
func (s *site) Read(ctx context.Context, queues []string, missing func(found map[string][]admin.Stored) bool) (admin.Contents, error) {
	a, err := s.newAudit(ctx, queues)
	if err != nil {
		return admin.Contents{}, fmt.Errorf("audit: %w", err)
	}
	defer a.giveBack(context.WithoutCancel(ctx))
	for began := time.Now(); ; {
		waited := time.Since(began) // the round shows what was visible by then
		if err := a.each(func(r *reader) error { return r.read(ctx) }); err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		wanted := missing(a.collect())
		over, doubt := a.conclusion(waited)
		more, err := a.makeRoom(ctx, wanted, over)
		switch {
		case err != nil:
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		case more:
		case !wanted:
			return admin.Contents{Found: a.found}, nil
		case over && doubt == "":
			return admin.Contents{Found: a.found}, nil
		case over:
			return admin.Contents{Found: a.found, Kept: a.unread()}, fmt.Errorf("%w: %s", admin.ErrIncomplete, doubt)
		case !broker.Wait(ctx, auditPause):
			return admin.Contents{}, fmt.Errorf("audit: %w", context.Cause(ctx))
		}
	}
}

// audit is one reading of several queues.
type audit struct {
	readers []*reader
	found   map[string][]admin.Stored
	work    []string      // queues in which messages may be hidden
	delay   time.Duration // the longest for which a retry is hidden
	still   bool          // none is, as far as the run knows
	settle  time.Duration
}

func (s *site) newAudit(ctx context.Context, queues []string) (*audit, error) {
	l, err := s.driver.scope.of(ctx, s.client)
	if err != nil {
		return nil, err
	}
	a := &audit{
		found: map[string][]admin.Stored{}, work: l.plan.WorkQueues(), delay: l.plan.LongestDelayed(), still: s.still.Load(), settle: s.options.settle,
	}
	if l.plan.Hosted { // the service chooses for how long it hides a message
		a.delay, a.still = longestHold, true
	}
	for _, tier := range l.plan.TierQueues() {
		a.delay = max(a.delay, tier.Delay)
	}
	for _, name := range queues {
		q, err := l.queue(name)
		if err != nil {
			return nil, err
		}
		if a.found[name] = nil; !q.isTier() { // what was in a tier is found where it goes
			a.readers = append(a.readers, &reader{client: s.client, id: s.driver.config.ID, queue: q, seen: map[string]bool{}})
		}
	}
	return a, nil
}

// each calls f for all queues concurrently.
func (a *audit) each(f func(*reader) error) error {
	problems := make([]error, len(a.readers))
	var all sync.WaitGroup
	for i, r := range a.readers {
		all.Go(func() { problems[i] = f(r) })
	}
	all.Wait()
	return errors.Join(problems...)
}

func (a *audit) collect() map[string][]admin.Stored {
	for _, r := range a.readers {
		a.found[r.queue.Name] = r.found
	}
	return a.found
}

// conclusion reports whether waiting longer is of no use, and why a message that was not received may exist all the same; "" if none can.
func (a *audit) conclusion(waited time.Duration) (over bool, doubt string) {
	lease := time.Duration(0)
	for _, r := range a.readers {
		lease = max(lease, r.counts.lease)
	}
	hidden := max(lease, a.delay)
	if a.still && a.unread() == 0 {
		hidden = lease
	}
	switch {
	case waited >= hidden+visibleMargin:
		if i := slices.IndexFunc(a.readers, func(r *reader) bool { return r.overLimit }); i >= 0 {
			return true, fmt.Sprintf("queue %q has more messages than can be in flight", a.readers[i].queue.called)
		}
		return true, ""
	case waited >= max(a.settle, lease+visibleMargin), waited >= maxAuditWait:
		return true, fmt.Sprintf("%s hides a message for up to %v, the audit has waited %v, and the count of hidden messages (%d) is approximate",
			Product, hidden, waited.Round(time.Second), a.unread())
	default:
		return false, ""
	}
}

// unread estimates the messages in the work queues that were not received.
func (a *audit) unread() (n int64) {
	for _, r := range a.readers {
		if c := r.counts; slices.Contains(a.work, r.queue.Name) && !r.rotated {
			n += int64(max(0, c.ready+c.hidden+c.delayed-len(r.found)))
		}
	}
	return n
}

// makeRoom lets go of held messages that may keep others from being received, and reports whether there were any. last says that no round follows
// otherwise.
func (a *audit) makeRoom(ctx context.Context, wanted, last bool) (more bool, err error) {
	blocked := func(r *reader) bool {
		if r.queue.SingleActive() {
			return wanted && len(r.held) > 0
		}
		// The limit may show in no error and no count, so absence is not concluded without one try. But a redrive policy counts every receive.
		return len(r.found) > r.released && (r.overLimit || wanted && !r.counts.redrives && (last || r.counts.ready > 0))
	}
	more = slices.ContainsFunc(a.readers, blocked)
	return more, a.each(func(r *reader) error {
		switch {
		case !blocked(r):
			return nil
		case r.queue.SingleActive():
			return r.rotate(ctx)
		default:
			return r.release(ctx)
		}
	})
}

// giveBack returns all that is held.
func (a *audit) giveBack(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, returnBound)
	defer cancel()
	_ = a.each(func(r *reader) error { return r.release(ctx) }) // else it comes back later
}
