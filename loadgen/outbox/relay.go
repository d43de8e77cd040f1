package outbox

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// errKilled is returned by relay.Run after RelayConfig.Kill has crashed the relay.
var errKilled = errors.New("the relay was killed")

// Point is a point between two steps of a relay at which it can be killed.
type Point uint8

const (
	_ Point = iota
	// AfterClaim means that rows are claimed, but none is published.
	AfterClaim
	// AfterPublish means that all rows are published, and their confirms are pending.
	AfterPublish
	// AfterConfirm means that the broker has responded for all rows, but none is marked as sent.
	AfterConfirm
	// AfterMark means that the marks are committed.
	AfterMark
)

// RelayConfig configures a relay.
type RelayConfig struct {
	Name         string // name of the broker connection
	Driver       broker.Driver
	Pool         *pgxpool.Pool // each lane uses one connection per batch
	Source       Source
	RelayTracker *RelayTracker // shared by the relays of one table
	Base         *event.Clock  // the run's clock; all times are offsets on it
	// MeasureFrom is the offset on Base at which the warm-up ends.
	MeasureFrom time.Duration
	Window      int                // maximum number of in-flight publishes across all lanes, 1 to 65535
	Batch       int                // maximum number of rows per claim, at least 1
	Lanes       int                // number of concurrent claims; a lane publishes its rows while another waits for confirms and marks
	Poll        time.Duration      // poll interval of an idle lane that is not woken
	Hold        time.Duration      // how long a claim may wait for its confirms, and again for its marks; the connection is then closed
	wake        <-chan struct{}    // wakes an idle lane before its next poll; see notifier.Wake
	Load        event.LoadObserver // receives Sent and Settled for the run's own messages
	Relayed     func(Relayed)      // called concurrently for each confirmed row; must not block
	Links       event.LinkObserver // receives connection events
	// Kill, if not nil, is called at every Point. Returning true crashes the relay there: its
	// broker and database connections are cut without cleanup. It must be safe for concurrent use.
	Kill func(Point) bool
}

// Relayed is one row that the broker confirmed.
type Relayed struct {
	// Lag is the time from the row's insert, just before its commit, to the confirm. It is the
	// row's age when claimed, by the server's clock, plus the time since then by the run's clock,
	// so it is immune to clock skew.
	Lag       time.Duration
	Warmup    bool
	Duplicate bool // the row was confirmed before; Lag refers to the later confirm
}

// Suggested values for RelayConfig.
const (
	DefaultLanes = 2
	DefaultPoll  = 100 * time.Millisecond
	DefaultHold  = 30 * time.Second
)

// SkipGrace is how much older than a sent row an unsent one may be before it counts as skipped by
// the relays. It allows for concurrent relays that overtake each other.
const SkipGrace = 5 * time.Second

// relay publishes the unsent rows of its source's table. Run it only once. Several relays, in one
// process or many, may share a table.
type relay struct {
	cfg       RelayConfig
	scanStart scanStart
	slots     []rowRef // the in-flight publishes, indexed by their tokens
	freeSlots chan int // indices of free slots
	lanes     []*lane

	stoppedCtx  context.Context // done when the lanes are to finish their batches and Run is to return
	killed      atomic.Bool
	moreRows    chan struct{} // signals that a lane claimed a full batch, so there may be more rows; capacity 1
	markTimeout time.Duration // timeout for writing outcomes after a hard stop
}

// rowRef identifies the lane and row of a publish.
type rowRef struct {
	lane *lane
	row  int
}

func newRelay(stoppedCtx context.Context, cfg RelayConfig) *relay {
	r := &relay{
		cfg: cfg, slots: make([]rowRef, cfg.Window), freeSlots: make(chan int, cfg.Window), stoppedCtx: stoppedCtx, moreRows: make(chan struct{}, 1),
		markTimeout: defaultMarkTimeout,
	}

	for i := range cfg.Window {
		r.freeSlots <- i
	}

	for range cfg.Lanes {
		r.lanes = append(r.lanes, newLane(r))
	}
	return r
}

// Run relays rows until it is stopped or ctx is done (a hard stop). In-flight publishes then become
// Unknown, and confirmed rows are still marked. It waits for an unreachable broker or database, and
// returns nil or errKilled.
func (r *relay) Run(ctx context.Context) error {
	for isReconnect := false; ; isReconnect = true {
		publisher := r.open(ctx)
		if publisher == nil {
			return nil
		}

		if isReconnect {
			r.cfg.Links.Reconnected("relay", r.cfg.Base.Now())
		}
		r.serve(ctx, publisher)

		if err := publisher.Err(); err != nil && !r.killed.Load() {
			r.reportConnState(ctx, err)
		}

		switch {
		case r.killed.Load():
			return errKilled
		case r.stopping(ctx):
			return nil
		}
	}
}

