package completion

import (
	"context"
	"time"

	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Handed implements Done for a run that follows a request only until its event is at the broker. It is
// requests.Tracker.Handed, whose audit also decides which events were really enqueued.
type Handed func(each func(seq int64, at time.Time))

// Poll implements Done.
func (h Handed) Poll(context.Context, bool) (rows []Row, err error) {
	h(func(seq int64, at time.Time) { rows = append(rows, Row{Seq: seq, At: at, End: result.EndEvent}) })
	return rows, nil
}

// Audit implements Done.
func (Handed) Audit(context.Context, *account.Truth) error { return nil }

// Report implements Done.
func (Handed) Report(*lifecycle.Outcome, *result.Result, *validate.Findings) {}

// Close implements Done.
func (Handed) Close() {}
