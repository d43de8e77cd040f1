package experiment

import (
	"context"
	"errors"
	"fmt"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/sys/interrupt"
)

// RunError attaches an exit code to the error of a run without a result. A setup failure after
// Ctrl-C is attributed to the interrupt.
func RunError(ctx context.Context, err error) error {
	isEnvironmentErr := errors.Is(err, run.ErrEnvironment) || exit.Code(err) == result.ExitEnvironment
	switch {
	case err == nil:
		return nil
	case isEnvironmentErr && errors.Is(context.Cause(ctx), interrupt.ErrInterrupted):
		return exit.New(result.ExitInterrupted, errInterruptedEarly)
	case errors.Is(err, interrupt.ErrInterrupted):
		return exit.New(result.ExitInterrupted, err)
	case isEnvironmentErr, errors.Is(err, run.ErrUnsaved):
		return exit.Environment(err)
	default:
		return err
	}
}

var errInterruptedEarly = errors.New("interrupted before the load started; nothing was measured")

// SeriesError attaches an exit code to the error of a series. After an interrupt, it explains how
// to resume.
func SeriesError(ctx context.Context, err error, dir string) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, compare.ErrOtherProfile):
		return exit.Usage(err)
	case errors.Is(context.Cause(ctx), interrupt.ErrInterrupted):
		return exit.New(result.ExitInterrupted, fmt.Errorf("interrupted; run the same command with -o %s to continue", dir))
	default:
		return RunError(ctx, err)
	}
}
