package outbox

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/loadgen/publish"
)

// WriterConfig configures a writer.
type WriterConfig struct {
	Pool      *pgxpool.Pool // one connection for each writer
	Base      *event.Clock  // the run's clock; all times are offsets on it
	Factory   *publish.Factory
	Writers   int              // number of concurrent transactions
	Gather    int              // maximum number of orders per transaction, at least 1
	ShedAfter time.Duration    // an arrival that is not written within this time is shed
	CatchUp   *publish.CatchUp // nil sends late arrivals at once
	event     bool             // also write each order's event to the outbox
	// Load receives each arrival, and a Shed event for those that are not written: after ShedAfter,
	// at a hard stop, or because the database rejects them.
	Load event.LoadObserver
	// Written is called for each committed order, with the start of its first attempt. Refused is
	// called for each order that the database rejects permanently, with its error. Both are called
	// concurrently and must not block.
	Written func(a publish.Arrival, started time.Duration)
	Refused func(seq int64, why error)
}

// maxBacklog limits the arrivals that wait for a writer, 24 bytes each; further ones are shed
// immediately. It equals the limit of publish.Publisher, so that all modes shed alike.
const maxBacklog = 1 << 18

// writer writes orders as they arrive. An order gets its own transaction if a writer is free;
// orders that have to wait are batched. Offer never blocks. Run must be called for anything to be
// written.
type writer struct {
	cfg        WriterConfig
	backlog    chan publish.Arrival
	unresolved atomic.Int64
}

// newWriter returns a writer.
func newWriter(cfg WriterConfig) *writer {
	return &writer{cfg: cfg, backlog: make(chan publish.Arrival, maxBacklog)}
}

// Offer submits one arrival, or sheds it if the backlog is full. It is safe for concurrent use.
func (w *writer) Offer(a publish.Arrival) {
	w.cfg.Load.Arrived(event.Arrival(a))
	select {
	case w.backlog <- a:
	default:
		w.shed(a)
	}
}

func (w *writer) shed(a publish.Arrival) { w.cfg.Load.Shed(a.Seq, w.cfg.Base.Now()) }

// Finish signals that there are no more arrivals. Offer must not be called afterwards.
func (w *writer) Finish() { close(w.backlog) }

// Unresolved returns the number of orders whose write has an unknown outcome: their COMMIT got no
// response, and a hard stop came before another attempt could succeed. Only the tables show whether
// they were written.
func (w *writer) Unresolved() int64 { return w.unresolved.Load() }

// Run writes until Finish has been called and the backlog is empty. If ctx is done (a hard stop),
// it stops writing, but still waits for Finish. It returns nil: an order that the database rejects
// is shed, and the others are written.
func (w *writer) Run(ctx context.Context) error {
	var goroutines sync.WaitGroup
	batches := make(chan []publish.Arrival) // unbuffered: a send succeeds only when a writer is free
	for range w.cfg.Writers {
		goroutines.Go(func() {
			for batch := range batches {
				w.write(ctx, batch, false)
			}
		})
	}

	admitted := make(chan publish.Arrival, w.cfg.Gather) // holds one full batch
	goroutines.Go(func() {
		defer close(admitted)
		w.pace(ctx, admitted)
	})

	goroutines.Go(func() {
		defer close(batches)
		w.dispatch(ctx, admitted, batches)
	})

	goroutines.Wait()
	return nil
}

// pace forwards arrivals at the pace of the catch-up policy, and sheds the rest.
func (w *writer) pace(ctx context.Context, admitted chan<- publish.Arrival) {
	for a := range w.backlog {
		if ctx.Err() == nil && w.cfg.CatchUp.Wait(ctx, a.Scheduled, w.cfg.Base.Now()-a.Scheduled) {
			admitted <- a // never blocks forever: dispatch receives until the channel is closed
		} else {
			w.shed(a)
		}
	}
}

// dispatch passes admitted arrivals to the next free writer, or sheds them if none is free in time.
// It is a separate goroutine, so arrivals are shed on time even while every writer hangs.
func (w *writer) dispatch(ctx context.Context, admitted <-chan publish.Arrival, batches chan<- []publish.Arrival) {
	timer := time.NewTimer(0)
	defer timer.Stop()

	for a := range admitted {
		waiting := []publish.Arrival{a}
		for len(waiting) < w.cfg.Gather && len(admitted) > 0 { // the receive cannot block: this goroutine is the only receiver
			waiting = append(waiting, <-admitted)
		}

		for len(waiting) > 0 {
			timer.Reset(waiting[0].Scheduled + w.cfg.ShedAfter - w.cfg.Base.Now())
			select {
			case batches <- waiting:
				waiting = nil
			case <-timer.C:
				waiting = w.shedExpired(waiting)
			case <-ctx.Done():
				w.giveUp(waiting, false)
				waiting = nil
			}
		}
	}
}

// tryTimeout limits one attempt to write. If the server freezes, the writer drops its connection
// and retries, rather than hanging forever.
const tryTimeout = 10 * time.Second

