// Package stages splits a message's sojourn time, from when it was due until it took effect, into
// stages, and sums how long handlers and publishes were busy. It only observes events;
// docs/reference/measurement.md describes the method.
//
// A message's transit lasts from its publish to its first delivery. It is split at the confirm, into the Broker stage
// and the wait in the queue. Its history covers the rest: each event moves a cursor forward in time, and charges the
// interval to one stage. Time that no event explains goes to Unseen.
//
// Invariants: no stage is negative, and the stages of a message add up to its sojourn time,
// regardless of event order and clock error. Memory is constant, except for one history per message
// that is being retried or held by a user's service.
//
// A new stage goes into history.go, internal/result/stages.go and hiddenStages of package run.
package stages

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/result"
)

// Stage is a part of the time from due to done.
type Stage uint8

// The stages, in the order of result.Stages.List. The fields of result.Stages define them.
const (
	BeforePublish Stage = iota
	Broker
	Ready
	Prefetch
	Admission
	Pool
	Handler
	Database
	RetryDelay
	Unseen
	numStages
)

// Config describes the consumers.
type Config struct {
	// UserService is set for a user's service. Its Handled events carry only
	// the finish time, so the tracker takes the delivery times from Delivered events.
	UserService bool
	// Unreported reports whether the user's service has turned out to produce no Handled events. Its deliveries are
	// then ignored, since their histories would never finish. It may be nil.
	Unreported func() bool
	// RetriesSleep is set if a handler holds a failed message during its retry delay.
	RetriesSleep bool
	// Classes is the number of message classes, and ClassOf returns that of a message. It may be nil.
	Classes int
	ClassOf func(seq int64) int
	// LeftTier returns when a delivered message left its retry tier, whose delay expired at due.
	// Without it, a message counts as leaving as soon as its delay expires.
	LeftTier func(due, delivered time.Duration) time.Duration
}

// Tracker sums the stages of a run's messages (see Totals) and the busy times (see Busy). It
// implements event.LoadObserver and event.WorkObserver, and is safe for concurrent use.
type Tracker struct {
	event.NopLoad
	event.NopWork

	cfg         Config
	from, until atomic.Int64 // the window of Busy, on the run's clock
	shards      [numShards]shard
}

// numShards spreads consecutive messages, which are handled at the same time, over different locks.
const numShards = 64

// shard has the state of every numShards-th message.
type shard struct {
	mu        sync.Mutex // guards all below
	totals    []Totals   // one for each class, or one for all messages; without Unconfirmed
	busy      []Busy     // as totals; the first has all of Unconfirmed
	histories map[int64]history
	confirms  confirms // pairs each transit with its confirm, whichever is known first
}

// New returns a tracker. It sums no busy time until Begin is called.
func New(cfg Config) *Tracker {
	t := &Tracker{cfg: cfg}
	t.from.Store(math.MaxInt64)
	t.until.Store(math.MaxInt64)
	for i := range t.shards {
		t.shards[i].histories = map[int64]history{}
		t.shards[i].totals = make([]Totals, max(1, cfg.Classes))
		t.shards[i].busy = make([]Busy, max(1, cfg.Classes))
	}
	return t
}

func (t *Tracker) classOf(seq int64) uint8 {
	if t.cfg.ClassOf == nil {
		return 0
	}
	return uint8(t.cfg.ClassOf(seq))
}

// lockShard locks and returns the shard of a message. seq is negative for a message that is not the run's.
func (t *Tracker) lockShard(seq int64) *shard {
	s := &t.shards[uint64(seq)%numShards]
	s.mu.Lock()
	return s
}

// Settled records how long a publish waited for its outcome.
func (t *Tracker) Settled(e event.Settled) {
	s := t.lockShard(e.Seq)
	defer s.mu.Unlock()
	s.busy[0].Unconfirmed += t.inWindow(e.Sent, e.At)
	// The warm-up is not left out here: an initial backlog is published as warm-up, but counts when it is handled.
	isFirstConfirm := e.Outcome == broker.Confirmed && !e.Replay
	if isFirstConfirm && e.Seq >= 0 {
		s.charge(s.confirms.addConfirm(e.Seq, max(0, e.At-e.Sent)))
	}
}

