//go:build servers

package inbox

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// conformInOrder runs a test once for each strategy that checks the order of events.
func conformInOrder(t *testing.T, o Order, test func(*bench)) {
	t.Helper()
	for _, name := range []string{StrategyTransaction, StrategyBatch} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := postgrestest.NewSized(t, plenty, 10)
			box := must.Get(New(name, db.Pool(), BatchOptions{Order: o}))(t)
			t.Cleanup(func() { _ = Close(t.Context(), box) }) // nothing waits by now
			test(&bench{T: t, db: db, inbox: box})
		})
	}
}

// version returns the claim of an order's event. Its sequence is 100 times the order's number, plus
// the version.
func version(order, v int64) Claim {
	c := claim(100*order + v)
	c.OrderID, c.Version = fmt.Sprint("order-", order), v
	return c
}

// breaches returns the changes in the order log that did not advance to the next version.
func (b *bench) breaches() (all []postgres.OrderBreach) {
	b.Helper()
	must.Do(b, b.db.OrderBreaches(b.Context(), func(o postgres.OrderBreach) error { all = append(all, o); return nil }))
	return all
}

func (b *bench) wantBreaches(want ...postgres.OrderBreach) {
	b.Helper()
	if got := b.breaches(); !slices.Equal(got, want) {
		b.Errorf("the order log has the breaches %+v, want %+v", got, want)
	}
}

func TestAsTheyComeLetsAStateGoBackAndTheLogShowsIt(t *testing.T) {
	t.Parallel()
	conformInOrder(t, AsTheyCome, func(b *bench) {
		b.want(version(1, 1), event.Applied)
		b.want(version(1, 3), event.Applied)
		b.want(version(1, 2), event.Applied)
		b.want(version(1, 3), event.Duplicate)
		b.wantBreaches(postgres.OrderBreach{Seq: 103, Before: 1, Version: 3}, postgres.OrderBreach{Seq: 102, Before: 3, Version: 2})
		b.wantState(state{claims: 3, reservedRows: 3, available: 1994, reserved: 6})
	})
}

func TestNewestOnlyIgnoresWhatWasOvertaken(t *testing.T) {
	t.Parallel()
	conformInOrder(t, NewestOnly, func(b *bench) {
		b.want(version(1, 1), event.Applied)
		b.want(version(1, 3), event.Applied)
		b.want(version(1, 2), event.Ignored)
		b.want(version(1, 2), event.Duplicate)
		b.want(version(2, 1), event.Applied) // another order has its own state
		b.wantBreaches(postgres.OrderBreach{Seq: 103, Before: 1, Version: 3})
		b.wantState(state{claims: 4, reservedRows: 3, available: 1994, reserved: 6})
	})
}

func TestGaplessPutsOffWhatIsEarlyAndChangesNothing(t *testing.T) {
	t.Parallel()
	conformInOrder(t, Gapless, func(b *bench) {
		b.want(version(1, 1), event.Applied)
		_, err := b.inbox.Apply(b.Context(), version(1, 4))
		gap, early := errors.AsType[*GapError](err)
		if !early || gap.Reached != 1 || gap.Missing() != 2 {
			b.Fatalf("version 4 after 1 gave %v", err)
		}
		b.wantState(state{claims: 1, reservedRows: 1, available: 1998, reserved: 2})
		for v := range int64(3) {
			b.want(version(1, 2+v), event.Applied)
		}
		b.want(version(1, 4), event.Duplicate)
		b.wantBreaches()
	})
}

func TestARefusalTakesItsTurnToo(t *testing.T) {
	t.Parallel()
	conformInOrder(t, Gapless, func(b *bench) {
		refused := version(1, 1)
		refused.Refuse = true
		b.want(refused, event.Refused)
		b.want(version(1, 2), event.Applied)
		b.wantBreaches()
	})
}

