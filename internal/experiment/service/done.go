package service

import (
	"context"
	"time"

	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// Done is where a run learns what the service has done. One goroutine at a time uses it.
type Done interface {
	// Look returns messages that were handled, all that are new among them. The last look comes when the service has ended, and leaves nothing out.
	Look(ctx context.Context, last bool) ([]Row, error)
	// Audit tells of every effect.
	Audit(ctx context.Context, truth *ledger.Truth) error
	// Report says what is to be known of this source, and takes out of the result what it cannot tell.
	Report(o *part.Outcome, res *result.Result, f *verdict.Findings)
	Close()
}

// Row is a message that was handled. Seq is envelope.NoSeq for one that this run has not sent.
type Row struct {
	Seq int64
	At  time.Time
}
