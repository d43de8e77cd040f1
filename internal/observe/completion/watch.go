// Package completion learns which messages a user's service has handled, and when.
//
// A [Watcher] polls the service's database, events, commits or other effects (see [Done]), and gets the
// deliveries from the AMQP proxy. It reports both as the same events that the built-in workers emit.
//
// Terms:
//   - A message's result is the report that it was handled. The message is unresolved until then, even if parked.
//   - A run is unchecked while nothing tells which messages were handled.
//   - The wire is the service's AMQP traffic through the proxy. An input queue makes first deliveries.
//   - The service hands a message back by rejecting it, or by publishing a copy of it, as for a retry.
//   - A message is partial if it has only some of the writes that messages usually get, such as just its inbox row.
//   - A source of effects outside PostgreSQL is leading if an effect there proves that its message was handled.
//   - The span is a bound above every sequence number sent so far.
//
// times.go decides where a message's latency ends. A new source of effects outside PostgreSQL is a [Counter] with a
// name in effects.go of package profile; package effects judges all sources alike.
package completion

import (
	"cmp"
	"context"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/commits"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Watcher is the part of a run that reports the service's work as the events that spillway's own
// workers would emit. It polls Done for the messages that took effect. If the service's AMQP
// traffic (the wire) passes the run's proxy, the Watcher also translates its deliveries, acks and
// publishes; see Observe.
type Watcher struct {
	lifecycle.None
	event.NopLoad

	cfg           WatcherConfig
	unchecked     *Unchecked    // cfg.Done if the profile has no service.done, otherwise nil
	manyGoneAt    time.Duration // when manyGone was first exceeded; the caller of SetDepths owns it
	polling       lifecycle.Background
	pollWanted    chan struct{} // see PollSoon; it holds one request
	pollSucceeded bool          // a poll has succeeded; the polling goroutine owns it and firstErr
	firstErr      error         // first error of a poll

	mu           sync.Mutex             // guards all below; held while events are reported, to keep their order
	unresolved   map[int64]*message     // messages by sequence, until they are added to history
	observations map[int64]*observation // the unresolved messages that a poll has returned
	history      *lifecycle.History
	polledAt     time.Time     // start of the last poll; zero if it failed
	handledAt    time.Duration // when the last result was seen
	wire         wire
	timekeeper   timekeeper
	stored       validate.Stored
	partial      []int64 // the handled messages that have only some of the usual writes
	finished     int64   // the number of handled messages that have all of them
	finishesLate bool
	cutOffInside bool // see isCutOffInside; set by History
	peakQueued   int  // the most ready messages at a poll

	endedBeforePoll, endedSincePoll time.Duration // the highest age at which a message ended, around the last poll
}

// WatcherConfig configures a Watcher.
type WatcherConfig struct {
	Done    Done
	Effects *Effects          // nil if none are counted outside PostgreSQL
	Commits *commits.Observer // nil if they are not read
	// AwaitsOtherWrites reports whether a message that has only a part of the usual writes may get the rest
	// until the drain ends, as from an inbox whose worker was killed. It may be nil.
	AwaitsOtherWrites func(seq int64) bool
	Base              *event.Clock
	Observer          event.WorkObserver
	Plan              *topology.Plan                                    // the service's queues
	SetDepths         func(at time.Duration, depths ledger.QueueDepths) // see ledger.Ledger.SetDepths
	SettledByService  func(seq int64, expected bool)                    // see ledger.Ledger.SettledByService; nil without a proxy

	Classes int                 // the number of message classes
	ClassOf func(seq int64) int // nil without classes
}

// message is the state of a message that has no result yet. Times are 0 until the event has
// happened.
type message struct {
	due, sent time.Duration
	warmup    bool
	parked    time.Duration // when the message was found in the parking queue
	acked     time.Duration // its first ack since it last came back
	autoAcked bool
	delivery  // the latest delivery that the proxy saw

	firstCommit time.Duration // the first commit that names the message
	retriedAt   time.Duration // the first hand-back after which it came back as a retry
}

// NewWatcher returns a watcher, which must receive the events of the load.
func NewWatcher(cfg WatcherConfig) *Watcher {
	unchecked, _ := cfg.Done.(*Unchecked)
	w := &Watcher{
		cfg: cfg, unchecked: unchecked, unresolved: map[int64]*message{}, observations: map[int64]*observation{},
		history: lifecycle.NewHistory().WithClasses(cfg.Classes), wire: newWire(cfg.Plan), pollWanted: make(chan struct{}, 1),
	}
	w.timekeeper = timekeeper{cfg: &w.cfg, seesDeliveries: w.seesDeliveries, ends: map[string]int64{}}
	return w
}

// hasConfiguredDone reports whether the profile says how to find the handled messages.
func (w *Watcher) hasConfiguredDone() bool { return w.unchecked == nil }

// hasProxy reports whether the run has put its proxy between the service and the broker.
func (c *WatcherConfig) hasProxy() bool { return c.SettledByService != nil }

// isUnchecked reports whether nothing tells, so far, which messages were handled. Without service.done, that changes
// when the first commit, call or mail names a message.
func (w *Watcher) isUnchecked() bool {
	hasSource := w.hasConfiguredDone() || w.cfg.Commits.Names() || w.cfg.Effects.Names()
	return !hasSource
}

// done returns the source of the handled messages.
func (w *Watcher) done() Done {
	switch {
	case w.hasConfiguredDone():
		return w.cfg.Done
	case w.cfg.Commits.Names():
		return fromCommits{w.cfg.Commits}
	case w.cfg.Effects.Names():
		return w.cfg.Effects.Done()
	default:
		return w.unchecked
	}
}

// Arrived implements event.LoadObserver.
func (w *Watcher) Arrived(e event.Arrival) {
	w.mu.Lock()
	defer w.mu.Unlock()
	mayGetResult := w.hasConfiguredDone() || w.cfg.Commits.MayName() || w.cfg.Effects != nil
	if mayGetResult || w.seesDeliveries() { // otherwise nothing would ever remove the entry
		w.unresolved[e.Seq] = &message{due: e.Scheduled, warmup: e.Warmup}
	}
}

// Sent implements event.LoadObserver.
func (w *Watcher) Sent(e event.Sent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.unresolved[e.Seq]; m != nil && m.sent == 0 {
		m.sent = e.At
	}
	if e.Republish && w.seesDeliveries() {
		w.wire.addDuplicates(e.Seq, 1)
	}
}

// Settled implements event.LoadObserver. A message that the broker returned as unroutable never
// reaches the service, so it is forgotten like a shed one.
func (w *Watcher) Settled(e event.Settled) {
	if e.Outcome != broker.Returned && e.Outcome != broker.Nacked {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.seesDeliveries() { // this publish put no copy into a queue
		w.wire.addDuplicates(e.Seq, -1)
	}
	if e.Final && !e.Replay && e.Outcome == broker.Returned { // a replay repeats a message that the broker already has
		w.forget(e.Seq)
	}
}

// Shed implements event.LoadObserver.
func (w *Watcher) Shed(seq int64, _ time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forget(seq)
}

func (w *Watcher) forget(seq int64) {
	delete(w.unresolved, seq)
	delete(w.observations, seq)
	delete(w.wire.unreported, seq)
}

// Parking returns the observer to which parked messages must be reported. It records them in the
// Watcher, and passes them on to WatcherConfig.Observer.
func (w *Watcher) Parking() event.WorkObserver { return parkingObserver{w.cfg.Observer, w} }

type parkingObserver struct {
	event.WorkObserver
	w *Watcher
}

// Parked implements event.WorkObserver.
func (p parkingObserver) Parked(e event.Parked) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if m := p.w.unresolved[e.Seq]; m != nil {
		m.parked = e.At
		p.w.recordEndAge(m, cmp.Or(m.settled, m.parked))
		delete(p.w.wire.unreported, e.Seq)
	}
	p.WorkObserver.Parked(e)
}

// Without service.done, the Watcher keeps an entry for each message in case the commits start to name messages. To
// bound that memory, it gives up on the commits abandonAfter after more than manyGone messages have left the queues.
const manyGone, abandonAfter = 10_000, 30 * time.Second

// abandonSilentCommits applies that limit. gone is the number of messages that have left the queues.
func (w *Watcher) abandonSilentCommits(at time.Duration, gone int64) {
	if gone <= manyGone || w.cfg.Commits == nil {
		return
	}
	w.manyGoneAt = cmp.Or(w.manyGoneAt, at)
	if at-w.manyGoneAt > abandonAfter {
		w.cfg.Commits.Abandon() // does nothing if a commit has named a message
	}
}

// SetDepths passes the broker's queue depths on to the ledger.
func (w *Watcher) SetDepths(at time.Duration, depths ledger.QueueDepths) {
	w.mu.Lock()
	w.wire.attempts.polled(depths.Ready == 0)
	w.peakQueued = max(w.peakQueued, depths.Ready)
	w.mu.Unlock()
	if !w.hasConfiguredDone() {
		gone := w.unchecked.sample(at, &depths)
		w.abandonSilentCommits(at, gone)
	}
	seesOnlyDepths := w.isUnchecked() && !w.Polled().Wire
	if seesOnlyDepths {
		w.unchecked.SetDepths(at, depths) // also has the ledger infer from them which messages are done
		return
	}
	w.cfg.SetDepths(at, depths)
}

// PeakQueued returns the most ready messages that a poll has found.
func (w *Watcher) PeakQueued() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return int64(w.peakQueued)
}

