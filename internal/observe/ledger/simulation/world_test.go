package simulation_test

import (
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/redrive"
	"spillway/internal/event"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/storm"
)

// world simulates a broker, a database and workers in memory. It is driven by steps, so that it can
// be replayed and shrunk. It tracks the ground truth, and sends the real ledger the events that a
// run would.
type world struct {
	rules
	outside
	now      time.Duration
	messages []message
	copies   []copyOf
	workers  [2]event.Held
	emptied  time.Duration // when the work queue was last seen empty
	moved    time.Duration // time of the last event, or of the last non-empty queue
	refusing bool          // the parking queue rejects messages
	doubtful bool          // it is unknowable whether the broker parked a message

	ledger   *ledger.Ledger
	storm    *storm.Recorder
	returns  int   // reported retries
	released int64 // deliveries that a worker released or died with

	story func(format string, args ...any) // may be nil
}

// rules are the fixed settings of a world.
type rules struct {
	early      bool          // deliveries are acked on receipt
	returned   bool          // retries are delayed in the work queue instead of copied to a tier
	rejected   bool          // the broker dead-letters parked messages
	retention  time.Duration // of the parking queue; 0 for no limit
	crashes    bool          // workers may die before reporting a result
	visibility visibility
}

// message is the ground truth about one message.
type message struct {
	due, born  time.Duration // born is due, or the time of the last redrive
	shed       bool
	published  int
	known      bool // to be at the broker: confirmed, or delivered
	confirmed  bool
	last       broker.Outcome
	final      bool // no further publish follows
	replay     bool // it will be published once more
	applied    bool
	refused    bool
	ignored    bool
	intent     intent
	end        end
	expired    bool
	tangled    bool          // it had several copies, so its place is ambiguous
	unreported time.Duration // when a worker died without reporting its result; 0 for never
}

// intent is the row that requests an applied message's external effect.
type intent struct{ written, had, marked bool }

type end uint8

const (
	open end = iota
	done
	parked
)

// copyOf is one copy of a message at the broker, or with a worker.
type copyOf struct {
	seq     int
	where   where
	worker  int
	attempt int
	entered time.Duration // the work queue or the parking queue
	due     time.Duration // of a retry
	acked   bool
	last    bool // at its delivery limit: the broker parks it on release
	back    bool // delayed after a release, which the worker does not know
	sent    bool // parked, and in transit to a redrive
}

type where uint8

const (
	work     where = iota
	inWorker       // held by a worker
	tier           // in a retry queue
	delayed        // in the work queue, but unreadable
	inTransit
	inParking
)

const (
	delay     = 700 * time.Millisecond
	longest   = 8 * time.Second // the broker's maximum redelivery delay
	retention = 1500 * time.Millisecond
)

func newWorld(config [3]byte) *world {
	w := &world{now: time.Millisecond, storm: storm.NewRecorder(100 * time.Millisecond)}
	w.early = config[0]%4 == 0
	w.returned = !w.early && config[0]%4 == 1
	w.rejected = !w.early && config[1]%3 == 0
	if !w.rejected && config[1]%4 == 3 {
		w.retention = retention
	}
	w.crashes = config[2]%4 == 0
	delayed := time.Duration(0)
	if w.returned {
		delayed = longest
	}
	if w.visibility = visibilityOf(config[2]); w.visibility != inside {
		w.returned, w.rejected, w.retention, delayed = false, false, 0, completion.StatisticsLag
	}
	w.ledger = ledger.New([]string{"retry"}, w.retention, delayed)
	if w.visibility != inside {
		w.outside = outside{late: config[2]/32%2 == 0, unchecked: completion.Unchecked{Ledger: w.ledger}, done: map[int]bool{}, knownParked: map[int]bool{}}
		w.poll()
	}
	return w
}

func (w *world) logf(format string, args ...any) {
	if w.story != nil {
		w.story("%6v  %s", w.now, fmt.Sprintf(format, args...))
	}
}

// observers returns the observers of a worker.
func (w *world) observers(worker int) event.Work {
	if w.visibility != inside {
		return event.Work{w.storm}
	}
	return event.Work{&w.workers[worker], w.ledger, w.storm}
}

