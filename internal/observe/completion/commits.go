package completion

import (
	"context"

	"spillway/internal/observe/commits"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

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
func (fromCommits) Report(*lifecycle.Outcome, *result.Result, *validate.Findings) {}

// Close implements Done.
func (fromCommits) Close() {}
