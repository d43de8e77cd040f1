package workers_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/workers"
	"spillway/workers/inbox"
)

// full is a broker at its connection limit that also blocks publishers.
type full struct{}

var errFull = errors.New("connection limit is reached")

func (full) OpenPublisher(_ context.Context, _ string, _ int, _ func([]broker.Settlement), flow broker.Flow) (broker.Publisher, error) {
	flow.Blocked(true, "low on memory", time.Now())
	return nil, errFull
}

func (full) OpenConsumer(context.Context, string, broker.ConsumerOptions) (broker.Consumer, error) {
	return nil, errFull
}

func TestEveryWorkerThatGetsNoConnectionSaysWhy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &log{}
		s := workers.New(workers.Config{
			Base: event.NewClock(), Driver: full{}, Workers: 2, MaxWorkers: 3, First: 4, Prefetch: 1, Concurrency: 1, Inbox: inbox.None{},
			Observer: l, Links: l, Breakers: l,
		})
		ended := make(chan error, 1)
		go func() { ended <- s.Run(t.Context()) }()
		time.Sleep(10 * time.Second) // on the synctest clock
		tried := l.read(func(l *log) int { return len(l.links) })
		s.Scale(3)
		time.Sleep(10 * time.Second)
		s.Scale(2)
		time.Sleep(10 * time.Second)
		s.Stop()
		must.Do(t, <-ended)
		why := map[string]string{}
		for _, e := range l.links {
			why[e.Role+" "+e.Name] = e.Why
		}
		for _, name := range []string{"worker " + workers.Name(4), "worker " + workers.Name(5), "republisher republisher of worker 4"} {
			if why[name] != errFull.Error() {
				t.Errorf("%s said %q, want the broker's words; heard %v", name, why[name], why)
			}
		}
		if !slices.Contains(l.blocked, "republisher") {
			t.Errorf("held up are %v, want the republisher", l.blocked)
		}
		third := func(e event.ConnState) bool { return e.Name == workers.Name(6) }
		if slices.ContainsFunc(l.links[:tried], third) || !slices.ContainsFunc(l.links, third) || why["worker "+workers.Name(6)] != "" {
			t.Errorf("heard of %v, want a third worker for a while, which is not missed in the end", why)
		}
		if len(why) != 4 {
			t.Errorf("heard of %v, want three workers and their republisher", why)
		}
	})
}

var _ event.LinkObserver = (*log)(nil)
