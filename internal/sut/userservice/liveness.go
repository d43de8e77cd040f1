package userservice

import (
	"context"
	"errors"
	"sync"
	"time"

	"spillway/internal/broker/admin"
)

// This file decides whether a service is alive, for its start and around each fault. A broker lists
// no consumer for a client that is busy with a batch, or that polls. So progress proves life too.

const (
	// progressWindow is how long a service counts as alive after it has made progress.
	progressWindow = 5 * time.Second
	// firstPollWait is how long a process on SQS has to ask for messages. After that it counts as ready,
	// since it may reach the server without the proxy, or start to poll later.
	firstPollWait = 8 * time.Second
)

// liveness is the readiness check of a consumer. It is safe for concurrent use.
type liveness struct {
	check func(ctx context.Context) error // that of service.ready
	// activity returns a number that changes when the service asks for messages, takes one or settles one.
	activity func(ctx context.Context) (int64, error)
	now      func() time.Time

	mu        sync.Mutex // guards all below
	mustPass  bool       // check is the user's health URL and has never passed, so progress does not count yet
	down      int        // processes that have exited, and have no successor yet
	changedAt time.Time  // when a process last started or exited; earlier progress may be its predecessor's
	count     int64      // the last value of activity
	readAt    time.Time  // when count was read
	movedFrom time.Time  // the last reading before count changed, so the earliest time of that progress
}

// ready passes if the check does, or if the service's present processes have made progress recently.
func (l *liveness) ready(ctx context.Context) error {
	missing := l.check(ctx)
	l.mu.Lock()
	l.mustPass = l.mustPass && missing != nil
	isDecided := missing == nil || l.mustPass
	l.mu.Unlock()
	if isDecided {
		return missing
	}
	at := l.now()
	if count, err := l.activity(ctx); err == nil && l.hasMoved(count, at) {
		return nil
	}
	return missing
}

// hasMoved records a value of activity, and reports whether that has changed recently.
func (l *liveness) hasMoved(count int64, at time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if count != l.count {
		l.movedFrom = l.readAt
	}
	l.count = count
	l.readAt = at
	return l.movedFrom.After(l.changedAt) && at.Sub(l.movedFrom) <= progressWindow
}

func (l *liveness) started() { l.addDown(-1) }
func (l *liveness) exited()  { l.addDown(1) }

func (l *liveness) addDown(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = max(0, l.down+n)
	l.changedAt = l.now()
}

var errNotAsked = errors.New("it has not asked for messages")

// hasAsked is the check on SQS, which lists no consumers. lastPoll is when the service last asked for messages.
func (l *liveness) hasAsked(lastPoll time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	hasWaitedEnough := l.down == 0 && l.now().Sub(l.changedAt) >= firstPollWait
	if lastPoll.After(l.changedAt) || hasWaitedEnough {
		return nil
	}
	return errNotAsked
}

// activity implements liveness.activity. It is constant if the run can see no polls, deliveries or acks.
func (px *proxies) activity(ctx context.Context) (int64, error) {
	if px.tap != nil {
		return px.tap.Gets(), nil // any other client is listed as a consumer
	}
	if polled, ok := px.counter.(admin.Polled); ok {
		return polled.Polls().Count, nil
	}
	if namespace, ok := px.Namespace.(admin.Pulled); ok && namespace.SeesPull(ctx, px.Plan.Work) {
		px.pullsSeen.Add(1)
	}
	if namespace, ok := px.Namespace.(admin.Timed); ok {
		p, err := namespace.Progress(ctx, px.Plan.Work)
		return p.Moves + px.pullsSeen.Load(), err
	}
	return 0, nil
}

// hasNotAsked reports whether a proxy would have seen the service ask for messages, and has not.
func (px *proxies) hasNotAsked() bool {
	polled, ok := px.counter.(admin.Polled)
	return ok && polled.Polls().Count == 0
}

// awaitOpenPolls implements process.Config.AwaitOpenPolls.
func (px *proxies) awaitOpenPolls(ctx context.Context) {
	if polled, ok := px.counter.(admin.Polled); ok {
		polled.AwaitOpenPolls(ctx)
	}
}