func TestVersionsOfOneBatchFollowEachOther(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		order Order
		want  []event.Result
	}{
		"gapless": {Gapless, []event.Result{event.Applied, event.Applied, event.Applied}},
		"newest":  {NewestOnly, []event.Result{event.Applied, event.Applied, event.Applied}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, _ := setupBatch(t, plenty, BatchOptions{Size: 3, Linger: long, Lanes: 1, Order: row.order})
			b.wantResults(b.together(version(1, 3), version(1, 1), version(1, 2)), row.want...)
			b.wantBreaches()
		})
	}
}

func TestBatch_secondEventOfAVersionIsIgnoredAndFillsNoGap(t *testing.T) {
	t.Parallel()
	again := version(1, 99) // for another id
	again.Version = 1
	b, _ := setupBatch(t, plenty, BatchOptions{Size: 3, Linger: long, Lanes: 1, Order: Gapless})
	got := b.together(version(1, 1), again, version(1, 3))
	b.wantResults(got, event.Applied, event.Ignored)
	if _, isEarly := errors.AsType[*GapError](got[2].err); !isEarly {
		t.Errorf("version 3 after 1 and 1 gave %v, %v", got[2].result, got[2].err)
	}
	b.wantBreaches()
}

func TestBatch_newestOnlyIgnoresSecondEventOfAVersion(t *testing.T) {
	t.Parallel()
	again := version(1, 99) // for another id
	again.Version = 1
	b, _ := setupBatch(t, plenty, BatchOptions{Size: 3, Linger: long, Lanes: 1, Order: NewestOnly})
	b.wantResults(b.together(version(1, 1), again, version(1, 3)), event.Applied, event.Ignored, event.Applied)
}

// Many events of a few orders arrive concurrently, in any order and each twice, from one caller per
// connection. Under any interleaving, states only advance, nothing deadlocks, and Gapless skips
// nothing.
func TestOrderHoldsUnderContention(t *testing.T) {
	t.Parallel()
	const orders, versions = 5, 10
	for _, o := range []Order{NewestOnly, Gapless} {
		conformInOrder(t, o, func(b *bench) {
			var events []Claim
			for i := range int64(orders * versions) {
				c := version(i%orders, 1+i/orders)
				c.SKU = postgres.SKU(int(i % 2))
				events = append(events, c, c)
			}
			rand.Shuffle(len(events), func(i, k int) { events[i], events[k] = events[k], events[i] })
			counts := b.drive(events)
			if counts[event.Applied]+counts[event.Ignored] != orders*versions || counts[event.Duplicate] != orders*versions {
				b.Errorf("results %v of %d events, each twice", counts, orders*versions)
			}
			if o == Gapless && counts[event.Ignored] > 0 {
				b.Errorf("%d events were left out", counts[event.Ignored])
			}
			for _, breach := range b.breaches() {
				if o == Gapless || breach.Backwards() {
					b.Errorf("%+v", breach)
				}
			}
		})
	}
}

// drive applies all events from 16 callers, retrying early ones until their turn, and counts the
// results.
func (b *bench) drive(events []Claim) map[event.Result]int {
	b.Helper()
	queue := make(chan Claim, len(events)) // capacity for all, so that requeueing never blocks
	for _, e := range events {
		queue <- e
	}
	var mu sync.Mutex
	counts, left := map[event.Result]int{}, len(events)
	deadline := time.Now().Add(postgrestest.Timeout)
	var callers sync.WaitGroup
	for range 16 {
		callers.Go(func() {
			for c := range queue {
				result, err := b.inbox.Apply(b.Context(), c)
				if _, early := errors.AsType[*GapError](err); early && time.Now().Before(deadline) {
					queue <- c
					continue
				}
				if err != nil {
					b.Errorf("apply %s: %v", c.OrderID, err)
				}
				mu.Lock()
				counts[result]++
				if left--; left == 0 {
					close(queue)
				}
				mu.Unlock()
			}
		})
	}
	callers.Wait()
	return counts
}

func TestWhatIsToBeIgnoredIsClaimedAndNoted(t *testing.T) {
	t.Parallel()
	conform(t, plenty, func(b *bench) {
		c := claim(1)
		c.Ignore = true
		b.want(c, event.Ignored)
		b.want(c, event.Duplicate)
		b.wantState(state{claims: 1, available: 2000})
	})
}
