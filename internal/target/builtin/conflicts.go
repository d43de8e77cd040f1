package builtin

import (
	"context"

	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/target"
	"spillway/internal/validate"
)

// conflicts is the part that reports serialisation failures, along with the isolation level that
// causes them.
type conflicts struct {
	lifecycle.None
	system *System
}

// Report implements part.Part.
func (c *conflicts) Report(_ *lifecycle.Outcome, _ *result.Result, f *validate.Findings) {
	n := c.system.wiring.Messages.Counts().Conflicts
	if n == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), target.StepTimeout)
	defer cancel()
	level, err := postgres.Isolation(ctx, c.system.DB.Pool())
	if err != nil {
		level = "above " + postgres.ReadCommitted
	}
	warnConflicts(f, n, level)
}

func warnConflicts(f *validate.Findings, n int64, level string) {
	f.Warn(result.CodeSerializationFailures, "the database rolled back %d attempts because of concurrent updates (SQLSTATE 40001), and they were "+
		"retried: its default_transaction_isolation is %s",
		n, level).
		WithFix("the handlers need only %s, and a higher load.skus makes conflicts rarer", postgres.ReadCommitted)
}
