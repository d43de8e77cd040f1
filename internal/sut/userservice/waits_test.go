package userservice

import (
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/queues"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/testutil/must"
)

// quiescer records whether it was marked as quiescent.
type quiescer struct {
	admin.Namespace

	marked bool
}

func (q *quiescer) MarkQuiescent(time.Time) { q.marked = true }

func TestMarkQuiescent_needsEvidence(t *testing.T) {
	t.Parallel()
	const quiet = "nothing since the drain"
	for name, change := range map[string]func(*evidence, *lifecycle.Facts){
		quiet:                 func(*evidence, *lifecycle.Facts) {},
		"the drain timed out": func(_ *evidence, o *lifecycle.Facts) { o.Drained = false },
		"a fault":             func(u *evidence, _ *lifecycle.Facts) { u.Profile.Faults = make([]profile.Fault, 1) },
		"no wire observer":    func(u *evidence, _ *lifecycle.Facts) { u.service.proxies.tap = nil },
		"the observer missed traffic": func(u *evidence, _ *lifecycle.Facts) {
			u.watcher.Load().Observe(&wiretap.Event{Kind: wiretap.Blind, Text: "TLS"})
		},
		"a publish after the drain": func(u *evidence, _ *lifecycle.Facts) {
			u.watcher.Load().Observe(&wiretap.Event{Kind: wiretap.Published, Seq: -1})
		},
	} {
		namespace := &quiescer{}
		env := &sut.Env{Profile: &profile.Profile{}, Namespace: namespace}
		u := &evidence{Env: env, service: &service{proxies: &proxies{Env: env}}}
		u.vhost = &queues.Vhost{}
		u.service.proxies.tap = must.Get(wiretap.Listen(wiretap.Config{Upstream: "127.0.0.1:1"}))(t)
		t.Cleanup(u.service.proxies.tap.Close)
		u.watcher.Store(completion.NewWatcher(completion.WatcherConfig{
			Base: event.NewClock(), Plan: &topology.Plan{Work: "work"}, SettledByService: func(int64, bool) {},
		}))
		dr := &drain{Env: env, service: u.service, evidence: u, drainedAt: time.Now()}
		facts := &lifecycle.Facts{Drained: true}
		change(u, facts)
		dr.markQuiescent(facts)
		if namespace.marked != (name == quiet) {
			t.Errorf("%q: marked is %v", name, namespace.marked)
		}
	}
}
