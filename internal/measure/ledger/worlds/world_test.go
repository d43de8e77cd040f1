package worlds_test

import (
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/redrive"
	"spillway/internal/event"
	"spillway/internal/experiment/service"
	"spillway/internal/measure/ledger"
	"spillway/internal/measure/storm"
)

// world is a broker, a database and some workers in memory. What happens in it is read from steps, so that a world can be told again and made smaller.
// It keeps the truth by itself and tells the production ledger what a run would.
type world struct {
	rules
	outside
	now      time.Duration
	messages []message
	copies   []copyOf
	workers  [2]event.Held
	emptied  time.Duration // when the work queue was last seen without a message
	moved    time.Duration // when something happened last, or a queue had a message
	refusing bool          // the parking lot takes nothing
	doubtful bool          // for all that anybody knows the broker has parked a message, or it has not

	ledger   *ledger.Ledger
	storm    *storm.Recorder
	returns  int   // retries that were told
	released int64 // deliveries that a worker let go of, or that were left when it died

	story func(format string, args ...any) // nil is nobody
}

// rules are what does not change in a world.
type rules struct {
	early     bool          // deliveries are acked when they come
	returned  bool          // a retry goes back to the work queue, which keeps it until it is due; else its copy goes to a tier
	rejected  bool          // what is parked is dead-lettered by the broker
	retention time.Duration // of the parking lot; 0 is for ever
	crashes   bool          // workers may die before they have told what they did
	sight     sight
}

// message is the truth about one.
type message struct {
	due, born time.Duration // born is when its present life began: due, or its redrive
	shed      bool
	published int
	known     bool // to be at the broker: confirmed, or delivered
	confirmed bool
	last      broker.Outcome
	final     bool // nothing more will be published
	replay    bool // it will be, once more
	applied   bool
	refused   bool
	ignored   bool
	intent    intent
	end       end
	expired   bool
	tangled   bool          // it had several copies in one life: where it is has no single answer
	unheard   time.Duration // when a worker died that had not told its end; 0 is never
}

// intent is the row that asks for the effect beyond the database of an applied message.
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
	entered time.Duration // the work queue, or the lot
	due     time.Duration // of a retry
	acked   bool
	last    bool // its delivery limit is reached: the broker parks it when a worker lets go of it
	back    bool // of a delayed one: a worker let go of it, and knows of no delay
	sent    bool // of a parked one: it is on its way to a redrive
}

type where uint8

const (
	work    where = iota
	hand          // of a worker
	tier          // a queue of its own for retries
	delayed       // in the work queue, where nobody can read it
	onTheWay
	lot
)

const (
	delay     = 700 * time.Millisecond
	longest   = 8 * time.Second // that the broker keeps what came back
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
	if w.sight = sightOf(config[2]); w.sight != inside {
		w.returned, w.rejected, w.retention, delayed = false, false, 0, service.StatisticsWithin
	}
	w.ledger = ledger.New([]string{"retry"}, w.retention, delayed)
	if w.sight != inside {
		w.outside = outside{late: config[2]/32%2 == 0, unchecked: service.Unchecked{Records: w.ledger}, done: map[int]bool{}, given: map[int]bool{}}
		w.see()
	}
	return w
}

func (w *world) tell(format string, args ...any) {
	if w.story != nil {
		w.story("%6v  %s", w.now, fmt.Sprintf(format, args...))
	}
}

// heard is who hears of a worker.
func (w *world) heard(worker int) event.Work {
	if w.sight != inside {
		return event.Work{w.storm}
	}
	return event.Work{&w.workers[worker], w.ledger, w.storm}
}

