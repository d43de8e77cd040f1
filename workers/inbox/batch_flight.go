package inbox

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"spillway/internal/event"
	"spillway/internal/postgres"
)

// flight is an in-flight batch. The goroutine that sends it (its lane) owns it; callers only call
// removeWaiter.
type flight struct {
	calls   []*call
	order   Order
	isWhole bool // an error of one message fails them all
	started time.Time
	ctx     context.Context
	cancel  context.CancelCauseFunc
	waiters atomic.Int64 // number of callers that are still waiting
}

func newFlight(ctx context.Context, order Order, calls []*call) *flight {
	f := &flight{calls: calls, order: order, started: time.Now()}
	f.ctx, f.cancel = context.WithCancelCause(ctx)
	f.waiters.Store(int64(len(calls)))
	return f
}

// removeWaiter records that a caller has stopped waiting. After the last one, the batch is cancelled.
func (f *flight) removeWaiter() {
	if f.waiters.Add(-1) == 0 {
		f.cancel(errAbandoned)
	}
}

// complete delivers a call's outcome, unless its caller has stopped waiting.
func (f *flight) complete(c *call, o outcome) {
	if c.finished.CompareAndSwap(false, true) {
		c.done <- o
		f.removeWaiter()
	}
}

func (f *flight) completeAll(calls []*call, o outcome) {
	for _, c := range calls {
		f.complete(c, o)
	}
}

// run gives every call its outcome. Calls with the same message id never share a statement: the
// later ones (the copies) wait for the first, and are duplicates once it is committed.
func (f *flight) run(conn *pgx.Conn) {
	for calls := f.calls; len(calls) > 0; {
		first, copies := distinct(calls)
		settled := make(map[[16]byte]outcome, len(copies))
		f.settle(conn, first, func(c *call, o outcome) {
			if len(copies) > 0 {
				settled[c.key.message.Bytes] = o
			}
			f.complete(c, o)
		})
		calls = f.settleCopies(copies, settled)
	}
}

// distinct splits calls into the first of each id and the rest, both in order of arrival.
func distinct(calls []*call) (first, copies []*call) {
	seen := make(map[[16]byte]struct{}, len(calls))
	first = make([]*call, 0, len(calls))
	for _, c := range calls {
		id := c.key.message.Bytes
		if _, again := seen[id]; again {
			copies = append(copies, c)
			continue
		}
		seen[id] = struct{}{}
		first = append(first, c)
	}
	return first, copies
}

// settleCopies completes each copy according to the outcome of the first call with its id. If the
// database rejected the first call's content, the copy is returned for an attempt of its own, since
// its content may differ.
func (f *flight) settleCopies(copies []*call, settled map[[16]byte]outcome) (again []*call) {
	for _, c := range copies {
		switch o := settled[c.key.message.Bytes]; {
		case o.err == nil:
			f.complete(c, outcome{result: event.Duplicate})
		case isMessageError(o.err) && !f.isWhole:
			again = append(again, c)
		default:
			f.complete(c, o)
		}
	}
	return again
}

// settle applies the calls in one commit. If the content of one call causes an error, nothing is
// committed. Bisection then finds that call in about 2 x log2(n) further statements, and commits
// the rest. The earlier half goes first, so stock is still allocated in order of arrival.
func (f *flight) settle(conn *pgx.Conn, calls []*call, complete func(*call, outcome)) {
	outcomes, err := f.apply(conn, calls)
	if err != nil && f.isWhole {
		f.blame(conn, calls, err, complete)
		return
	}

	if err != nil && len(calls) > 1 && isMessageError(err) {
		half := len(calls) / 2
		f.settle(conn, calls[:half], complete)
		f.settle(conn, calls[half:], complete)
		return
	}

	for i, c := range calls {
		if err != nil {
			complete(c, outcome{err: err})
			continue
		}
		complete(c, outcomes[i])
	}
}

// isMessageError reports whether err may be specific to one message. That includes Unknown errors:
// a trigger's custom error code, for example, concerns one row, and must not park its neighbours.
func isMessageError(err error) bool {
	class := postgres.Classify(err)
	return class == postgres.Permanent || class == postgres.Unknown
}

// apply sends one statement, which is its own transaction, and returns the outcome of each call.
func (f *flight) apply(conn *pgx.Conn, calls []*call) ([]outcome, error) {
	if f.order != Unwatched {
		return f.applyInOrder(conn, calls)
	}
	var applied, refused []int64
	err := conn.QueryRow(f.ctx, sqlApplyBatch, arguments(calls)...).Scan(&applied, &refused)
	if err != nil {
		return nil, postgres.CommitError(err)
	}
	return outcomesOf(len(calls), applied, refused, nil), nil
}

// outcomesOf converts 1-based positions to the outcomes of n calls. Unlisted calls are duplicates.
func outcomesOf(n int, applied, refused, ignored []int64) []outcome {
	results := make([]outcome, n)
	for i := range results {
		results[i].result = event.Duplicate
	}

	for _, group := range [...]struct {
		places []int64
		result event.Result
	}{{applied, event.Applied}, {refused, event.Refused}, {ignored, event.Ignored}} {
		for _, place := range group.places {
			results[place-1].result = group.result
		}
	}
	return results
}