// pass advances time, polling at intervals if the consumers are external.
func (w *world) pass(d time.Duration) {
	until := w.now + d
	for w.visibility != inside && w.polled+pollInterval <= until {
		w.advance(w.polled + pollInterval)
		w.poll()
	}
	w.advance(until)
}

// advance lets the broker do what is due until an instant.
func (w *world) advance(until time.Duration) {
	w.now = until
	for i := 0; i < len(w.copies); i++ {
		switch c := &w.copies[i]; {
		case c.where == delayed && c.back && c.due <= w.now:
			c.where, c.back = work, false
		case (c.where == tier || c.where == delayed) && c.due <= w.now:
			c.where, c.entered = work, c.due
		case c.where == inTransit && !w.refusing:
			c.where = inParking
		case c.where == inParking && !c.sent && w.retention > 0 && c.entered+w.retention <= w.now:
			w.logf("message %d expires in parking", c.seq)
			w.messages[c.seq].expired = true
			w.take(i)
			i--
		}
	}
	if w.count(work) == 0 {
		w.emptied = w.now
		w.ledger.Emptied(w.now)
	}
	if w.count(work, tier) > 0 {
		w.moved = w.now
	}
	if w.count(work, tier, inWorker) > 0 {
		w.busy = w.now
	}
}

func (w *world) count(places ...where) (n int) {
	for i := range w.copies {
		for _, p := range places {
			if w.copies[i].where == p {
				n++
			}
		}
	}
	return n
}

// pick returns the index of a copy in a place, -1 when there is none.
func (w *world) pick(in where, choice byte) int {
	n := w.count(in)
	if n == 0 {
		return -1
	}
	k := int(choice) % n
	for i := range w.copies {
		if w.copies[i].where == in {
			if k == 0 {
				return i
			}
			k--
		}
	}
	return -1
}

// put adds a copy. A second copy of an unfinished message makes it tangled, as does a copy of a
// message whose result went unreported.
func (w *world) put(c copyOf) {
	if w.messages[c.seq].unreported != 0 {
		w.messages[c.seq].tangled = true
	}
	for i := range w.copies {
		if w.copies[i].seq == c.seq && w.messages[c.seq].end != done {
			w.messages[c.seq].tangled = true
		}
	}
	w.copies = append(w.copies, c)
}

func (w *world) take(i int) copyOf {
	c := w.copies[i]
	w.copies = append(w.copies[:i], w.copies[i+1:]...)
	return c
}

func (w *world) arrive(choice byte) {
	seq := len(w.messages)
	w.messages = append(w.messages, message{due: w.now, born: w.now})
	w.ledger.Arrived(event.Arrival{Seq: int64(seq), Scheduled: w.now})
	w.storm.Arrived(event.Arrival{Seq: int64(seq), Scheduled: w.now})
	w.logf("message %d is due", seq)
	if choice%16 == 15 {
		w.messages[seq].shed, w.messages[seq].final = true, true
		w.ledger.Shed(int64(seq), w.now)
		w.logf("it is shed")
	}
}

// publish writes the next message that is still to be published, with an outcome.
func (w *world) publish(which, choice byte) {
	var waiting []int
	for i := range w.messages {
		if !w.messages[i].final {
			waiting = append(waiting, i)
		}
	}
	if len(waiting) == 0 {
		return
	}
	seq := waiting[int(which)%len(waiting)]
	m := &w.messages[seq]
	outcome, arrives, entered := broker.Confirmed, true, w.now
	switch choice % 8 {
	case 4:
		outcome, arrives = broker.Returned, false
	case 5:
		outcome, arrives = broker.Nacked, false
	case 6:
		outcome, arrives = broker.Unknown, false
	case 7:
		outcome, entered = broker.Unknown, m.due // the successful publish is unknown
	}
	replays := outcome == broker.Confirmed && !m.replay && choice%3 == 0
	again, replay := m.published > 0, m.replay
	m.published++
	m.confirmed, m.last = m.confirmed || outcome == broker.Confirmed, outcome
	m.known = m.known || outcome == broker.Confirmed
	m.final = !replays && (outcome == broker.Confirmed || outcome == broker.Returned)
	m.replay = m.replay || replays
	w.logf("message %d is published: %v, arrives: %v", seq, outcome, arrives)
	if arrives {
		w.put(copyOf{seq: seq, attempt: 1, entered: entered})
	}
	w.ledger.Sent(event.Sent{Seq: int64(seq), Scheduled: m.due, At: w.now, Republish: again})
	w.ledger.Settled(event.Settled{Seq: int64(seq), Scheduled: m.due, Sent: w.now, At: w.now, Outcome: outcome, Final: m.final, Replay: replay})
}

