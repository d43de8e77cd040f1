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

// ErrKilled is returned by Relay.Run after RelayConfig.Kill had it die.
var ErrKilled = errors.New("the relay was killed")

// Point is a moment between two steps of a relay, at which it can be made to die.
type Point uint8

const (
	_ Point = iota
	// AfterClaim: rows are claimed, none is published.
	AfterClaim
	// AfterPublish: all are written to the broker, answers are under way.
	AfterPublish
	// AfterConfirm: every answer is in, nothing is marked. The broker has the messages, the table does not know.
	AfterConfirm
	// AfterMark: the marks are committed.
	AfterMark
)

// RelayConfig is what a Relay needs.
type RelayConfig struct {
	Name         string // of its connection to the broker
	Driver       broker.Driver
	Pool         *pgxpool.Pool // each lane takes one connection while it has a batch
	Source       Source
	RelayTracker *RelayTracker // shared by the relays of one table
	Base         *event.Clock
	// MeasureFrom is the offset at which warm-up ends: what was due before it is warm-up.
	MeasureFrom time.Duration
	Window      int           // unsettled publishes of all lanes together, 1 to 1000
	Batch       int           // most rows of one claim, at least 1
	Lanes       int           // claims at once: while one waits for its confirms and marks, another publishes
	Poll        time.Duration // how long an idle lane waits before it looks again, woken or not
	Hold        time.Duration // longest wait for the answers to a claim's rows, and again for their marks; beyond it the connection is given up
	Wake        <-chan struct{}
	Load        event.LoadObserver // hears Sent and Settled of the run's own messages
	Relayed     func(Relayed)      // hears of each row that the broker confirmed, from many goroutines; it must not block
	Links       event.LinkObserver
	// Kill, when not nil, is asked at every Point; true makes the relay die there as a crashed process does: both kinds of
	// connections are cut, nothing is tidied up. It must be safe for concurrent use.
	Kill func(Point) bool

	// Deprecated: Use RelayTracker, which takes precedence.
	Book *RelayTracker
}

// Relayed is one row that the broker confirmed.
type Relayed struct {
	// Lag is from the writing of the row, by the server's clock just before its commit, to the confirm. It is made of the
	// row's age when it was claimed, which the server says, and the time since then on the run's clock, so no two clocks
	// are compared.
	Lag       time.Duration
	Warmup    bool
	Duplicate bool // confirmed before; the lag is that of the later confirm

	Table string
	Seq   int64         // -1 for an event that is not one of the run's messages
	At    time.Duration // of the confirm
}

// Defaults of a RelayConfig that callers may use.
const (
	// DefaultBatch is two of the usual windows: large enough that the cost of a claim is spread, small enough that it is
	// over in tens of milliseconds.
	DefaultBatch = 512
	DefaultLanes = 2
	DefaultPoll  = 100 * time.Millisecond
	DefaultHold  = 30 * time.Second
)

// SkipGrace is by how much relays that work side by side may overtake each other without one having skipped a row.
const SkipGrace = 5 * time.Second

// Relay publishes what its source's table holds unsent. Run it once; several relays may run on one table, in one process
// or in many.
type Relay struct {
	cfg       RelayConfig
	scanStart scanStart
	slots     []rowRef // by token
	free      chan int // indices of free slots
	lanes     []*lane

	stopped context.Context // ends when every lane is to finish the batch in its hands, and Run to return
	killed  atomic.Bool
	busy    chan struct{} // one token: a lane took a full batch, so there may be work for another
	marking time.Duration // bounds the writing of outcomes after a hard stop
}

// rowRef says which row of which lane a publish is for.
type rowRef struct {
	lane *lane
	row  int
}

func newRelay(stopped context.Context, cfg RelayConfig) *Relay {
	r := &Relay{
		cfg: cfg, slots: make([]rowRef, cfg.Window), free: make(chan int, cfg.Window), stopped: stopped, busy: make(chan struct{}, 1),
		marking: marksTimeout,
	}
	for i := range cfg.Window {
		r.free <- i
	}
	for range cfg.Lanes {
		r.lanes = append(r.lanes, newLane(r))
	}
	return r
}

// Run relays until it is stopped or ctx, the hard stop, ends; then what is unanswered is Unknown, and what was confirmed
// is still marked. It returns nil, or ErrKilled. A broker or database that is away is waited for.
func (r *Relay) Run(ctx context.Context) error {
	for opened := false; ; opened = true {
		epoch := r.open(ctx)
		if epoch == nil {
			return nil
		}
		if opened {
			r.cfg.Links.Reconnected("relay", r.cfg.Base.Now())
		}
		r.serve(ctx, epoch)
		if err := epoch.Err(); err != nil && !r.killed.Load() {
			r.linked(ctx, err)
		}
		switch {
		case r.killed.Load():
			return ErrKilled
		case r.over(ctx):
			return nil
		}
	}
}

