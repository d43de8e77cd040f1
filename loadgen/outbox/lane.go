package outbox

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/sys/defect"
)

// lane is one goroutine that processes batches in sequence: claim, publish, wait for the confirms,
// mark.
type lane struct {
	relay           *relay
	rows            []row          // sized for a full batch; a claim fills a prefix
	claimedAt       time.Duration  // when the current batch was claimed
	inFlight        sync.WaitGroup // in-flight publishes
	outcomes        rowOutcomes
	outcomesPending bool // outcomes have not been written yet
}

func newLane(r *relay) *lane { return &lane{relay: r, rows: make([]row, r.cfg.Batch)} }

// run processes batches until the session's publisher closes or the relay stops.
func (l *lane) run(ctx context.Context, s *session) {
	idle := time.NewTimer(0)
	defer idle.Stop()

	for failures := 0; l.running(ctx, s); {
		l.relay.cfg.RelayTracker.busyLanes.Add(1)
		n, err := l.runBatch(ctx, s)
		l.relay.cfg.RelayTracker.busyLanes.Add(-1)

		switch {
		case err != nil:
			failures++
			l.sleep(ctx, s, idle, databaseBackoff.Delay(failures-1, rand.Float64()), nil)
		case n < len(l.rows): // no more rows are due; wait for several to gather, since one claim per new row would dominate the cost
			failures = 0
			l.sleep(ctx, s, idle, l.relay.cfg.Poll, l.relay.cfg.wake)
		default:
			failures = 0
		}
	}

	if l.outcomesPending && !l.relay.killed.Load() {
		l.writePending(ctx)
	}
}

// databaseBackoff spaces the attempts to reach an unresponsive database.
var databaseBackoff = broker.Backoff{Min: 20 * time.Millisecond, Max: time.Second}

func (l *lane) running(ctx context.Context, s *session) bool {
	select {
	case <-s.publisher.Done():
		return false
	default:
		return !l.relay.killed.Load() && !l.relay.stopping(ctx)
	}
}

// sleep waits for the given time, or for a wake-up.
func (l *lane) sleep(ctx context.Context, s *session, idle *time.Timer, wait time.Duration, wake <-chan struct{}) {
	idle.Reset(wait)
	select {
	case <-idle.C:
	case <-wake:
	case <-l.relay.moreRows:
	case <-s.publisher.Done():
	case <-l.relay.stoppedCtx.Done():
	case <-ctx.Done():
	}
}

// runBatch processes one batch and returns its number of rows. Errors come from the database or the
// pool.
func (l *lane) runBatch(ctx context.Context, s *session) (n int, err error) {
	conn, err := l.relay.cfg.Pool.Acquire(ctx)
	if err != nil {
		return 0, err
	}
	defer conn.Release() // the pool discards a connection that is closed or in a transaction

	if l.outcomesPending {
		if err := l.writeOutcomes(ctx, conn.Conn()); err != nil {
			return 0, err
		}
	}

	if n, err = l.claim(ctx, conn.Conn()); err != nil || n == 0 {
		return n, err
	}
	return n, l.publishAndMark(ctx, s, conn, l.rows[:n])
}

// claim claims rows from the scan start (see scanStart) or, in a sweep, from the beginning of the
// table.
func (l *lane) claim(ctx context.Context, conn *pgx.Conn) (n int, err error) {
	r := l.relay
	started := time.Now()
	from, sweep := r.scanStart.forClaim(started)
	n, now, err := claim(ctx, conn, &r.cfg.Source, from, l.rows)
	if err != nil {
		return 0, err
	}

	l.claimedAt = r.cfg.Base.Now()
	r.scanStart.update(sweep, l.rows[:n], now)
	if sweep {
		r.scanStart.swept(time.Now(), time.Since(started))
	}

	if n > 0 {
		r.cfg.RelayTracker.claims.Add(1)
		r.cfg.RelayTracker.claimed.Add(int64(n))
	}

	if n == len(l.rows) {
		trySignal(r.moreRows)
	}
	return n, nil
}