// write retries until the orders are committed, shed or permanently rejected. maybeWritten means
// that an earlier COMMIT got no response. Such orders are not shed, because they may exist already;
// the next attempt skips those that do.
func (w *writer) write(ctx context.Context, batch []publish.Arrival, maybeWritten bool) {
	started := w.cfg.Base.Now()
	for tries := 1; ; tries++ {
		err := postgres.CommitError(w.send(ctx, batch))
		if err == nil {
			for _, a := range batch {
				w.cfg.Written(a, started)
			}
			return
		}

		maybeWritten = maybeWritten || errors.Is(err, postgres.ErrCommitUnknown)
		if postgres.Classify(err) != postgres.Transient {
			w.handleRefusal(ctx, batch, maybeWritten, err)
			return
		}

		if !maybeWritten {
			batch = w.shedExpired(batch)
		}

		if len(batch) == 0 || !broker.Wait(ctx, databaseBackoff.Delay(tries-1, rand.Float64())) {
			w.giveUp(batch, maybeWritten)
			return
		}
	}
}

// handleRefusal handles a permanent error. It may be caused by a single order, so the batch is bisected
// to isolate that order and write the others.
func (w *writer) handleRefusal(ctx context.Context, batch []publish.Arrival, maybeWritten bool, err error) {
	if half := len(batch) / 2; half > 0 {
		w.write(ctx, batch[:half], maybeWritten)
		w.write(ctx, batch[half:], maybeWritten)
		return
	}
	w.cfg.Refused(batch[0].Seq, err)
	w.giveUp(batch, maybeWritten)
}

// send writes the orders atomically.
func (w *writer) send(ctx context.Context, batch []publish.Arrival) error {
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	conn, err := postgres.Acquire(ctx, w.cfg.Pool)
	if err != nil {
		return err
	}
	defer conn.Release()
	return conn.SendBatch(ctx, w.cfg.statements(batch)).Close()
}

// shedExpired sheds the arrivals that have exceeded ShedAfter, and returns the rest. The batch is
// sorted by due time.
func (w *writer) shedExpired(batch []publish.Arrival) []publish.Arrival {
	for now := w.cfg.Base.Now(); len(batch) > 0 && now >= batch[0].Scheduled+w.cfg.ShedAfter; batch = batch[1:] {
		w.shed(batch[0])
	}
	return batch
}

func (w *writer) giveUp(batch []publish.Arrival, maybeWritten bool) {
	if maybeWritten {
		w.unresolved.Add(int64(len(batch)))
		return
	}
	for _, a := range batch {
		w.shed(a)
	}
}

// The two statements are pipelined, which makes them one transaction and one round trip. They skip
// an order and event that already exist because an earlier COMMIT succeeded without a response.
const (
	sqlWriteOrders = `
insert into orders (instance, id, seq, placed_at, sku, count)
select $1, id::uuid, seq, placed_at, sku, count
  from unnest($2::text[], $3::bigint[], $4::timestamptz[], $5::text[], $6::int[]) as o (id, seq, placed_at, sku, count)
    on conflict (id) do nothing`

	sqlWriteEvents = `
insert into outbox (instance, id, seq, scheduled_at, message_id, type, routing_key, correlation_id, trace_parent, body)
select $1, id::uuid, seq, scheduled_at, nullif(message_id, '')::uuid, type, routing_key, correlation_id, trace_parent, body
  from unnest($2::text[], $3::bigint[], $4::timestamptz[], $5::text[], $6::text[], $7::text[], $8::text[], $9::text[], $10::bytea[])
    as e (id, seq, scheduled_at, message_id, type, routing_key, correlation_id, trace_parent, body)
    on conflict (id) do nothing`
)

// orderBatch holds the orders of one transaction in columns, with their events if those are
// written.
type orderBatch struct {
	ids    []string
	seqs   []int64
	placed []time.Time
	skus   []string
	counts []int32

	messageIDs, types, keys, correlations, traces []string
	bodies                                        [][]byte
}

// statements builds the statements that write orders. Each attempt needs new ones, because pgx
// binds a batch to the connection that sent it.
func (c *WriterConfig) statements(batch []publish.Arrival) *pgx.Batch {
	var columns orderBatch
	var statements pgx.Batch

	for _, a := range batch {
		columns.addOrder(c, a)
		if c.event {
			columns.addEvent(c, a)
		}
	}

	statements.Queue(sqlWriteOrders, c.Factory.Instance, columns.ids, columns.seqs, columns.placed, columns.skus, columns.counts)
	if c.event {
		statements.Queue(sqlWriteEvents, c.Factory.Instance, columns.ids, columns.seqs, columns.placed, columns.messageIDs, columns.types, columns.keys, columns.correlations, columns.traces, columns.bodies)
	}
	return &statements
}

func (b *orderBatch) addOrder(c *WriterConfig, a publish.Arrival) {
	identity := envelope.Identity{Run: c.Factory.Run, Instance: c.Factory.Instance, Seq: a.Seq}
	sku, count := c.Factory.Order(a.Seq)
	b.ids = append(b.ids, identity.MessageID(c.Base.Wall(a.Scheduled)))
	b.seqs = append(b.seqs, a.Seq)
	b.skus = append(b.skus, sku)
	b.counts = append(b.counts, int32(count))
	// Truncated to microseconds like the headers, so that relayed and directly published messages
	// match.
	b.placed = append(b.placed, time.UnixMicro(c.Base.Micros(a.Scheduled)))
}

func (b *orderBatch) addEvent(c *WriterConfig, a publish.Arrival) {
	var m broker.Message
	c.Factory.Make(&m, nil, a.Seq, a.Scheduled, a.Scheduled)
	b.messageIDs = append(b.messageIDs, m.MessageID)
	b.types = append(b.types, m.Type)
	b.keys = append(b.keys, m.RoutingKey)
	b.correlations = append(b.correlations, m.CorrelationID)
	b.traces = append(b.traces, m.Headers.TraceParent)
	b.bodies = append(b.bodies, m.Body)
}