// pass lets time go by, in which who looks from outside does so again and again.
func (w *world) pass(d time.Duration) {
	until := w.now + d
	for w.sight != inside && w.looked+lookEvery <= until {
		w.advance(w.looked + lookEvery)
		w.see()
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
		case c.where == onTheWay && !w.refusing:
			c.where = lot
		case c.where == lot && !c.sent && w.retention > 0 && c.entered+w.retention <= w.now:
			w.tell("message %d expires in parking", c.seq)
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
	if w.count(work, tier, hand) > 0 {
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

// put adds a copy. A second one of a message that is not done tangles it, and so does one of a message whose end nobody has heard.
func (w *world) put(c copyOf) {
	if w.messages[c.seq].unheard != 0 {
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
	w.tell("message %d is due", seq)
	if choice%16 == 15 {
		w.messages[seq].shed, w.messages[seq].final = true, true
		w.ledger.Shed(int64(seq), w.now)
		w.tell("it is shed")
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
		outcome, entered = broker.Unknown, m.due // nobody knows which publish it was
	}
	replays := outcome == broker.Confirmed && !m.replay && choice%3 == 0
	again, replay := m.published > 0, m.replay
	m.published++
	m.confirmed, m.last = m.confirmed || outcome == broker.Confirmed, outcome
	m.known = m.known || outcome == broker.Confirmed
	m.final = !replays && (outcome == broker.Confirmed || outcome == broker.Returned)
	m.replay = m.replay || replays
	w.tell("message %d is published: %v, arrives: %v", seq, outcome, arrives)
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
	for k := range w.copies { // of two copies at work nobody knows which one came too often, so that is left out here
		if other := &w.copies[k]; k != i && other.seq == c.seq && other.where == hand {
			c.last = false
			if other.last {
				return
			}
		}
	}
	c.where, c.worker, c.acked = hand, int(to)%len(w.workers), w.early
	w.messages[c.seq].known = true
	w.tell("message %d is delivered to worker %d", c.seq, c.worker)
	o := w.heard(c.worker)
	o.Delivered(event.Delivered{Seq: int64(c.seq), Attempt: c.attempt, At: w.now, ParkedFor: c.parkedFor()})
	if c.acked {
		o.Risked(int64(c.seq), w.now)
	}
}

// handle ends the attempt of a copy that a worker holds.
func (w *world) handle(which, choice byte) {
	i := w.pick(hand, which)
	if i < 0 {
		return
	}
	c := w.take(i)
	m, o := &w.messages[c.seq], w.heard(c.worker)
	handled := event.Handled{Seq: int64(c.seq), Attempt: c.attempt, Finished: w.now}
	switch choice % 8 {
	case 0, 1, 2:
		handled.Result = w.effect(m, event.Result(1+choice/8%4))
		w.end(m, done)
		w.tell("worker %d: message %d is %v", c.worker, c.seq, handled.Result)
		o.Handled(handled)
	case 3, 4, 5:
		handled.Result = event.Transient
		o.Handled(handled)
		o.Retried(event.Retried{Seq: int64(c.seq), Attempt: c.attempt, Tier: "retry", Delay: delay, At: w.now})
		w.returns++
		w.tell("worker %d: message %d is to be retried", c.worker, c.seq)
		next := copyOf{seq: c.seq, attempt: c.attempt + 1, where: tier, due: w.now + delay}
		if w.returned {
			next.where = delayed
		}
		w.put(next)
	case 6:
		handled.Result = event.Permanent
		o.Handled(handled)
		o.Parked(event.Parked{Seq: int64(c.seq), Attempt: c.attempt, At: w.now})
		w.tell("worker %d: message %d is parked", c.worker, c.seq)
		next := copyOf{seq: c.seq, attempt: c.attempt, where: lot, entered: w.now}
		if w.rejected && w.refusing {
			next.where = onTheWay
		}
		w.put(next)
		w.end(m, parked)
	default:
		w.released++
		w.tell("worker %d lets go of message %d", c.worker, c.seq)
		event.LetGo(o, event.Released{Seq: int64(c.seq), At: w.now}, c.parkedFor())
		w.back(c)
	}
}

// effect has the inbox take a message, once.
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

// relay has the next effect that a row asks for, and may die before it has marked the row.
func (w *world) relay(choice byte) {
	for i := range w.messages {
		if in := &w.messages[i].intent; in.written && !in.marked {
			in.had, in.marked = true, choice%4 != 0
			w.tell("the effect of message %d is had, its row marked: %v", i, in.marked)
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
		w.tell("the broker parks message %d: it was given out too often", c.seq)
		c.where, c.entered = lot, w.now
		w.end(&w.messages[c.seq], parked)
	case w.returned:
		c.where, c.back, c.due = delayed, true, w.now+longest
	}
	return c
}

// parkedFor is what a worker knows of the delivery limit.
func (c *copyOf) parkedFor() string {
	if c.last {
		return "delivery-limit"
	}
	return ""
}

// lose notes that a copy is gone: its message is known to be at the broker once it is published again.
func (w *world) lose(c copyOf) {
	w.tell("message %d is not the broker's any more", c.seq)
	m := &w.messages[c.seq]
	m.known = m.known && m.final
}

// kill ends a worker. One that crashes may have settled what it held without having told.
func (w *world) kill(which, choice byte) {
	worker := int(which) % len(w.workers)
	w.tell("worker %d dies", worker)
	left := w.copies[:0]
	for _, c := range w.copies {
		if c.where != hand || c.worker != worker {
			left = append(left, c)
			continue
		}
		w.released++
		switch {
		case w.crashes && choice%2 == 0:
			w.tell("message %d was applied, and nobody has heard", c.seq)
			w.effect(&w.messages[c.seq], event.Applied)
			w.messages[c.seq].unheard = w.now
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
	w.workers[worker].LetGo(w.ledger, w.now)
}

func (w *world) redrive(which byte) {
	if i := w.pick(lot, which); i >= 0 && w.sight == inside {
		w.putBack(i)
	}
}

// redriveAll has a reader take everything out of the parking lot, over a link on which messages may be under way for long.
func (w *world) redriveAll(chance uint32) error {
	if w.sight != inside {
		return nil
	}
	w.tell("all that is parked is to be redriven")
	lay, seen, ending := w.count(lot), 0, false
	for seen < lay {
		chance = chance*1_664_525 + 1_013_904_223 // Numerical Recipes, 7.1
		if chance>>30 > 1 {
			w.pass(200 * time.Millisecond) // in which some may expire
		}
		ready, sent := w.parked(false), w.parked(true)
		switch chance >> 30 {
		case 0:
			if len(ready) > 0 && !ending {
				w.copies[ready[0]].sent = true
				w.tell("message %d is on its way to the redrive", w.copies[ready[0]].seq)
			}
		case 1:
			if len(sent) > 0 {
				w.putBack(sent[0])
				seen++
			}
		default:
			reading := redrive.Reading{Ending: ending, Ended: ending && len(sent) == 0, Ready: len(ready)}
			switch reading.Next() {
			case redrive.End:
				ending = true
			case redrive.ReadOn:
				ending = false
			case redrive.Over:
				if n := w.count(lot); n > 0 {
					return fmt.Errorf("the redrive is over, and %d of %d messages have not come yet", n, lay)
				}
				return nil
			case redrive.Wait:
			}
		}
	}
	return nil
}

// parked lists the copies in the lot, those that are on their way to a redrive or the others.
func (w *world) parked(sent bool) (some []int) {
	for i := range w.copies {
		if c := &w.copies[i]; c.where == lot && c.sent == sent {
			some = append(some, i)
		}
	}
	return some
}

// putBack has a redrive write a parked copy to the work queue.
func (w *world) putBack(i int) {
	c := &w.copies[i]
	m := &w.messages[c.seq]
	w.tell("message %d is redriven", c.seq)
	w.ledger.Redriven(int64(c.seq), w.now)
	c.where, c.attempt, c.entered, c.acked, c.sent = work, 1, w.now, false, false
	if m.end != done {
		m.end, m.born, m.known, m.unheard = open, w.now, true, 0
	}
}
