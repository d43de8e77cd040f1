package requests

import (
	"context"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
	"spillway/internal/validate/orders"
)

// keys joins events that have only a key (message.request_key) with their requests. An event usually comes
// before a response or service.committed has returned its key, so it waits. Its times stay exact.
type keys struct {
	known   map[string]int64 // the request of each key; envelope.NoSeq for an order of the set-up
	waiting map[string][]wiretap.Event
	stored  map[string]bool // the unknown keys that the audit found in a queue

	strayOrders, strayPending map[string]bool // the unknown keys that the queries have returned
}

// maxWaiting bounds the events that wait for one key.
const maxWaiting = 64

func (t *Tracker) observeKeyed(e *wiretap.Event) {
	if seq, ok := t.known[e.Key]; ok {
		t.replay(*e, seq)
	} else if len(t.waiting[e.Key]) < maxWaiting {
		t.waiting[e.Key] = append(t.waiting[e.Key], *e)
	}
}

func (t *Tracker) replay(e wiretap.Event, seq int64) {
	e.Seq = seq
	if t.at(seq) == nil {
		e.Seq = envelope.NoSeq
	}
	t.observe(&e, false)
	t.wiring.Timeline.Observe(&e)
}

// learnKey records the key of a request. The caller holds mu.
func (t *Tracker) learnKey(key string, seq int64) {
	owner, isKnown := t.known[key]
	hasOwner := isKnown && owner != envelope.NoSeq
	if hasOwner || t.keyAt == nil || key == "" {
		return
	}
	if r := t.at(seq); r != nil {
		r.Keyless = false
	}
	t.known[key] = seq
	for _, e := range t.waiting[key] {
		t.replay(e, seq)
	}
	delete(t.waiting, key)
}

// keyOf returns a key of a request, or "". The caller holds mu.
func (t *Tracker) keyOf(seq int64) string {
	for key, owner := range t.known {
		if owner == seq {
			return key
		}
	}
	return ""
}

// strays counts the keys that no request is known to have. The caller holds mu.
func (t *Tracker) strays() (s orders.Strays) {
	for key := range t.waiting {
		if t.hasEvent(key) && !t.strayOrders[key] {
			s.Events++
		}
	}
	for key := range t.strayOrders {
		switch _, known := t.known[key]; {
		case known:
		case t.hasEvent(key):
			s.Published++
		case t.strayPending[key]:
			s.PendingOrders++
		default:
			s.Orders++
		}
	}
	return s
}

// hasEvent reports whether an event with an unknown key has reached the queue.
func (t *Tracker) hasEvent(key string) bool {
	has := func(kind wiretap.Kind) bool {
		return slices.ContainsFunc(t.waiting[key], func(e wiretap.Event) bool {
			return e.Kind == kind && (kind == wiretap.Delivered || t.routeOf(Route{e.Exchange, e.RoutingKey}).ToQueue)
		})
	}
	if !has(wiretap.Published) {
		return false
	}

	wasSeenInQueue := t.stored[key] || has(wiretap.Delivered)
	return wasSeenInQueue || (!t.audited && has(wiretap.Confirmed))
}

// keysInterval is the pause between two queries for the keys. As in package completion, a slow query is followed
// by a pause nine times as long.
const keysInterval, keysPauseFactor = 250 * time.Millisecond, 9

// Start implements lifecycle.Part.
func (t *Tracker) Start(hardStopCtx context.Context) error {
	if t.keyAt == nil || t.cfg.Profile.Request.Key != "" {
		return nil
	}
	t.polling.Start(hardStopCtx, func(ctx context.Context) {
		for pause := keysInterval; broker.Wait(ctx, pause); {
			start := time.Now()
			_, _ = t.queryCommitted(ctx) // the next query, or the audit, finds what this one misses
			pause = min(max(keysInterval, keysPauseFactor*time.Since(start)), result.StallTime/2)
		}
	})
	return nil
}

// Finish implements lifecycle.Part. It must precede the last poll of service.done.
func (t *Tracker) Finish(ctx context.Context) {
	t.polling.Stop()
	if t.keyAt != nil {
		_, _ = t.queryCommitted(ctx) // the audit reports an error
	}
}
