package requests

import (
	"context"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
)

// keys joins events that have only a key (message.request_key) with their requests. An event usually comes
// before service.committed has returned its key, so it waits. Its times stay exact.
type keys struct {
	known   map[string]int64 // the request of each key; envelope.NoSeq for one that is not the load's
	waiting map[string][]wiretap.Event
	stored  map[string]bool // the unknown keys that the audit found in a queue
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
	t.observe(&e)
	t.wiring.Timeline.Observe(&e)
}

// learnKey records the key of a request. The caller holds mu.
func (t *Tracker) learnKey(key string, seq int64) {
	if _, ok := t.known[key]; ok || t.keyAt == nil {
		return
	}
	if t.at(seq) == nil {
		seq = envelope.NoSeq
	}
	t.known[key] = seq
	for _, e := range t.waiting[key] {
		t.replay(e, seq)
	}
	delete(t.waiting, key)
}

// strayKeys returns the number of keys without an order whose events have reached the queue.
func (t *Tracker) strayKeys() (n int64) {
	for key, events := range t.waiting {
		published := slices.ContainsFunc(events, func(e wiretap.Event) bool {
			return e.Kind == wiretap.Published && t.leadsToQueue(Route{e.Exchange, e.RoutingKey})
		})
		if published && (t.stored[key] || slices.ContainsFunc(events, func(e wiretap.Event) bool { return e.Kind == wiretap.Delivered })) {
			n++
		}
	}
	return n
}

// keysInterval is the pause between two queries for the keys. As in package completion, a slow query is followed
// by a pause nine times as long.
const keysInterval, keysPauseFactor = 250 * time.Millisecond, 9

// Start implements lifecycle.Part.
func (t *Tracker) Start(hardStopCtx context.Context) error {
	if t.keyAt == nil {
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

// StoredID implements admin.Identifier: it returns the id of the request that a message in a queue names.
func (t *Tracker) StoredID(c *envelope.Content) string {
	seq, origin := t.Identify(c)
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.known[origin.Key]; ok {
		seq = known
	} else if origin.Key != "" {
		t.stored[origin.Key] = true
	}
	if seq == envelope.NoSeq {
		return ""
	}
	return envelope.Identity{Run: t.cfg.Run, Seq: seq}.MessageID(time.Time{})
}
