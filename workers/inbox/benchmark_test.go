//go:build servers

package inbox

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// The benchmark load. Every strategy gets the same number of callers and connections.
const (
	benchCallers = 1024
	benchConns   = 16
	benchLanes   = 4
	benchLinger  = time.Millisecond
	// benchWarmup is the number of warm-up messages. The server replans a statement for its first
	// five executions on a connection, which would dominate a short benchmark.
	benchWarmup = 12 * defaultBatchSize
	// benchGCPercent makes the garbage collector run less often, because the prepared messages form
	// a heap that no real service has.
	benchGCPercent = 400
)

// BenchmarkApply measures first-time effects over 1000 SKUs and on one hot SKU. All strategies use
// the same callers and the same pool.
func BenchmarkApply(b *testing.B) {
	for _, skus := range []int{1000, 1} {
		for _, callers := range []int{256, 1024} {
			for _, name := range []string{StrategyTransaction, StrategyStatement, StrategyBatch} {
				b.Run(fmt.Sprintf("skus=%d/callers=%d/%s", skus, callers, name), func(b *testing.B) {
					db := benchDB(b, skus)
					benchmarkApply(b, benchInbox(b, name, db.Pool()), skus, callers)
				})
			}
		}
	}
}

// BenchmarkBatchAndItsSQL alternates between the batch strategy and a bare loop that sends the same
// statement with prebuilt arrays. The loop shows what the strategy would achieve if batching
// messages and returning results were free. Disk speed varies more from second to second than the
// two differ, so a turn of b.N messages should take a second, and both use one schema.
func BenchmarkBatchAndItsSQL(b *testing.B) {
	const skus, turns = 1000, 4 // per side, after one warm-up turn
	defer debug.SetGCPercent(debug.SetGCPercent(benchGCPercent))
	pool := benchDB(b, skus).Pool()
	batch := newBatch(b, pool, BatchOptions{Lanes: benchLanes, Linger: benchLinger})
	var took [2]time.Duration
	for i := range 2 + 2*turns {
		from, bare := i*b.N, (i+1)/2%2 // A B, then B A A B
		var send func()
		if bare == 1 {
			ready := allArrays(b, from, b.N, skus)
			send = func() { loop(b, pool, ready) }
		} else {
			claims := benchClaims(from, b.N, skus)
			send = func() { feed(b, batch, benchCallers, claims) }
		}
		started := time.Now()
		send()
		if i >= 2 {
			took[bare] += time.Since(started)
		}
	}
	b.ReportMetric(float64(turns*b.N)/took[0].Seconds(), "msg/s")
	b.ReportMetric(float64(turns*b.N)/took[1].Seconds(), "sql-msg/s")
}

// BenchmarkRetention measures what a claim retention of one second costs the batch strategy.
func BenchmarkRetention(b *testing.B) {
	for _, policy := range []string{RetainAll, RetainDelete, RetainPartitions} {
		b.Run(policy, func(b *testing.B) { benchmarkRetention(b, policy) })
	}
}

func benchmarkRetention(b *testing.B, policy string) {
	b.Helper()
	const skus, every = 1000, 250 * time.Millisecond
	settings := postgres.Settings{SKUs: skus, InitialStock: 1 << 40}
	if policy == RetainPartitions {
		settings.InboxPartition = every
	}
	db := postgrestest.NewSized(b, settings, benchConns+1)
	purges := NewRetention(RetentionConfig{DB: db, Policy: policy, Keep: time.Second, Every: every, Gone: func([]int64) {}})
	if policy != RetainAll {
		ctx, stop := context.WithCancel(b.Context())
		var purging sync.WaitGroup
		purging.Go(func() { purges.Run(ctx) })
		defer purging.Wait()
		defer stop()
	}
	before := must.Get(db.Stats(b.Context()))(b)
	benchmarkApply(b, dueNow{benchInbox(b, StrategyBatch, db.Pool())}, skus, benchCallers)
	after := must.Get(db.Stats(b.Context()))(b)
	b.ReportMetric(float64(after.Since(before).WALBytes)/float64(benchWarmup+b.N), "WAL-B/msg")
	b.ReportMetric(purges.Counts().Longest.Seconds(), "longest-purge-sec")
	if b.Elapsed() > 2*time.Second && policy != RetainAll && purges.Counts().Claims == 0 {
		b.Error("no claim was forgotten")
	}
}