// Delivered advances a message's history to a delivery to a user's service. Built-in workers report
// the time of delivery in Handled instead.
func (t *Tracker) Delivered(e event.Delivered) {
	if !t.cfg.UserService || e.Seq < 0 {
		return
	}
	if t.cfg.Unreported != nil && t.cfg.Unreported() {
		return
	}
	s := t.lockShard(e.Seq)
	defer s.mu.Unlock()
	h := t.history(s, e.Seq, e.Attempt, e.At)
	h.deliver(e.At, e.At) // when a handler took it is unknown, so the delivery stands in for that
	s.histories[e.Seq] = h
}

// Handled records an attempt. If the message took effect, its stages are added to the totals.
func (t *Tracker) Handled(e event.Handled) {
	s := t.lockShard(e.Seq)
	defer s.mu.Unlock()
	class := t.classOf(e.Seq)
	t.addAttempt(&s.busy[class], &e)
	if e.Seq < 0 {
		return
	}
	h := t.history(s, e.Seq, e.Attempt, e.Delivered)
	h.attempt(&e)
	if failed(e.Result) {
		h.noteFailure(&e)
		s.histories[e.Seq] = h
		return
	}
	delete(s.histories, e.Seq)
	tookEffect := e.Result == event.Applied || e.Result == event.Refused
	isMeasured := !e.Warmup && e.Finished >= e.Scheduled // the same rule as for the sojourn times of package latency
	if tookEffect && isMeasured {
		s.finish(&h, &e, class)
	}
}

// failed reports whether a message is retried or parked after a result.
func failed(r event.Result) bool {
	switch r {
	case event.Applied, event.Refused, event.Duplicate, event.Ignored:
		return false
	default:
		return true
	}
}

// Retried records when a failed message's retry delay ends, and how long the retry kept a built-in handler busy.
func (t *Tracker) Retried(e event.Retried) {
	s := t.lockShard(e.Seq)
	defer s.mu.Unlock()
	h, ok := s.histories[e.Seq]
	if !ok {
		return
	}
	h.readyAt = e.At + e.Delay
	h.inTier = true
	sharers := time.Duration(max(1, h.batch)) // the messages of a batch share their handler's time
	switch {
	case t.cfg.UserService:
		h.hasFailed = true
		h.advance(e.At, Unseen)           // the failed attempt, inside the service
		if e.Tier != "" && e.Delay == 0 { // a retry queue whose delay is unknown
			h.readyAt = never // so all the time until the next delivery counts as RetryDelay
		}
	case t.cfg.RetriesSleep:
		s.busy[t.classOf(e.Seq)].addFailed(t.inWindow(h.cursor, h.readyAt) / sharers) // the handler sleeps through the delay
	default:
		s.busy[t.classOf(e.Seq)].addFailed(t.inWindow(h.cursor, e.At) / sharers) // the handler waited for the confirm of the copy
	}
	h.waiting = true
	s.histories[e.Seq] = h
}

// Released records that a consumer gave up a delivery, which goes back to the work queue.
func (t *Tracker) Released(e event.Released) {
	if e.Seq < 0 {
		return
	}
	s := t.lockShard(e.Seq)
	defer s.mu.Unlock()
	s.busy[t.classOf(e.Seq)].Admission += t.inWindow(e.At-e.Admission, e.At)
	if _, ok := s.histories[e.Seq]; !ok && t.cfg.UserService { // the message has already taken effect
		return
	}
	h := t.history(s, e.Seq, e.Attempt, e.Delivered)
	h.release(&e)
	s.histories[e.Seq] = h
}

// history returns a message's history before a delivery, or a new one that starts with it.
func (t *Tracker) history(s *shard, seq int64, attempt int, delivered time.Duration) history {
	h, ok := s.histories[seq]
	if !ok {
		return history{firstDelivery: delivered, cursor: delivered, partial: attempt > 1}
	}

	if h.inTier && t.cfg.LeftTier != nil {
		h.readyAt = t.cfg.LeftTier(h.readyAt, delivered)
	}
	h.inTier = false
	return h
}

