package completion

import (
	"context"
	"time"

	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Done is the source from which a run learns which messages the service has handled, as configured
// in service.done. It is not safe for concurrent use.
type Done interface {
	// Poll returns handled messages: all new ones, and possibly some that it has returned before.
	// The last poll comes after the service has exited, and must not omit any.
	Poll(ctx context.Context, last bool) ([]Row, error)
	// Audit adds every effect to truth.
	Audit(ctx context.Context, truth *account.Truth) error
	// Report adds the findings about this source, and adjusts the result to what the source can
	// measure.
	Report(o *lifecycle.Outcome, res *result.Result, f *validate.Findings)
	Close()
}

// Row is a handled message. Seq is envelope.NoSeq if this run did not send it.
type Row struct {
	Seq int64
	At  time.Time
	End string // result.EndEvent or result.EndEffect if At is the arrival of one; otherwise ""
	// Partial means that the service may have done only a part of its work; see writes.Progress.
	Partial bool
}