func (w *world) deliver(which, to byte) {
	i := w.pick(work, which)
	if i < 0 {
		return
	}
	c := &w.copies[i]
	c.last = !w.early && int(to)/len(w.workers)%4 == 0
	for k := range w.copies { // skipped: with two held copies, it is ambiguous which reached the limit
		if other := &w.copies[k]; k != i && other.seq == c.seq && other.where == inWorker {
			c.last = false
			if other.last {
				return
			}
		}
	}
	c.where, c.worker, c.acked = inWorker, int(to)%len(w.workers), w.early
	w.messages[c.seq].known = true
	w.logf("message %d is delivered to worker %d", c.seq, c.worker)
	o := w.observers(c.worker)
	o.Delivered(event.Delivered{Seq: int64(c.seq), Attempt: c.attempt, At: w.now, ParkedFor: c.parkedFor()})
	if c.acked {
		o.Risked(int64(c.seq), w.now)
	}
}

// handle ends the attempt of a copy that a worker holds.
func (w *world) handle(which, choice byte) {
	i := w.pick(inWorker, which)
	if i < 0 {
		return
	}
	c := w.take(i)
	m, o := &w.messages[c.seq], w.observers(c.worker)
	handled := event.Handled{Seq: int64(c.seq), Attempt: c.attempt, Finished: w.now}
	switch choice % 8 {
	case 0, 1, 2:
		handled.Result = w.effect(m, event.Result(1+choice/8%4))
		w.end(m, done)
		w.logf("worker %d: message %d is %v", c.worker, c.seq, handled.Result)
		o.Handled(handled)
	case 3, 4, 5:
		handled.Result = event.Transient
		o.Handled(handled)
		o.Retried(event.Retried{Seq: int64(c.seq), Attempt: c.attempt, Tier: "retry", Delay: delay, At: w.now})
		w.returns++
		w.logf("worker %d: message %d is to be retried", c.worker, c.seq)
		next := copyOf{seq: c.seq, attempt: c.attempt + 1, where: tier, due: w.now + delay}
		if w.returned {
			next.where = delayed
		}
		w.put(next)
	case 6:
		handled.Result = event.Permanent
		o.Handled(handled)
		o.Parked(event.Parked{Seq: int64(c.seq), Attempt: c.attempt, At: w.now})
		w.logf("worker %d: message %d is parked", c.worker, c.seq)
		next := copyOf{seq: c.seq, attempt: c.attempt, where: inParking, entered: w.now}
		if w.rejected && w.refusing {
			next.where = inTransit
		}
		w.put(next)
		w.end(m, parked)
	default:
		w.released++
		w.logf("worker %d lets go of message %d", c.worker, c.seq)
		event.Release(o, event.Released{Seq: int64(c.seq), At: w.now}, c.parkedFor())
		w.back(c)
	}
}

// effect applies a message through the inbox, at most once.
func (w *world) effect(m *message, result event.Result) event.Result {
	if m.applied || m.refused || m.ignored {
		return event.Duplicate
	}
	switch result {
	case event.Refused:
		m.refused = true
	case event.Ignored:
		m.ignored = true
	default:
		result = event.Applied
		m.applied, m.intent.written = true, true
	}
	return result
}

// relay performs the next requested effect, and may die before marking its row.
func (w *world) relay(choice byte) {
	for i := range w.messages {
		if in := &w.messages[i].intent; in.written && !in.marked {
			in.had, in.marked = true, choice%4 != 0
			w.logf("the effect of message %d is had, its row marked: %v", i, in.marked)
			return
		}
	}
}

func (w *world) end(m *message, how end) {
	if m.end == open {
		m.end = how
	}
}

