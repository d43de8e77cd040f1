package experiment

import (
	"context"
	"errors"
	"testing"

	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/sys/interrupt"
)

func TestRunError(t *testing.T) {
	t.Parallel()
	interrupted, cancel := context.WithCancelCause(t.Context())
	cancel(interrupt.ErrInterrupted)
	for name, row := range map[string]struct{ err, cause error }{
		"in the set-up": {run.ErrEnvironment, errInterruptedEarly},
		"in the load":   {context.Cause(interrupted), interrupt.ErrInterrupted},
	} {
		if err := RunError(interrupted, row.err); exit.Code(err) != result.ExitInterrupted || !errors.Is(err, row.cause) {
			t.Errorf("interrupted %s: exit code %d: %v", name, exit.Code(err), err)
		}
	}
	if code := exit.Code(RunError(t.Context(), run.ErrEnvironment)); code != result.ExitEnvironment {
		t.Errorf("without an interrupt: exit code %d", code)
	}
}
