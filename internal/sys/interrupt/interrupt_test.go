package interrupt

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

func TestSignals_hangupInterruptsButNeverAborts(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("under nohup the signal does nothing")
	}
	ctx, stop := Signals(t.Context())
	defer stop()
	for range 2 { // one from the shell, one from the kernel
		must.Do(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
		<-ctx.Done()
	}
	if !errors.Is(context.Cause(ctx), ErrInterrupted) {
		t.Errorf("ended by %v, want %v", context.Cause(ctx), ErrInterrupted)
	}
}

func TestTrigger_interruptsLikeCtrlC(t *testing.T) { //nolint:paralleltest // a signal handler is the process's
	ctx, stop := Signals(t.Context())
	defer stop()
	below, cancel := context.WithCancel(ctx)
	defer cancel()
	Trigger(below)
	Trigger(below) // must neither block nor abort
	<-ctx.Done()
	if cause := context.Cause(ctx); !errors.Is(cause, ErrInterrupted) {
		t.Errorf("the cause is %v, want %v", cause, ErrInterrupted)
	}
	Trigger(t.Context()) // without a signal handler, nothing happens
}