// back returns a copy to the work queue, unless it was acked.
func (w *world) back(c copyOf) {
	if c.acked {
		w.lose(c)
		return
	}
	w.put(w.returning(c))
}

// returning is a copy on its way back to the workers, which the broker may delay.
func (w *world) returning(c copyOf) copyOf {
	c.where = work
	switch {
	case c.last:
		w.logf("the broker parks message %d: it was given out too often", c.seq)
		c.where, c.entered = inParking, w.now
		w.end(&w.messages[c.seq], parked)
	case w.returned:
		c.where, c.back, c.due = delayed, true, w.now+longest
	}
	return c
}

// parkedFor returns the parking reason if the delivery limit is reached.
func (c *copyOf) parkedFor() string {
	if c.last {
		return "delivery-limit"
	}
	return ""
}

// lose records that a copy is gone. Its message is known to be at the broker again only after a
// republish.
func (w *world) lose(c copyOf) {
	w.logf("message %d is not the broker's any more", c.seq)
	m := &w.messages[c.seq]
	m.known = m.known && m.final
}

// kill stops a worker. One that crashes may have settled its messages without reporting them.
func (w *world) kill(which, choice byte) {
	worker := int(which) % len(w.workers)
	w.logf("worker %d dies", worker)
	left := w.copies[:0]
	for _, c := range w.copies {
		if c.where != inWorker || c.worker != worker {
			left = append(left, c)
			continue
		}
		w.released++
		switch {
		case w.crashes && choice%2 == 0:
			w.logf("message %d was applied, but not reported", c.seq)
			w.effect(&w.messages[c.seq], event.Applied)
			w.messages[c.seq].unreported = w.now
			w.doubtful = w.doubtful || c.last
			if c.acked {
				w.lose(c)
			}
		case c.acked:
			w.lose(c)
		default:
			left = append(left, w.returning(c))
		}
	}
	w.copies = left
	w.workers[worker].ReleaseAll(w.ledger, w.now)
}

func (w *world) redrive(which byte) {
	if i := w.pick(inParking, which); i >= 0 && w.visibility == inside {
		w.putBack(i)
	}
}

// redriveAll empties the parking queue through a reader whose connection may delay messages.
func (w *world) redriveAll(chance uint32) error {
	if w.visibility != inside {
		return nil
	}
	w.logf("all that is parked is to be redriven")
	total, seen, ending := w.count(inParking), 0, false
	for seen < total {
		chance = chance*1_664_525 + 1_013_904_223 // Numerical Recipes, 7.1
		if chance>>30 > 1 {
			w.pass(200 * time.Millisecond) // in which some may expire
		}
		ready, sent := w.parked(false), w.parked(true)
		switch chance >> 30 {
		case 0:
			if len(ready) > 0 && !ending {
				w.copies[ready[0]].sent = true
				w.logf("message %d is on its way to the redrive", w.copies[ready[0]].seq)
			}
		case 1:
			if len(sent) > 0 {
				w.putBack(sent[0])
				seen++
			}
		default:
			reading := redrive.ReadState{Cancelling: ending, Cancelled: ending && len(sent) == 0, Ready: len(ready)}
			switch reading.Next() {
			case redrive.CancelReader:
				ending = true
			case redrive.OpenReader:
				ending = false
			case redrive.Done:
				if n := w.count(inParking); n > 0 {
					return fmt.Errorf("the redrive is over, and %d of %d messages have not come yet", n, total)
				}
				return nil
			case redrive.Wait:
			}
		}
	}
	return nil
}

// parked lists the parked copies that are, or are not, in transit to a redrive.
func (w *world) parked(sent bool) (some []int) {
	for i := range w.copies {
		if c := &w.copies[i]; c.where == inParking && c.sent == sent {
			some = append(some, i)
		}
	}
	return some
}

// putBack has a redrive write a parked copy to the work queue.
func (w *world) putBack(i int) {
	c := &w.copies[i]
	m := &w.messages[c.seq]
	w.logf("message %d is redriven", c.seq)
	w.ledger.Redriven(int64(c.seq), w.now)
	c.where, c.attempt, c.entered, c.acked, c.sent = work, 1, w.now, false, false
	if m.end != done {
		m.end, m.born, m.known, m.unreported = open, w.now, true, 0
	}
}
