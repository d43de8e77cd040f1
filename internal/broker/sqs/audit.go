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
	// maxAuditWait is the longest that Read waits for hidden messages, however long their
	// visibility timeout is.
	maxAuditWait = 150 * time.Second
	// visibleMargin is extra waiting time, for a visibility timeout that started just before the
	// audit and that the server ends late.
	visibleMargin = time.Second
	auditPause    = 200 * time.Millisecond
	// releaseTimeout bounds the release of held messages. The rest reappear when their visibility
	// timeout expires.
	releaseTimeout = 30 * time.Second
)

var (
	_ admin.Quiescer    = (*namespace)(nil)
	_ admin.Approximate = (*namespace)(nil)
)

// MarkQuiescent implements admin.Quiescer. It records that no retry is waiting for its delay.
func (ns *namespace) MarkQuiescent(time.Time) { ns.quiescent.Store(true) }

// HiddenFor implements admin.Approximate. It returns the visibility timeout.
func (ns *namespace) HiddenFor() time.Duration { return ns.options.Lease }

// Read implements admin.Namespace. SQS cannot show a message without delivering it, and its counts
// are approximate. So Read receives every message, keeps it hidden, and makes them all visible
// again at the end.
//
// While the caller misses messages, Read continues until every message that was hidden must have
// become visible. If that would take too long, it waits only for the counts to catch up, and
// returns their estimate as Unreadable, with admin.ErrIncomplete.
//
// For a user's service, Read also continues while the counts show hidden messages. Nothing else
// reveals those that the service has handled but never deleted.
func (ns *namespace) Read(ctx context.Context, queues []string, missing func(found map[string][]admin.Stored) bool) (admin.Contents, error) {
	a, err := ns.newAudit(ctx, queues)
	if err != nil {
		return admin.Contents{}, fmt.Errorf("audit: %w", err)
	}
	defer a.releaseAll(context.WithoutCancel(ctx))
	for started := time.Now(); ; {
		waited := time.Since(started) // taken first: this round is sure to see only what was visible at its start
		if err := a.each(func(r *reader) error { return r.read(ctx) }); err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		anyMissing := missing(a.collect())
		done, doubt := a.conclusion(waited)
		released, err := a.unblock(ctx, anyMissing, done)
		switch {
		case err != nil:
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		case released:
		case !anyMissing && !a.mayHideHandled():
			return admin.Contents{Found: a.found}, nil
		case done && doubt == "" && a.hosted:
			return admin.FindStrays(ctx, ns.Scope(), admin.Contents{Found: a.found}, ns.outputs, ns.searchQueues)
		case done && doubt == "":
			return admin.Contents{Found: a.found}, nil
		case done:
			return admin.Contents{Found: a.found, Unreadable: a.unread()}, fmt.Errorf("%w: %s", admin.ErrIncomplete, doubt)
		case !broker.Wait(ctx, auditPause):
			return admin.Contents{}, fmt.Errorf("audit: %w", context.Cause(ctx))
		}
	}
}

// audit is the state of one call of Read.
type audit struct {
	readers       []*reader
	found         map[string][]admin.Stored
	workQueues    []string      // queues in which messages may be hidden
	maxRetryDelay time.Duration // maximum time for which a retry is hidden
	quiescent     bool          // the run knows of no hidden retry
	hosted        bool          // the consumer is a user's service
	countAge      time.Duration
}

