package wiretap

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/envelope"
)

// tracker is the state that all connections share.
type tracker struct {
	run         string
	vhost       string // see Config.Vhost
	work        string // see Config.Work
	idPlace     envelope.IDPlace
	identify    func(*envelope.Content) (int64, Origin) // see Config.Identify
	trace       func(*envelope.Content) Origin          // see Config.Trace
	now         func() time.Time
	memoryLimit int

	// These are not guarded by mu, which is held during Observe. So an observer can read them
	// without a deadlock, and so can a caller that holds an observer's lock.
	incomplete  atomic.Pointer[string] // the reason of the first Blind event
	refusal     atomic.Pointer[string] // the reason of the first Refused event
	left        atomic.Pointer[string] // see Proxy.Left
	turnedAway  atomic.Bool            // the broker has refused a connection, and accepted none since
	connections atomic.Int64           // that are open
	gets        atomic.Int64           // see Proxy.Gets
	unacked     queueCounts

	mu          sync.Mutex // guards all below, and every session
	observer    Observer
	earlyEvents []Event // events that occurred before Attach
	event       Event   // the event being observed; reused, to avoid an allocation for each event
	header      headerSink
	memory      int // estimated memory of all sessions, in bytes
	names       map[string]string
	held        map[int64]heldMessage // by sequence number
	drops       []*dropRequest
}

// heldMessage is one of the run's messages with unsettled deliveries.
type heldMessage struct {
	deliveries int32
	publishes  uint32 // publishes by the service while it held the message
}

func newTracker(run string, place envelope.IDPlace) *tracker {
	return &tracker{
		run: run, idPlace: place, now: time.Now, memoryLimit: maxMemory, header: headerSink{name: place.Header},
		unacked: queueCounts{counts: map[string]int{}}, names: map[string]string{}, held: map[int64]heldMessage{},
	}
}

func (t *tracker) attach(o Observer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.earlyEvents {
		o.Observe(&t.earlyEvents[i])
	}
	t.observer = o
	t.earlyEvents = nil
}

func (t *tracker) emit(e *Event) {
	switch {
	case t.observer != nil:
		t.event = *e
		t.observer.Observe(&t.event)
	case e.Kind != Blind || len(t.earlyEvents) < 2*maxEarlyEvents: // bounded, since each new connection adds a Blind event once the limit is exceeded
		t.earlyEvents = append(t.earlyEvents, *e)
	}
}

// checkLimits returns the shared limit that is exceeded, if any.
func (t *tracker) checkLimits() error {
	switch {
	case t.memory > t.memoryLimit:
		return errMemory
	case len(t.earlyEvents) > maxEarlyEvents:
		return errEarlyEvents
	default:
		return nil
	}
}

// charge updates the total memory when the estimate of a session or channel changes to size bytes.
// *charged holds its previous estimate, and is updated too.
func (t *tracker) charge(charged *int, size int) {
	t.memory += size - *charged
	*charged = size
}

// intern returns a copy of a name that is safe to keep. It allocates only for a new one.
func (t *tracker) intern(name string) string {
	if known, ok := t.names[name]; ok {
		return known
	}
	if len(t.names) == maxNames {
		clear(t.names)
	}
	name = strings.Clone(name)
	t.names[name] = name
	return name
}

// hold counts a delivery as unsettled.
func (t *tracker) hold(d *delivery) {
	if d.seq == envelope.NoSeq {
		return
	}
	m := t.held[d.seq]
	m.deliveries++
	t.held[d.seq] = m
	d.publishes = m.publishes
	t.unacked.add(d.queue, 1)
}

// unhold reverses hold.
func (t *tracker) unhold(d *delivery) {
	if d.seq == envelope.NoSeq {
		return
	}
	if m := t.held[d.seq]; m.deliveries > 1 {
		m.deliveries--
		t.held[d.seq] = m
	} else {
		delete(t.held, d.seq)
	}
	t.unacked.add(d.queue, -1)
}

// notePublish counts a publish, on any connection, of a message with unsettled deliveries. The
// method republished reads the count.
func (t *tracker) notePublish(seq int64) {
	if m, ok := t.held[seq]; ok {
		m.publishes++
		t.held[seq] = m
	}
}

// republished reports whether the service has published the message of an unsettled delivery since
// it was delivered.
func (t *tracker) republished(d *delivery) bool { return t.held[d.seq].publishes != d.publishes }

// queueCounts is a number for each queue. It is safe for concurrent use.
type queueCounts struct {
	mu     sync.Mutex
	counts map[string]int // queues with a count of 0 have no entry
}

func (q *queueCounts) add(queue string, n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n += q.counts[queue]
	if n == 0 {
		delete(q.counts, queue)
	} else {
		q.counts[queue] = n
	}
}

func (q *queueCounts) snapshot() map[string]int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return maps.Clone(q.counts)
}
