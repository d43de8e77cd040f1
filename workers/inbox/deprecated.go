package inbox

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
)

type optionFunc func(*BatchOptions)

func (f optionFunc) apply(to *BatchOptions) { f(to) }

// WithBatch tunes the batch strategy. It ignores o.Order.
//
// Deprecated: Pass the BatchOptions to New.
func WithBatch(o BatchOptions) Option {
	return optionFunc(func(to *BatchOptions) {
		order := to.Order
		*to = o
		to.Order = order
	})
}

// WithOrder sets how the inbox treats events that arrive out of order.
//
// Deprecated: Set BatchOptions.Order.
func WithOrder(o Order) Option { return optionFunc(func(to *BatchOptions) { to.Order = o }) }

// ErrNotApplied is returned by Arrays.Send when the statement did not apply every message.
//
// Deprecated: Use NewBatch.
var ErrNotApplied = errors.New("not every message was applied")

// Arrays holds messages for one statement of the batch strategy, as a baseline for benchmarks.
//
// Deprecated: Use NewBatch.
type Arrays struct{ calls []*call }

// NewArrays validates claims with distinct ids. Its error wraps postgres.ErrInvalidInput.
//
// Deprecated: Use NewBatch.
func NewArrays(claims []Claim) (*Arrays, error) {
	calls := make([]*call, len(claims))
	for i, c := range claims {
		k, err := c.key()
		if err != nil {
			return nil, err
		}
		calls[i] = &call{claim: c, key: k}
	}
	return &Arrays{calls}, nil
}

// Len returns the number of messages.
func (a *Arrays) Len() int { return len(a.calls) }

// Send applies the messages in one statement, without retries. A second Send finds their ids
// claimed, and returns ErrNotApplied.
func (a *Arrays) Send(ctx context.Context, pool *pgxpool.Pool) error {
	var applied, refused []int64
	err := pool.QueryRow(ctx, sqlApplyBatch, arguments(a.calls)...).Scan(&applied, &refused)
	if err == nil && len(applied) != a.Len() {
		err = fmt.Errorf("%w: %d of %d", ErrNotApplied, len(applied), a.Len())
	}
	return err
}
