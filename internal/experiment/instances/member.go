package instances

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/event"
	"spillway/internal/event/codec"
)

// member is an instance as the lead sees it.
type member struct {
	hello
	link   *link
	orders chan order
	over   chan struct{} // closed when the link has ended

	verified, inTime, walked, done, idle chan struct{} // closed when it has said so

	mu      sync.Mutex    // guards all below
	ready   bool          // for its start
	failed  string        // why it cannot have its share; "" when it can
	events  *codec.Reader // nil until it has its start
	work    event.Work    // who hears of its workers
	status  status
	delay   time.Duration // between its latest events and their arrival here
	late    time.Duration // the longest of these
	outcome outcome

	tally tally
	held  event.Held // messages that its workers have. It belongs to the goroutine that listens
}

// tally counts what an instance tells of its messages.
type tally struct {
	event.NopLoad
	event.NopWork
	offered, delivered atomic.Int64
	lag                atomic.Int64 // from due instants to first writes, summed, in nanoseconds
}

// Arrived implements event.LoadObserver.
func (t *tally) Arrived(event.Arrival) { t.offered.Add(1) }

// Sent implements event.LoadObserver.
func (t *tally) Sent(e event.Sent) {
	if !e.Republish {
		t.lag.Add(int64(max(0, e.At-e.Scheduled)))
	}
}

// Delivered implements event.WorkObserver.
func (t *tally) Delivered(event.Delivered) { t.delivered.Add(1) }

// orderRoom is for as many orders as an instance may be behind with. There are a dozen in a run, and one for each fault.
const orderRoom = 256

func newMember(h hello, k *link) *member {
	return &member{
		hello: h, link: k, orders: make(chan order, orderRoom), over: make(chan struct{}),
		verified: make(chan struct{}), inTime: make(chan struct{}), walked: make(chan struct{}), done: make(chan struct{}), idle: make(chan struct{}),
	}
}

// tell gives an order. It does not wait until it is written, and orders keep their order.
func (m *member) tell(o order) {
	select {
	case m.orders <- o:
	case <-m.over:
	}
}

// speak writes orders, and a word now and then, until the link ends.
func (m *member) speak() {
	beat := time.Tick(heartbeat)
	for {
		var o order
		select {
		case o = <-m.orders:
		case <-beat:
		case <-m.over:
			return
		}
		if m.link.send(o) != nil {
			m.link.abort()
			return
		}
	}
}

// start lets the instance do its share. The observers hear what comes of it.
func (m *member) start(s *start, to codec.Observers) {
	m.mu.Lock()
	m.work = to.Work
	to.Load, to.Work = append(event.Load{&m.tally}, to.Load...), append(event.Work{&m.held, &m.tally}, to.Work...)
	m.events = codec.NewReader(to)
	m.mu.Unlock()
	m.tell(order{Start: s})
}

// letGo tells that what its workers had is back at the broker: with the end of their connections, of which they cannot tell any more.
func (m *member) letGo(at time.Duration) {
	m.mu.Lock()
	work := m.work
	m.mu.Unlock()
	m.held.LetGo(work, at)
}

// listen hears reports until the link ends, and says why it did. now reads the run's clock.
func (m *member) listen(now func() time.Duration, changed func()) error {
	var scratch []byte
	for {
		r := report{Events: scratch[:0]}
		if err := m.link.receive(&r); err != nil {
			return err
		}
		if err := m.hear(&r, now); err != nil {
			return err
		}
		if r.Idle && !isClosed(m.idle) {
			m.letGo(now())
			close(m.idle)
		}
		if r.Ready || r.Failed != "" {
			changed()
		}
		scratch = r.Events
	}
}

// hear takes a report: its events first.
func (m *member) hear(r *report, now func() time.Duration) error {
	if len(r.Events) > 0 {
		m.mu.Lock()
		events := m.events
		m.mu.Unlock()
		if events == nil {
			return codec.ErrBroken
		}
		if err := events.Read(r.Events); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if isClosed(m.inTime) && len(r.Events) > 0 {
		m.delay = max(0, now()-r.First)
		m.late = max(m.late, m.delay)
	}
	m.ready, m.failed = m.ready || r.Ready, m.failed+r.Failed
	if r.Status != nil {
		m.status = *r.Status
	}
	if r.Done != nil {
		m.outcome = *r.Done
	}
	shut(m.verified, r.Verified)
	shut(m.inTime, r.InTime)
	shut(m.walked, r.Walked || r.Done != nil)
	shut(m.done, r.Done != nil)
	return nil
}

// shut closes a channel once; mu is held.
func shut(c chan struct{}, now bool) {
	if now && !isClosed(c) {
		close(c)
	}
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// failure returns why the member has left.
func (m *member) failure() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return cmp.Or(m.failed, "its connection has ended")
}

// state returns what was heard last of how it fares.
func (m *member) state() status {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.status
}