// reportConnState reports the state of the broker connection: up if err is nil, and otherwise down. It
// omits errors caused by a stop.
func (r *relay) reportConnState(ctx context.Context, err error) {
	if err == nil || (ctx.Err() == nil && !r.stopping(ctx)) {
		r.cfg.Links.ConnChanged(event.ConnStateOf("relay", r.cfg.Name, r.cfg.Base.Now(), err))
	}
}

// stopping reports whether a graceful or hard stop was requested.
func (r *relay) stopping(ctx context.Context) bool {
	return r.stoppedCtx.Err() != nil || ctx.Err() != nil
}

// open opens a publisher, retrying until it succeeds. It returns nil if the relay stops first.
func (r *relay) open(ctx context.Context) broker.Publisher {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.stoppedCtx, cancel)()

	for tries := 0; ; tries++ {
		publisher, err := r.cfg.Driver.OpenPublisher(ctx, r.cfg.Name, r.cfg.Window, r.settled, event.Flow{Links: r.cfg.Links, Clock: r.cfg.Base, Role: "relay"})
		r.reportConnState(ctx, err)
		if err == nil {
			return publisher
		}
		if !broker.Wait(ctx, broker.ReconnectBackoff.Delay(tries, rand.Float64())) {
			return nil
		}
	}
}

// closeTimeout limits the graceful close of a publisher with nothing in flight.
const closeTimeout = 5 * time.Second

// serve runs the lanes on one publisher, until it closes or the relay stops.
func (r *relay) serve(ctx context.Context, publisher broker.Publisher) {
	defer context.AfterFunc(ctx, publisher.Abort)()

	s := &session{publisher: publisher}
	var lanes sync.WaitGroup
	for _, l := range r.lanes {
		lanes.Go(func() { l.run(ctx, s) })
	}

	lanes.Wait()
	closeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()

	if r.killed.Load() {
		publisher.Abort()
	} else {
		_ = publisher.Close(closeCtx) // nothing is in flight, so a failed close is harmless
	}

	<-publisher.Done()
}

// session is one broker publisher, which the lanes share.
type session struct {
	publisher broker.Publisher
	mu        sync.Mutex // held while a lane publishes
}

// publish publishes one message. After an error, no settlement follows. It needs no context,
// because cancelling the relay's context aborts the publisher.
func (s *session) publish(token uint64, m *broker.Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.publisher.Publish(context.Background(), token, m)
}

// shouldCrash reports whether the relay is to crash at this point.
func (r *relay) shouldCrash(point Point) bool {
	if !r.killed.Load() && r.cfg.Kill != nil && r.cfg.Kill(point) {
		r.killed.Store(true)
	}
	return r.killed.Load()
}

// settled receives the outcomes of publishes, on the driver's goroutine or, after a failed publish,
// on a lane's.
func (r *relay) settled(settlements []broker.Settlement) {
	for i := range settlements {
		r.settle(&settlements[i])
	}
}

func (r *relay) settle(e *broker.Settlement) {
	ref := r.slots[e.Token]
	l := ref.lane
	claimed := &ref.lane.rows[ref.row]
	claimed.outcome = e.Outcome

	if e.Outcome != broker.Confirmed {
		r.cfg.Links.Unconfirmed("relay", e.Outcome, e.Reason)
	}

	claimed.duplicate = r.cfg.RelayTracker.settle(claimed.id, e.Outcome)
	r.reportOutcome(l, claimed, r.cfg.Base.Offset(e.At))
	r.freeSlots <- int(e.Token)
	l.inFlight.Done()
}

// reportOutcome reports an outcome to the observers. Returned is not a final outcome: the row stays
// unsent and is retried.
func (r *relay) reportOutcome(l *lane, claimed *row, at time.Duration) {
	scheduled, warmup := r.dueTime(claimed)
	confirmed := claimed.outcome == broker.Confirmed
	if r.cfg.Source.isOrders {
		r.cfg.Load.Settled(event.Settled{
			Seq: claimed.seq, Scheduled: scheduled, Sent: claimed.sent, At: at, Outcome: claimed.outcome, Warmup: warmup, Final: confirmed,
			Replay: claimed.duplicate,
		})
	}

	if confirmed && r.cfg.Relayed != nil {
		r.cfg.Relayed(Relayed{Lag: claimed.age + at - l.claimedAt, Warmup: warmup, Duplicate: claimed.duplicate})
	}
}

// dueTime returns when the row's message was due. An event that is not one of the run's messages
// is due at its send time.
func (r *relay) dueTime(claimed *row) (due time.Duration, warmup bool) {
	due = claimed.sent
	if r.cfg.Source.isOrders {
		due = r.cfg.Base.FromMicros(claimed.scheduledMicros)
	}
	return due, due < r.cfg.MeasureFrom
}