func (ns *namespace) newAudit(ctx context.Context, queues []string) (*audit, error) {
	l, err := ns.driver.scope.loadLayout(ctx, ns.client)
	if err != nil {
		return nil, err
	}
	a := &audit{
		found: map[string][]admin.Stored{}, workQueues: l.plan.WorkQueues(), maxRetryDelay: l.plan.MaxRedeliveryDelay(), quiescent: ns.quiescent.Load(), countAge: ns.options.countAge,
	}
	if l.plan.Hosted { // the user's service chooses how long it hides a message
		a.maxRetryDelay, a.quiescent, a.hosted = maxVisibility, true, true
	}
	for _, tier := range l.plan.TierQueues() {
		a.maxRetryDelay = max(a.maxRetryDelay, tier.Delay)
	}
	for _, name := range queues {
		q, err := l.queue(name)
		if err != nil {
			return nil, err
		}
		a.found[name] = nil
		if !q.isTier() { // a tier's messages are found in the work queue
			r := &reader{client: ns.client, idPlace: ns.driver.config.ID, queue: q, seen: map[string]bool{}}
			a.readers = append(a.readers, r)
			if a.hosted && q.SingleActive() {
				r.copies = map[string]bool{}
			}
		}
	}
	return a, nil
}

// each calls f for all queues concurrently.
func (a *audit) each(f func(*reader) error) error {
	problems := make([]error, len(a.readers))
	var wg sync.WaitGroup
	for i, r := range a.readers {
		wg.Go(func() { problems[i] = f(r) })
	}
	wg.Wait()
	return errors.Join(problems...)
}

func (a *audit) collect() map[string][]admin.Stored {
	for _, r := range a.readers {
		a.found[r.queue.Name] = r.found
	}
	return a.found
}

// conclusion reports whether further waiting is pointless. doubt explains why a message that was
// not received may still exist, and is "" if no such message can exist.
func (a *audit) conclusion(waited time.Duration) (done bool, doubt string) {
	lease := time.Duration(0)
	for _, r := range a.readers {
		lease = max(lease, r.counts.lease)
	}
	maxHidden := max(lease, a.maxRetryDelay)
	if a.quiescent && a.unread() == 0 {
		maxHidden = lease
	}
	switch {
	case waited >= maxHidden+visibleMargin:
		if i := slices.IndexFunc(a.readers, func(r *reader) bool { return r.overLimit }); i >= 0 {
			return true, fmt.Sprintf("queue %q exceeds the in-flight message limit", a.readers[i].queue.sqsName)
		}
		return true, ""
	case waited >= max(a.countAge, lease+visibleMargin), waited >= maxAuditWait:
		return true, fmt.Sprintf("%s hides a message for up to %v, the audit has waited %v, and the count of hidden messages (%d) is approximate",
			Product, maxHidden, waited.Round(time.Second), a.unread())
	default:
		return false, ""
	}
}

// mayHideHandled reports whether messages that a user's service has handled may still be hidden.
func (a *audit) mayHideHandled() bool { return a.hosted && a.unread() > 0 }

// unread estimates the messages in the work queues that were not received.
func (a *audit) unread() (n int64) {
	for _, r := range a.readers {
		if c := r.counts; slices.Contains(a.workQueues, r.queue.Name) && !r.rotated {
			n += int64(max(0, c.total()-len(r.found)))
		}
	}
	return n
}

// unblock releases held messages that may keep others from being received, and reports whether it
// released any. Held messages block others at the in-flight limit, and always on a FIFO queue.
// finalRound is true if Read would otherwise give up.
func (a *audit) unblock(ctx context.Context, anyMissing, finalRound bool) (released bool, err error) {
	blocked := func(r *reader) bool {
		if r.queue.SingleActive() {
			return anyMissing && len(r.held) > 0 && r.copies == nil
		}
		if len(r.found) <= r.foundAtRelease {
			return false
		}

		// A queue may be at its in-flight limit without any error or count showing it, so release
		// once before concluding that a message is absent. Skip that on a queue with a redrive
		// policy, where each further receive brings a message closer to being parked.
		mayBeAtLimit := anyMissing && (finalRound || r.counts.ready > 0)
		return r.overLimit || (mayBeAtLimit && r.counts.redrivePolicy == "")
	}
	released = slices.ContainsFunc(a.readers, blocked)
	return released, a.each(func(r *reader) error {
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

// releaseAll makes all held messages visible again.
func (a *audit) releaseAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	_ = a.each(func(r *reader) error { return r.release(ctx) }) // on error, the messages reappear after auditHold
}
