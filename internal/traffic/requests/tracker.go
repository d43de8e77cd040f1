// Package requests is the part of a run whose load is HTTP requests to a user's producer. A request's order
// is what the service commits for it, and its event what the service publishes.
//
// A [Tracker] sends the requests (sink.go), finds their events on the wire (wire.go) and their orders in the
// database (commits.go, orders.go), and after the run has them judged (audit.go). It reports the service's publishes
// as the events of a load, so the rest of the run follows them like messages of its own.
package requests

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/validate/orders"
)

// Config configures a Tracker.
type Config struct {
	Run     string
	Profile *profile.Profile
	Keys    []envelope.Key // by which a text may name a request, besides its id
	Login   profile.Login  // with its placeholders filled in
	// Reference is what the drills of a suite share, or nil. A run without faults fills it, and the others are held to it.
	Reference *orders.Reference
	Pool      func() *pgxpool.Pool
	Redact    func(string) string
}

// Wiring is what a Tracker needs of the assembled run.
type Wiring struct {
	Clock     *event.Clock
	Enqueued  func(seq int64, enqueued bool) // see ledger.Ledger.Enqueued
	Forget    func(seq int64)                // says that no effect of a request is expected
	Latencies *latency.Set
	Responded func(class, status string) // counts a response
	Timeline  Timeline
	Commits   Commits
}

// Timeline records what happens to each request.
type Timeline interface {
	wiretap.Observer
	Requested(seq int64, sent, ended time.Duration, outcome string)
}

// Commits is the reader of the service's commits, which calls Tracker.Committed.
type Commits interface {
	MayName() bool // no commit was missed
	CatchUp(ctx context.Context) error
	Shapes() (shapes []string, commits int64)
}

// Tracker follows every request. Call New, Probe, AwaitEvent and Wire in this order.
type Tracker struct {
	lifecycle.None
	cfg    Config
	wiring Wiring
	client *client
	names  *attribution.Names
	idAt   envelope.IDPlace
	keyAt  *envelope.IDPlace // nil if events name their requests

	observer  event.LoadObserver // set by Sink
	polling   lifecycle.Background
	reference *orders.Reference // nil unless the run is held to one
	audited   bool              // Audit has read the database
	judgement *orders.Judgement // set by Reconcile

	repeats  atomic.Bool // see RepeatRequests
	repeated atomic.Int64
	drain

	mu            sync.Mutex // guards all below; held while events are reported, to keep their order
	requests      []request  // by sequence number
	byStatus      map[string]int64
	brokenOnReuse int64
	began         time.Time // of the load; zero before
	probes
	wire
	keys
	routes
	transactions
	failedInserts
}

// request is what is known of one request. The fields besides the evidence follow its publishes to the queue as those
// of one message.
type request struct {
	orders.Request
	sentAt, handedAt time.Duration // the last publish; the first confirm, or publish without confirms
	publishes, held  int32
	state            orders.PublishState // of the last publish, unless one was confirmed
	warmup           bool
}

// New returns a Tracker.
func New(c Config) *Tracker {
	t := &Tracker{
		cfg: c, client: newClient(&c.Profile.Request, c.Login), byStatus: map[string]int64{}, names: attribution.NewNames(c.Run, c.Keys, func() int64 { return firstProbe + 1 }, nil),
		wire:   wire{connections: map[int]*connection{}, byEventID: map[string]int64{}, batchIDs: map[string]bool{}, unnamed: map[string]bool{}},
		routes: routes{byKey: map[Route]*orders.Route{}, byName: map[orders.Route]*orders.Route{}}, transactions: transactions{byText: map[string]*orders.Transaction{}},
		keys: keys{known: map[string]int64{}, waiting: map[string][]wiretap.Event{}, stored: map[string]bool{}},
	}
	if len(c.Profile.Faults) > 0 {
		t.reference = c.Reference
	}
	t.idAt, _ = envelope.ParseIDPlace(c.Profile.Message.ID) // validated with the profile, as is the key
	if at := c.Profile.Message.RequestKey; at != "" {
		place, _ := envelope.ParseIDPlace(at)
		t.keyAt = &place
	}
	return t
}

// Wire connects the tracker to the run.
func (t *Tracker) Wire(w Wiring) { t.wiring = w }

// at returns a request of the load, or nil. The caller holds mu.
func (t *Tracker) at(seq int64) *request {
	if seq < 0 || seq >= int64(len(t.requests)) {
		return nil
	}
	return &t.requests[seq]
}

// Close implements lifecycle.Part.
func (t *Tracker) Close() {
	t.polling.Stop()
	t.client.transport.CloseIdleConnections()
}
