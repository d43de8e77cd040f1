package completion

import (
	"context"
	"fmt"
	"regexp"
	"strconv"

	"github.com/jackc/pgx/v5"

	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Versions is the part of a run that finds out, with service.done.versions, whether the service has
// kept the newest version of each order. Its Audit must run after the Watcher's, which reports
// which messages were handled.
type Versions struct {
	lifecycle.None

	Queries      *Queries
	OrderVersion func(seq int64) (order, version int64) // returns a message's order and version
	IsBad        func(seq int64) bool                   // reports whether load.bad made a message invalid
	AllowedStale *int64                                 // expect.order_violations; nil allows none

	found *validate.Versions // nil unless the query has succeeded
}

// orderNumber finds {{order}} at the end of an order's id.
var orderNumber = regexp.MustCompile(`[0-9]+$`)

// Audit implements lifecycle.Part.
func (v *Versions) Audit(ctx context.Context, truth *account.Truth) error {
	found := &validate.Versions{}
	var version int64
	err := v.Queries.inReadOnlyTx(ctx, func(tx pgx.Tx) error {
		return eachRow(ctx, tx, v.Queries.Versions, &version, func(id string) {
			if order, err := strconv.ParseInt(orderNumber.FindString(id), 10, 64); err == nil && order < truth.Span() {
				found.Stored.Set(order, max(found.Stored.At(order), version+1, 1)) // plus 1, since 0 means no row
			}
		})
	})
	if err != nil {
		return fmt.Errorf("service.done.versions: %w", err)
	}
	for seq := range truth.Span() {
		if truth.Handled(seq) && !v.IsBad(seq) {
			order, handled := v.OrderVersion(seq)
			found.Handled.Set(order, max(found.Handled.At(order), handled))
		}
	}
	v.found = found
	return nil
}

// Report implements lifecycle.Part.
func (v *Versions) Report(_ *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	if v.found != nil {
		res.Messages.OrderViolations = f.Versions(v.found, v.AllowedStale)
	}
}
