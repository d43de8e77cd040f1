package instances

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/event"
	"spillway/internal/event/codec"
	"spillway/internal/sys/notify"
)

// member is the lead's view of an instance that has joined it.
type member struct {
	hello
	link         *link
	instructions chan instruction
	closed       chan struct{} // closed when the link has ended

	verified, synced, scheduleEnded, done, idle chan struct{} // each is closed by the matching field of report; synced by ClockSet

	mu             sync.Mutex    // guards all below
	ready          bool          // the instance has accepted the task
	failureReason  string        // why the instance cannot do its share; "" if it can
	events         *codec.Reader // nil until the instance is started
	work           event.Work    // observers of the instance's workers
	status         status
	eventDelay     time.Duration // transit time of the instance's latest events
	peakEventDelay time.Duration // maximum of eventDelay
	outcome        finalReport

	tally tally
	held  event.Held // messages unacked at the instance's workers; owned by readLoop
}

// tally counts the events that an instance reports.
type tally struct {
	event.NopLoad
	event.NopWork
	offered, delivered atomic.Int64
	lag                atomic.Int64 // total time by which first publishes were late, in nanoseconds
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

// instructionBuffer is how many instructions may be queued for an instance. A run has about a
// dozen, plus one per fault.
const instructionBuffer = 256

func newMember(h hello, k *link) *member {
	return &member{
		hello: h, link: k, instructions: make(chan instruction, instructionBuffer), closed: make(chan struct{}),
		verified: make(chan struct{}), synced: make(chan struct{}), scheduleEnded: make(chan struct{}), done: make(chan struct{}), idle: make(chan struct{}),
	}
}

// send queues an instruction without waiting for the write. Instructions are written in sequence.
func (m *member) send(instr instruction) {
	select {
	case m.instructions <- instr:
	case <-m.closed:
	}
}

// writeLoop writes instructions and heartbeats until the link is closed.
func (m *member) writeLoop() {
	beat := time.Tick(heartbeatInterval)
	for {
		var instr instruction
		select {
		case instr = <-m.instructions:
		case <-beat:
		case <-m.closed:
			return
		}

		if m.link.send(instr) != nil {
			m.link.abort()
			return
		}
	}
}

// start starts the instance's share, whose events go to the given observers.
func (m *member) start(s *start, observers codec.Observers) {
	m.mu.Lock()
	m.work = observers.Work
	observers.Load = append(event.Load{&m.tally}, observers.Load...)
	observers.Work = append(event.Work{&m.held, &m.tally}, observers.Work...)
	m.events = codec.NewReader(observers)
	m.mu.Unlock()
	m.send(instruction{Start: s})
}

// releaseHeld tells the observers that the unacked messages of the instance's workers are back in
// their queue. The broker requeues them when the workers' connections close, and by then the
// instance cannot report it.
func (m *member) releaseHeld(at time.Duration) {
	m.mu.Lock()
	work := m.work
	m.mu.Unlock()
	m.held.ReleaseAll(work, at)
}

// readLoop handles reports until the link is closed, and returns the cause. now reads the run's
// clock.
func (m *member) readLoop(now func() time.Duration, changed func()) error {
	var scratch []byte
	for {
		r := report{Events: scratch[:0]}
		if err := m.link.receive(&r); err != nil {
			return err
		}
		if err := m.handle(&r, now); err != nil {
			return err
		}

		if r.Idle && !notify.IsClosed(m.idle) {
			m.releaseHeld(now())
			close(m.idle)
		}

		if r.Ready || r.Failed != "" {
			changed()
		}
		scratch = r.Events
	}
}

// handle processes a report, its events first.
func (m *member) handle(r *report, now func() time.Duration) error {
	if len(r.Events) > 0 {
		m.mu.Lock()
		events := m.events
		m.mu.Unlock()
		if events == nil {
			return codec.ErrMalformed
		}
		if err := events.Read(r.Events); err != nil {
			return err
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	if notify.IsClosed(m.synced) && len(r.Events) > 0 {
		m.eventDelay = max(0, now()-r.First)
		m.peakEventDelay = max(m.peakEventDelay, m.eventDelay)
	}

	m.ready = m.ready || r.Ready
	m.failureReason += r.Failed
	if r.Status != nil {
		m.status = *r.Status
	}
	if r.Done != nil {
		m.outcome = *r.Done
	}

	closeIf(m.verified, r.Verified)
	closeIf(m.synced, r.ClockSet)
	closeIf(m.scheduleEnded, r.ScheduleEnded || r.Done != nil)
	closeIf(m.done, r.Done != nil)
	return nil
}

// closeIf closes c if cond holds and c is still open. The caller holds mu.
func closeIf(c chan struct{}, cond bool) {
	if cond && !notify.IsClosed(c) {
		close(c)
	}
}

// failure returns why the member has left.
func (m *member) failure() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return cmp.Or(m.failureReason, "its connection was closed")
}

// latestStatus returns the instance's latest status.
func (m *member) latestStatus() status {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.status
}