// linked tells what came of a connection, unless that was cut on purpose.
func (r *Relay) linked(ctx context.Context, why error) {
	if why == nil || ctx.Err() == nil && !r.over(ctx) {
		r.cfg.Links.Linked(event.LinkOf("relay", r.cfg.Name, r.cfg.Base.Now(), why))
	}
}

// over reports whether the relay was asked to end, in either way.
func (r *Relay) over(ctx context.Context) bool { return r.stopped.Err() != nil || ctx.Err() != nil }

// open tries until an epoch is open; nil when the relay is to end.
func (r *Relay) open(ctx context.Context) broker.Publisher {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.stopped, cancel)()
	for tries := 0; ; tries++ {
		epoch, err := r.cfg.Driver.OpenPublisher(ctx, r.cfg.Name, r.cfg.Window, r.settled, event.Flow{Links: r.cfg.Links, Base: r.cfg.Base, Role: "relay"})
		r.linked(ctx, err)
		if err == nil {
			return epoch
		}
		if !broker.Wait(ctx, broker.Reconnect.Delay(tries, rand.Float64())) {
			return nil
		}
	}
}

// closeTimeout bounds the orderly end of an epoch on which nothing is unanswered.
const closeTimeout = 5 * time.Second

// serve runs the lanes on one epoch, until it ends or the relay is to.
func (r *Relay) serve(ctx context.Context, epoch broker.Publisher) {
	defer context.AfterFunc(ctx, epoch.Abort)()
	s := &session{epoch: epoch}
	var lanes sync.WaitGroup
	for _, l := range r.lanes {
		lanes.Go(func() { l.run(ctx, s) })
	}
	lanes.Wait()
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	if r.killed.Load() {
		epoch.Abort()
	} else {
		_ = epoch.Close(closing) // nothing is open, so one that fails to close has cost nothing
	}
	<-epoch.Done()
}

// session is one epoch, which the lanes share.
type session struct {
	epoch broker.Publisher
	turn  sync.Mutex // held by the lane that writes
}

// publish writes one message and says what becomes of it when no settlement will. The end of the relay's context aborts the
// epoch, so the write needs no watch of its own.
func (s *session) publish(token uint64, m *broker.Message) error {
	s.turn.Lock()
	defer s.turn.Unlock()
	return s.epoch.Publish(context.Background(), token, m)
}

// kill asks whether to die at this point.
func (r *Relay) kill(at Point) bool {
	if !r.killed.Load() && r.cfg.Kill != nil && r.cfg.Kill(at) {
		r.killed.Store(true)
	}
	return r.killed.Load()
}

// settled hears the outcomes of publishes, from the driver's goroutine or, where nothing was settled, from a lane.
func (r *Relay) settled(answers []broker.Settlement) {
	for i := range answers {
		r.settle(&answers[i])
	}
}

func (r *Relay) settle(e *broker.Settlement) {
	to := r.slots[e.Token]
	l, w := to.lane, &to.lane.rows[to.row]
	w.outcome = e.Outcome
	if e.Outcome != broker.Confirmed {
		r.cfg.Links.Unconfirmed("relay", e.Outcome, e.Reason)
	}
	w.duplicate = r.cfg.RelayTracker.settle(w.id, e.Outcome)
	r.announce(l, w, r.cfg.Base.Offset(e.At))
	r.free <- int(e.Token)
	l.open.Done()
}

// announce tells the observers of an outcome. A row that is returned is not final: it stays unsent and is tried again.
func (r *Relay) announce(l *lane, w *row, at time.Duration) {
	scheduled, warmup := r.schedule(w)
	confirmed := w.outcome == broker.Confirmed
	if r.cfg.Source.orders {
		r.cfg.Load.Settled(event.Settled{
			Seq: w.seq, Scheduled: scheduled, Sent: w.sent, At: at, Outcome: w.outcome, Warmup: warmup, Final: confirmed,
			Replay: w.duplicate,
		})
	}
	if confirmed && r.cfg.Relayed != nil {
		r.cfg.Relayed(Relayed{
			Lag: w.age + at - l.claimed, Warmup: warmup, Duplicate: w.duplicate, Table: r.cfg.Source.table, Seq: w.seq, At: at,
		})
	}
}

// schedule returns when the row's message was due; an event that is not the run's own was due when its publish began.
func (r *Relay) schedule(w *row) (due time.Duration, warmup bool) {
	if due = w.sent; r.cfg.Source.orders {
		due = r.cfg.Base.FromMicros(w.micros)
	}
	return due, due < r.cfg.MeasureFrom
}