// finish adds the stages of a message that took effect to the shard's totals. Its times are clamped so that
// due <= sent <= delivered <= finished. The three intervals between them are BeforePublish, the transit (see confirms)
// and the history.
func (s *shard) finish(h *history, e *event.Handled, class uint8) {
	sent := min(max(e.SentAt, e.Scheduled), e.Finished)
	delivered := e.Finished
	deliverySeen := h.firstDelivery != 0
	if deliverySeen {
		delivered = min(max(h.firstDelivery, sent), e.Finished)
	}
	h.fit(delivered, e.Finished) // pads or trims the history to exactly that interval
	h.spent[BeforePublish] = sent - e.Scheduled
	switch {
	case e.SentAt == 0: // the time of the publish is unknown
		h.spent[Unseen] += delivered - sent
	case !deliverySeen: // the time after the confirm may have passed in the queue or in the consumer
		s.charge(s.confirms.addTransit(e.Seq, delivered-sent, target{Unseen, class}))
	case h.partial, e.Redriven: // the interval includes earlier attempts
		h.spent[Unseen] += delivered - sent
	default:
		s.charge(s.confirms.addTransit(e.Seq, delivered-sent, target{Ready, class}))
	}
	totals := &s.totals[class]
	totals.Messages++
	for stage, d := range h.spent {
		totals.Seconds[stage] += float64(d) / float64(time.Second)
	}
}

// charge adds both parts of a split transit to the totals. They are zero while the confirm or the transit is missing.
func (s *shard) charge(t transit) {
	totals := &s.totals[t.class]
	totals.Seconds[Broker] += t.broker.Seconds()
	totals.Seconds[t.stage] += t.rest.Seconds()
}

// Totals are the seconds spent in each stage by the measured messages that took effect.
type Totals struct {
	Messages int64
	Seconds  [numStages]float64 // by Stage; none ever decreases. Ten million waits of 20 minutes would overflow a Duration
	// Unconfirmed is the transit time of messages that have no confirm yet. It is not in Seconds,
	// and belongs to Broker if no confirm arrives.
	Unconfirmed float64

	// These are like Messages and Seconds, for the messages that failed and never took effect; see Tracker.EndHistories.
	unfinished        int64
	unfinishedSeconds [numStages]float64
}

// Totals returns the sums so far.
func (t *Tracker) Totals() (sum Totals) {
	for i := range t.shards {
		s := t.lockShard(int64(i))
		sum.Unconfirmed += s.confirms.pending.Seconds()
		for class := range s.totals {
			sum.Add(&s.totals[class])
		}
		s.mu.Unlock()
	}
	return sum
}

// ByClass returns the Totals of each class. It is much slower, since it looks at every message that still waits for its confirm.
func (t *Tracker) ByClass() []Totals {
	sums := make([]Totals, max(1, t.cfg.Classes))
	for i := range t.shards {
		s := t.lockShard(int64(i))
		for class := range sums {
			sums[class].Add(&s.totals[class])
		}
		for k := range s.confirms.ring {
			if waiting := &s.confirms.ring[k]; waiting.holds == transitTime {
				sums[waiting.class].Unconfirmed += waiting.length.Seconds()
			}
		}
		s.mu.Unlock()
	}
	return sums
}

// Add adds other to t.
func (t *Totals) Add(other *Totals) {
	t.Unconfirmed += other.Unconfirmed
	t.Messages += other.Messages
	t.unfinished += other.unfinished
	for stage, seconds := range other.Seconds {
		t.Seconds[stage] += seconds
		t.unfinishedSeconds[stage] += other.unfinishedSeconds[stage]
	}
}

// Means returns the mean time per message in each stage. The hidden stages are those that the run
// cannot observe: they are nil, and their time is added to Unseen.
func (t Totals) Means(hidden ...Stage) *result.Stages {
	if t.Messages == 0 {
		return &result.Stages{}
	}
	t.Seconds[Broker] += t.Unconfirmed
	return t.dividedBy(float64(t.Messages), hidden)
}

// Counters returns the total seconds of each stage, by its key in result.json. For hidden, see
// Means.
func (t Totals) Counters(hidden ...Stage) map[string]float64 {
	out := map[string]float64{}
	for _, stage := range t.dividedBy(1, hidden).List() {
		if stage.Seconds != nil {
			out[stage.Key] = *stage.Seconds
		}
	}
	return out
}

func (t Totals) dividedBy(n float64, hidden []Stage) *result.Stages {
	for _, stage := range hidden {
		t.Seconds[Unseen] += t.Seconds[stage]
	}
	out := &result.Stages{Messages: t.Messages, Total: new(0.0)}
	for stage, field := range [numStages]**float64{
		&out.BeforePublish, &out.Broker, &out.Ready, &out.Prefetch, &out.Admission, &out.Pool, &out.Handler, &out.Database, &out.RetryDelay, &out.Unseen,
	} {
		if !slices.Contains(hidden, Stage(stage)) {
			*field = new(t.Seconds[stage] / n)
			*out.Total += **field
		}
	}
	return out
}
