package completion

import (
	"context"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/commits"
	"spillway/internal/result"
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
	Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings)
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

// AtBroker implements Done for a run that follows a request only until its event is at the broker. It is
// requests.Tracker.AtBroker, whose audit also decides which events were really enqueued.
type AtBroker func(each func(seq int64, at time.Time))

// Poll implements Done.
func (h AtBroker) Poll(context.Context, bool) (rows []Row, err error) {
	h(func(seq int64, at time.Time) { rows = append(rows, Row{Seq: seq, At: at, End: result.EndEvent}) })
	return rows, nil
}

// Audit implements Done.
func (AtBroker) Audit(context.Context, *account.Truth) error { return nil }

// Report implements Done.
func (AtBroker) Report(*lifecycle.Facts, *result.Result, *validate.Findings) {}

// Close implements Done.
func (AtBroker) Close() {}

// fromCommits implements Done by the messages that the service's commits name. It replaces Unchecked from
// the first such commit on. The observer is a part of its own, which reports and closes itself.
type fromCommits struct{ observer *commits.Observer }

// Poll implements Done. Row.At is the newest commit of a message.
func (c fromCommits) Poll(ctx context.Context, _ bool) (rows []Row, err error) {
	ctx, cancel := context.WithTimeout(ctx, PollTimeout)
	defer cancel()
	err = c.observer.CatchUp(ctx)
	for _, p := range c.observer.Open() {
		rows = append(rows, Row{Seq: p.Seq, At: p.Last, Partial: p.Partial})
	}
	return rows, err
}

// Audit implements Done.
func (c fromCommits) Audit(_ context.Context, truth *account.Truth) error {
	c.observer.MarkHandled(truth)
	return nil
}

// Report implements Done.
func (fromCommits) Report(*lifecycle.Facts, *result.Result, *validate.Findings) {}

// Close implements Done.
func (fromCommits) Close() {}
