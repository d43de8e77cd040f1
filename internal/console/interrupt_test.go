package console

import (
	"context"
	"strings"
	"testing"

	"spillway/internal/sys/interrupt"
)

// It is not parallel, since the panels of other tests would take over the line.
func TestAcknowledgeInterrupt(t *testing.T) { //nolint:paralleltest // see above
	for cause, want := range map[error]string{interrupt.ErrInterrupted: acknowledgement, context.Canceled: ""} {
		ctx, cancel := context.WithCancelCause(t.Context())
		var stderr strings.Builder
		finish := AcknowledgeInterrupt(ctx, &stderr)
		cancel(cause)
		finish()
		if stderr.String() != want {
			t.Errorf("%v: printed %q, want %q", cause, stderr.String(), want)
		}
	}
}