// Polled returns what the ledger cannot know from events; see ledger.Ledger.SetPoller.
func (w *Watcher) Polled() ledger.PollState {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := ledger.PollState{Wire: w.seesDeliveries(), Unreported: len(w.wire.unreported), Ended: w.endedBeforePoll, Copied: w.wire.oldestCopied}
	if !w.polledAt.IsZero() && !w.isUnchecked() {
		p.Lag = time.Since(w.polledAt)
	}
	return p
}

// PolledSince reports whether the results are known from a poll that started after t.
func (w *Watcher) PolledSince(t time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.polledAt.After(t)
}

// LastHandled returns when a message was last seen to be handled, or 0 if none was.
func (w *Watcher) LastHandled() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.handledAt
}

// CountUnresolved counts the matching messages that are neither handled nor parked.
func (w *Watcher) CountUnresolved(matches func(seq int64) bool) (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for seq, m := range w.unresolved {
		if m.parked == 0 && matches(seq) {
			n++
		}
	}
	return n
}

// Audit implements lifecycle.Part.
func (w *Watcher) Audit(ctx context.Context, truth *account.Truth) error {
	return w.done().Audit(ctx, truth)
}

// Reconcile adds the effects outside PostgreSQL to truth, once that has the queues and the commits.
func (w *Watcher) Reconcile(truth *account.Truth) {
	_, leading := w.done().(fromEffects)
	w.cfg.Effects.reconcile(truth, leading)
}

// Report implements lifecycle.Part.
func (w *Watcher) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	if !w.pollSucceeded && w.firstErr != nil {
		f.Warn(result.CodeServiceUnseen, "every poll of service.done failed during the run, so the times at which messages were handled are unknown: %v", w.firstErr)
	}
	if why := w.Incomplete(); why != "" {
		f.Warn(result.CodeWireIncomplete, "deliveries, retries and storm size were not measured: %s", why).
			WithFix("connect the service to {{amqp}} with AMQP 0-9-1, or set service.observe to outside")
	}
	res.Service.Attempts = w.attemptsSeen()
	w.timekeeper.report(res, f)
	w.done().Report(facts, res, f)
	w.cfg.Effects.report(facts, res, f)
}

// Close implements lifecycle.Part.
func (w *Watcher) Close() {
	w.polling.Stop()
	w.cfg.Done.Close()
	w.cfg.Effects.close()
}
