package process

import (
	"context"
	"fmt"
	"regexp"
	"strconv"

	"github.com/jackc/pgx/v5"

	"spillway/internal/observe/ledger"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate"
)

// Versions is the part of a run that checks, with service.done.versions, whether the service has
// kept the newest version of each order. Its Audit must run after the Watcher's, which reports
// which messages were handled.
type Versions struct {
	lifecycle.None

	Queries      *Queries
	OrderVersion func(seq int64) (order, version int64) // returns a message's order and version
	IsBad        func(seq int64) bool                   // reports whether load.bad made a message invalid
	AllowedStale *int64                                 // expect.order_violations; nil allows none

	queried         bool
	compared, stale int64
	example         string // the first stale order
}

// orderNumber finds {{order}} at the end of an order's id.
var orderNumber = regexp.MustCompile(`[0-9]+$`)

// Audit implements part.Part. An order without a row is not compared: the service may delete
// cancelled ones.
func (v *Versions) Audit(ctx context.Context, truth *ledger.Truth) error {
	newest := v.newestHandled(truth)
	var kept sparse.Table[int64] // by order: the highest version among its rows, plus 1 so that 0 means no row
	var version int64
	err := v.Queries.inReadOnlyTx(ctx, func(tx pgx.Tx) error {
		return eachRow(ctx, tx, v.Queries.Versions, &version, func(id string) {
			if order, err := strconv.ParseInt(orderNumber.FindString(id), 10, 64); err == nil && order < truth.Span() {
				kept.Set(order, max(kept.At(order), version+1, 1))
			}
		})
	})
	if err != nil {
		return fmt.Errorf("service.done.versions: %w", err)
	}
	v.queried = true
	for order, want := range newest.All() {
		if kept.At(order) > 0 {
			v.compare(order, kept.At(order)-1, want)
		}
	}
	return nil
}

// newestHandled returns the highest version of each order that the service has handled.
func (v *Versions) newestHandled(truth *ledger.Truth) *sparse.Table[int64] {
	newest := new(sparse.Table[int64])
	for seq := range truth.Span() {
		if truth.Handled(seq) && !v.IsBad(seq) {
			order, version := v.OrderVersion(seq)
			newest.Set(order, max(newest.At(order), version))
		}
	}
	return newest
}

func (v *Versions) compare(order, kept, handled int64) {
	v.compared++
	if kept >= handled {
		return
	}
	if v.stale++; v.stale == 1 {
		v.example = fmt.Sprintf("order %d at version %d after version %d was handled", order, kept, handled)
	}
}

// Report implements part.Part.
func (v *Versions) Report(_ *lifecycle.Outcome, res *result.Result, f *validate.Findings) {
	if v.compared == 0 {
		if v.queried {
			f.Warn(result.CodeNoKnownOrder, "service.done.versions returned no order that the service has handled, so the order of events was not checked").
				WithFix("its first column must end with {{order}}")
		}
		return
	}
	res.Messages.OrderViolations = &v.stale
	if v.AllowedStale == nil && v.stale > 0 || v.AllowedStale != nil && v.stale > *v.AllowedStale {
		f.Broken(result.CodeOrderViolations, "%d of %d orders ended at an old version, such as %s",
			v.stale, v.compared, v.example).
			WithFix("apply an event only if its version is above the stored one")
	}
}
