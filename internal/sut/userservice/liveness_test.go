package userservice

import (
	"context"
	"errors"
	"testing"
	"time"
)

// watched is a service without a listed consumer, and a clock that a test advances.
type watched struct {
	liveness
	at    time.Time
	moves int64
}

func newWatched() *watched {
	w := &watched{at: time.Unix(1, 0)}
	w.check = func(context.Context) error { return errNoConsumer }
	w.activity = func(context.Context) (int64, error) { return w.moves, nil }
	w.now = func() time.Time { return w.at }
	w.started()
	return w
}

func (w *watched) expect(t *testing.T, after time.Duration, moves int64, want error, what string) {
	t.Helper()
	w.at = w.at.Add(after)
	w.moves += moves
	if err := w.ready(t.Context()); !errors.Is(err, want) {
		t.Errorf("%s: %v, want %v", what, err, want)
	}
}

func TestLiveness_progressProvesLife(t *testing.T) {
	t.Parallel()
	w := newWatched()
	w.expect(t, time.Second, 100, errNoConsumer, "progress of an unknown time")
	w.expect(t, time.Second, 0, errNoConsumer, "no progress")
	w.expect(t, time.Second, 1, nil, "a message was settled")
	w.expect(t, time.Second, 0, nil, "a second later")
	w.expect(t, progressWindow, 0, errNoConsumer, "it has stalled since")
	w.expect(t, time.Minute, 1, errNoConsumer, "progress at some time in a minute")
	w.expect(t, time.Second, 1, nil, "it goes on")
	w.exited()
	w.expect(t, time.Second, 1, errNoConsumer, "the last ack of a process that was killed")
	w.started()
	w.expect(t, time.Second, 0, errNoConsumer, "its successor is starting")
	w.expect(t, time.Second, 1, nil, "its successor has taken a message")
}

func TestLiveness_startWaitsForTheUsersCheck(t *testing.T) {
	t.Parallel()
	w := newWatched()
	health := errNotHealthy
	w.check = func(context.Context) error { return health }
	w.mustPass = true
	w.expect(t, time.Second, 1, errNotHealthy, "it consumes")
	w.expect(t, time.Second, 1, errNotHealthy, "it still consumes")
	health = nil
	w.expect(t, time.Second, 0, nil, "it is healthy")
	health = errNotHealthy
	w.expect(t, time.Second, 1, errNotHealthy, "the check fails under load")
	w.expect(t, time.Second, 1, nil, "but it makes progress")
}

func TestLiveness_onSQS(t *testing.T) {
	t.Parallel()
	w := newWatched()
	var lastPoll time.Time
	w.check = func(context.Context) error { return w.hasAsked(lastPoll) }
	w.expect(t, time.Second, 0, errNotAsked, "it is starting")
	lastPoll = w.at
	w.expect(t, time.Second, 0, nil, "it has asked")
	w.exited()
	w.expect(t, time.Minute, 0, errNotAsked, "it is stopped while a backlog is published")
	w.started()
	w.expect(t, time.Second, 0, errNotAsked, "its successor is starting")
	w.expect(t, firstPollWait, 0, nil, "its successor may bypass the proxy")
}
