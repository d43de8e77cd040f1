// Package turns records the sequence in which a user's service gets its messages and finishes them. A drill needs
// that for the messages that no commit names, and a serial reference run waits on it between its messages.
//
// Its memory grows with the messages, so it is for drills.
//
// Deliveries and settlements are numbered together, from 1, and a message's turn is its two numbers. After "deliver A,
// deliver B, ack A", A has the turn (1, 3) and B, which is unsettled, (2, 0). A hold is the time from a delivery until
// the service settles it; the message is in hand meanwhile.
package turns

import (
	"context"
	"maps"
	"sync"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/wiretap"
	"spillway/internal/sys/notify"
	"spillway/internal/validate/writes"
)

// Log follows the messages of one run. It is safe for concurrent use, but only one goroutine may call Await.
type Log struct {
	lifecycle.None

	changed chan struct{} // holds one signal, so that Await misses none
	budget  time.Duration // what is left of the time that Await may wait

	mu            sync.Mutex // guards all below
	onWire        bool       // a proxy has seen every delivery so far
	position      int        // the number of deliveries and settlements so far
	turns         writes.Turns
	messages      map[int64]progress
	lastDelivered time.Time             // when the most recently settled message had been delivered
	orderOf       func(seq int64) int64 // the business order that a message is about; nil unless holds are kept
	holds         map[int64][]hold      // by business order
}

// progress is how far the service is with a message.
type progress struct {
	copied    bool // it was published again since its last delivery, so an ack may only end an attempt
	acked     bool // it was acked without a copy, so the service has finished it
	autoAcked bool
	committed bool
	failed    bool // the service has rejected it, or has got it again as a retry
}

// A serial run gives up once its waits exceed initialBudget plus budgetPerMessage for each message so far.
const (
	initialBudget    = 2 * time.Second
	budgetPerMessage = 100 * time.Millisecond
)

// commitGrace bounds the wait for a commit after the ack, since a message may write nothing in this run.
const commitGrace = 500 * time.Millisecond

// NewLog returns an empty log. onWire is set if a proxy passes the service's deliveries to Observe.
func NewLog(onWire bool) *Log {
	return &Log{
		changed: make(chan struct{}, 1), budget: initialBudget, onWire: onWire,
		turns: writes.Turns{Of: map[int64]writes.Turn{}}, messages: map[int64]progress{},
	}
}

// Observe implements wiretap.Observer.
func (l *Log) Observe(e *wiretap.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.Kind == wiretap.Blind { // the proxy cannot parse a connection
		l.onWire = false
	}
	if e.Seq < 0 { // not about a message of the run
		return
	}
	l.trackHold(e)
	if e.Kind == wiretap.Rejected {
		l.update(e.Seq, func(p *progress) { p.failed = true })
	}
	switch {
	case e.Kind == wiretap.Delivered:
		l.delivered(e)
	case e.Kind == wiretap.Published:
		l.update(e.Seq, func(p *progress) { p.copied = true })
	case e.Kind == wiretap.Acked, e.Kind == wiretap.Rejected && !e.Requeue:
		l.settled(e)
	}
}

func (l *Log) delivered(e *wiretap.Event) {
	l.position++
	if l.turns.Of[e.Seq].Delivered == 0 {
		l.turns.Of[e.Seq] = writes.Turn{Delivered: l.position}
	}
	l.update(e.Seq, func(p *progress) {
		isRetry := p.copied && !e.Redelivered // the service's copy has arrived, not the original again
		p.failed = p.failed || isRetry
		p.copied = false
		p.autoAcked = p.autoAcked || e.AutoAck
	})
}

func (l *Log) settled(e *wiretap.Event) {
	l.position++
	if wasOvertaken := e.DeliveredAt.Before(l.lastDelivered); wasOvertaken {
		l.turns.Concurrent = true
	}
	l.lastDelivered = e.DeliveredAt
	if l.messages[e.Seq].acked { // this is a duplicate
		return
	}
	turn := l.turns.Of[e.Seq]
	turn.Settled = l.position
	turn.SettledAt = e.At
	l.turns.Of[e.Seq] = turn
	l.update(e.Seq, func(p *progress) { p.acked = e.Kind == wiretap.Acked && !p.copied })
}

// Committed records a commit that names a message. The log may be nil.
func (l *Log) Committed(seq int64) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.update(seq, func(p *progress) { p.committed = true })
}

func (l *Log) update(seq int64, change func(*progress)) {
	p := l.messages[seq]
	change(&p)
	l.messages[seq] = p
	notify.Send(l.changed)
}

// Turns returns what the proxy has seen, or nil unless it has seen every delivery. The log may be nil.
func (l *Log) Turns() *writes.Turns {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.onWire || len(l.turns.Of) == 0 {
		return nil
	}
	return &writes.Turns{Of: maps.Clone(l.turns.Of), Concurrent: l.turns.Concurrent}
}

// Failed reports whether an attempt at a message was seen to fail. The log may be nil.
func (l *Log) Failed(seq int64) bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.messages[seq].failed
}

// Await waits until the service has settled a message, and has committed it if that is expected. It returns
// false once the service is too slow for a serial run, or ctx is done.
func (l *Log) Await(ctx context.Context, seq int64, expectsCommit bool) bool {
	start := time.Now()
	l.budget += budgetPerMessage
	ctx, cancel := context.WithTimeout(ctx, l.budget)
	defer cancel()
	l.waitFor(ctx, func() bool {
		isSettled := l.turns.Of[seq].Settled > 0 || l.messages[seq].autoAcked
		return isSettled || !l.onWire // without the proxy, no ack would ever be seen
	})
	if expectsCommit {
		grace, cancelGrace := context.WithTimeout(ctx, commitGrace)
		defer cancelGrace()
		l.waitFor(grace, func() bool { return l.messages[seq].committed })
	}
	l.budget -= time.Since(start)
	return ctx.Err() == nil
}

// waitFor returns once a condition holds, or ctx is done. It calls condition with the lock.
func (l *Log) waitFor(ctx context.Context, condition func() bool) {
	for {
		l.mu.Lock()
		isMet := condition()
		l.mu.Unlock()
		if isMet {
			return
		}
		select {
		case <-l.changed:
		case <-ctx.Done():
			return
		}
	}
}
