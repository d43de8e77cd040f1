// Package interrupt turns Ctrl-C into the cancellation of a context, and ends waits that cannot watch one.
package interrupt

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"
)

// ErrInterrupted is the cancellation cause after the first Ctrl-C or SIGTERM. A run then stops the
// load, drains, audits and saves.
var ErrInterrupted = errors.New("interrupted")

// Signals returns a context that is cancelled with the cause ErrInterrupted at the first SIGINT or
// SIGTERM. The signals then regain their default action, so a second one aborts; the servers'
// supervising processes clean up. The caller must call stop.
//
// SIGHUP also interrupts, but never aborts, because both the shell and the kernel send it when a
// terminal closes. Under nohup it stays ignored. SIGPIPE and SIGXFSZ become write errors.
func Signals(parent context.Context) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	signals := make(chan os.Signal, 1) // only the first is handled; later ones get the default action
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	hangUps := make(chan os.Signal, 1) // later ones are dropped
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(hangUps, syscall.SIGHUP)
	}
	writeSignals := make(chan os.Signal, 1) // never read; catching these signals, unlike ignoring them, is not inherited by children
	signal.Notify(writeSignals, syscall.SIGPIPE, syscall.SIGXFSZ)
	ctx = WithTrigger(ctx, func() {
		select {
		case signals <- os.Interrupt:
		default: // an interrupt is already pending
		}
	})
	go func() {
		select {
		case <-signals:
		case <-hangUps:
		case <-ctx.Done():
			return
		}
		signal.Stop(signals)
		cancel(ErrInterrupted)
	}()
	return ctx, func() {
		signal.Stop(signals) // the other signals stay caught: a second SIGHUP may arrive during exit
		cancel(context.Canceled)
	}
}

// ErrAborted is returned by Call and Do after an interrupt. The command line maps it to exit code
// 130, however it is wrapped.
var ErrAborted = errors.New("interrupted")

// Call returns the result of f, or ErrAborted as soon as interrupted is closed. f
// then keeps running until the process exits, so it may only read and print. Work that needs
// cleanup must watch its context instead.
func Call[T any](interrupted <-chan struct{}, f func() (T, error)) (T, error) {
	type outcome struct {
		value T
		err   error
	}
	results := make(chan outcome, 1) // buffered, so that the goroutine can finish after an interrupt
	go func() {
		value, err := f()
		results <- outcome{value, err}
	}()
	select {
	case got := <-results:
		return got.value, got.err
	case <-interrupted:
		var none T
		return none, ErrAborted
	}
}

// Do is Call for a function that returns only an error.
func Do(interrupted <-chan struct{}, f func() error) error {
	_, err := Call(interrupted, func() (struct{}, error) { return struct{}{}, f() })
	return err
}

// Writer returns a writer that fails with ErrAborted once interrupted is closed.
func Writer(interrupted <-chan struct{}, to io.Writer) io.Writer {
	return abortingWriter{interrupted: interrupted, to: to}
}

type abortingWriter struct {
	interrupted <-chan struct{}
	to          io.Writer
}

func (w abortingWriter) Write(data []byte) (int, error) {
	select {
	case <-w.interrupted:
		return 0, ErrAborted
	default:
		return w.to.Write(data)
	}
}

// interruptKey is the context key of the function that Trigger calls.
type interruptKey struct{}

// WithTrigger returns a context on which Trigger calls trigger.
func WithTrigger(ctx context.Context, trigger func()) context.Context {
	return context.WithValue(ctx, interruptKey{}, trigger)
}

// Trigger acts like the first Ctrl-C on a context from Signals. A second call does nothing: only
// a real signal aborts.
func Trigger(ctx context.Context) {
	if f, ok := ctx.Value(interruptKey{}).(func()); ok {
		f()
	}
}