// dueNow gives each message an id whose due time is when it is applied, because a claim's age is
// derived from its id.
type dueNow struct{ Inbox }

func (d dueNow) Apply(ctx context.Context, c Claim) (event.Result, error) {
	c.MessageID = envelope.Identity{Run: "test", Seq: c.Seq}.MessageID(time.Now())
	return d.Inbox.Apply(ctx, c)
}

func benchDB(b *testing.B, skus int) *postgres.DB {
	b.Helper()
	return postgrestest.NewSized(b, postgres.Settings{SKUs: skus, InitialStock: 1 << 40}, benchConns)
}

func benchInbox(b *testing.B, strategy string, pool *pgxpool.Pool) Inbox {
	b.Helper()
	if strategy == StrategyBatch {
		return newBatch(b, pool, BatchOptions{Lanes: benchLanes, Linger: benchLinger})
	}
	return strategies[strategy](b, pool)
}

func benchClaim(seq int64, skus int) Claim {
	c := claim(seq)
	c.SKU = postgres.SKU(int(seq*7919) % skus)
	return c
}

func benchClaims(from, n, skus int) []Claim {
	claims := make([]Claim, n)
	for i := range claims {
		claims[i] = benchClaim(int64(from+i), skus)
	}
	return claims
}

func benchmarkApply(b *testing.B, apply Inbox, skus, callers int) {
	b.Helper()
	defer debug.SetGCPercent(debug.SetGCPercent(benchGCPercent))
	claims := benchClaims(0, benchWarmup+b.N, skus)
	feed(b, apply, callers, claims[:benchWarmup])
	b.ReportAllocs()
	b.ResetTimer()
	feed(b, apply, callers, claims[benchWarmup:])
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "msg/s")
}

// feed applies the claims. Each caller works sequentially.
func feed(b *testing.B, apply Inbox, callers int, claims []Claim) {
	b.Helper()
	var next atomic.Int64
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(claims); i = int(next.Add(1)) - 1 {
				if got, err := apply.Apply(b.Context(), claims[i]); err != nil || got != event.Applied {
					b.Errorf("message %d is %v, %v", claims[i].Seq, got, err)
					return
				}
			}
		})
	}
	all.Wait()
}

// arrays are the bare loop's messages for one full batch.
type arrays struct {
	ids, refusals        []pgtype.UUID
	seqs                 []int64
	instances, counts    []int32
	skus, orders, causes []string
	refuse               []bool
}

func benchArrays(tb testing.TB, from, n, skus int) (a arrays) {
	tb.Helper()
	for seq := from; seq < from+n; seq++ {
		c := benchClaim(int64(seq), skus)
		var id pgtype.UUID
		must.Do(tb, id.Scan(c.MessageID))
		a.ids, a.refusals, a.seqs = append(a.ids, id), append(a.refusals, id), append(a.seqs, c.Seq)
		a.instances, a.counts = append(a.instances, 0), append(a.counts, int32(c.Count))
		a.skus, a.orders, a.causes = append(a.skus, c.SKU), append(a.orders, c.OrderID), append(a.causes, c.CorrelationID)
		a.refuse = append(a.refuse, false)
	}
	return a
}

// allArrays returns n messages in full batches.
func allArrays(tb testing.TB, from, n, skus int) (all []arrays) {
	tb.Helper()
	for i := 0; i < n; i += defaultBatchSize {
		all = append(all, benchArrays(tb, from+i, min(defaultBatchSize, n-i), skus))
	}
	return all
}

func loop(b *testing.B, pool *pgxpool.Pool, ready []arrays) {
	b.Helper()
	var next atomic.Int64
	var all sync.WaitGroup
	for range benchLanes {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(ready); i = int(next.Add(1)) - 1 {
				a := &ready[i]
				var applied, refused []int64
				err := pool.QueryRow(b.Context(), sqlApplyBatch, a.ids, a.seqs, a.instances, a.skus, a.counts, a.refuse,
					a.refusals, a.orders, a.causes, TypeStockRefused).Scan(&applied, &refused)
				if err != nil || len(applied) != len(a.ids) {
					b.Errorf("%d of %d applied, %v", len(applied), len(a.ids), err)
					return
				}
			}
		})
	}
	all.Wait()
}