// publishAndMark publishes the claimed rows, waits for the broker's responses and writes the outcomes.
func (l *lane) publishAndMark(ctx context.Context, s *session, conn *pgxpool.Conn, rows []row) error {
	if l.relay.shouldCrash(AfterClaim) {
		return l.crash(s, conn)
	}

	holdTimer := time.AfterFunc(l.relay.cfg.Hold, s.publisher.Abort)
	l.publish(ctx, s, rows)
	if l.relay.shouldCrash(AfterPublish) {
		holdTimer.Stop()
		return l.crash(s, conn)
	}

	l.inFlight.Wait() // bounded: holdTimer aborts the publisher, which settles every publish
	holdTimer.Stop()
	if l.relay.shouldCrash(AfterConfirm) {
		return l.crash(s, conn)
	}

	l.outcomes.classify(rows, rand.Float64)
	l.outcomesPending = true
	err := l.writeOutcomes(ctx, conn.Conn())
	if err != nil {
		l.relay.cfg.RelayTracker.lostClaims.Add(1)
		return err
	}

	if l.relay.shouldCrash(AfterMark) {
		return l.crash(s, conn)
	}
	return nil
}

// crash cuts the connections, like a process crash. The broker connection goes first: other relays
// can claim the rows as soon as the database connection is gone, and the rows count as in flight
// here until the driver has settled them.
func (l *lane) crash(s *session, conn *pgxpool.Conn) error {
	s.publisher.Abort()
	l.inFlight.Wait()
	_ = conn.Hijack().PgConn().Conn().Close() // removes the connection from the pool, and closes it without a Terminate message
	return errKilled
}

// publish publishes the rows through the confirm window. If the publisher closes, the remaining
// rows are left unchanged.
func (l *lane) publish(ctx context.Context, s *session, rows []row) {
	for i := range rows {
		select {
		case token := <-l.relay.freeSlots:
			l.send(s, i, token)
		case <-s.publisher.Done():
			return
		case <-ctx.Done():
			return
		}

		if l.relay.killed.Load() {
			return
		}
	}
}

// send publishes one row. It reports the Sent event before it writes the message, because the
// confirm could otherwise be reported first.
func (l *lane) send(s *session, i, token int) {
	r := l.relay
	claimed := &l.rows[i]
	r.slots[token] = rowRef{l, i}
	claimed.sent = r.cfg.Base.Now()
	claimed.message.Headers.SentAt = r.cfg.Base.Micros(claimed.sent)

	isRepublish := r.cfg.RelayTracker.publish(claimed.id)
	if r.cfg.Source.isOrders {
		scheduled, warmup := r.dueTime(claimed)
		r.cfg.Load.Sent(event.Sent{Seq: claimed.seq, Scheduled: scheduled, At: claimed.sent, Republish: isRepublish, Relayed: true, Warmup: warmup})
	}

	l.inFlight.Add(1)
	if defect.MarkedUnpublished.IsOn() && !r.cfg.Source.isOrders && claimed.id[15]%3 == 0 {
		r.settled([]broker.Settlement{{Token: uint64(token), Outcome: broker.Confirmed, At: time.Now()}})
		return
	}
	if err := s.publish(uint64(token), &claimed.message); err != nil { // the broker may still have received the message
		r.settled([]broker.Settlement{{Token: uint64(token), Outcome: broker.Unknown, At: time.Now(), Reason: err.Error()}})
	}
}

// defaultMarkTimeout limits the writing of outcomes after a hard stop. Writing them is worth the
// wait, because a confirmed row that stays unmarked is published again.
const defaultMarkTimeout = 5 * time.Second

// writeOutcomes writes the batch's outcomes, which stay pending until it succeeds. If the claim's
// transaction is lost, they are written in a new one before this lane claims again, but another
// lane may claim and republish the same rows first. To avoid such duplicates, the timeout is long:
// a stalled database gets at least RelayConfig.Hold before the transaction is given up.
func (l *lane) writeOutcomes(ctx context.Context, conn *pgx.Conn) error {
	ctx, release := broker.WithGracePeriod(ctx, l.relay.markTimeout)
	defer release()
	ctx, cancel := context.WithTimeout(ctx, max(l.relay.markTimeout, l.relay.cfg.Hold))
	defer cancel()
	if err := l.outcomes.write(ctx, conn, &l.relay.cfg.Source); err != nil {
		return err
	}
	l.outcomesPending = false
	l.relay.cfg.RelayTracker.mark(l.outcomes.confirmed)
	return nil
}

// writePending writes the pending outcomes when the lane ends, if the database responds in time.
func (l *lane) writePending(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.relay.markTimeout)
	defer cancel()
	conn, err := l.relay.cfg.Pool.Acquire(ctx)
	if err != nil {
		return // the rows stay unsent and are published again
	}
	defer conn.Release()
	_ = l.writeOutcomes(ctx, conn.Conn()) // on failure, too, the rows are published again
}
