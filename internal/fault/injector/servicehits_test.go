package injector

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/stack"
)

// The run's own publishers always notice the fault, which lasts from 10 s to 12 s. The consumer works when a row says so.
func TestWatchService_onlyTheConsumerProvesAnEffect(t *testing.T) {
	t.Parallel()
	const from, length, step = 10 * time.Second, 2 * time.Second, 100 * time.Millisecond
	always := func(time.Duration) bool { return true }
	untilFault := func(at time.Duration) bool { return at < from }
	for name, row := range map[string]struct {
		kind       string
		disruption stack.Disruption
		works      func(at time.Duration) bool
		hit        bool
	}{
		"freeze stops it":         {profile.FaultBrokerFreeze, stack.Frozen, untilFault, true},
		"it works through freeze": {profile.FaultBrokerFreeze, stack.Frozen, always, true},
		"it has not begun":        {profile.FaultBrokerFreeze, stack.Frozen, func(time.Duration) bool { return false }, false},
		"it sleeps through":       {profile.FaultBrokerRestart, stack.Stopped, func(at time.Duration) bool { return at%(7*time.Second) == time.Second }, false},
		"restart stops it":        {profile.FaultBrokerRestart, stack.Stopped, untilFault, true},
		"alarm starves it":        {profile.FaultMemoryAlarm, stack.MemoryAlarm, untilFault, true},
		"alarm does not touch it": {profile.FaultDiskAlarm, stack.DiskAlarm, always, false},
		"it is idle, node killed": {profile.FaultNodeKill, stack.Killed, func(at time.Duration) bool { return at == time.Second }, false},
		"it works, node killed":   {profile.FaultNodeKill, stack.Killed, always, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := New(Config{Profile: &profile.Profile{Service: profile.UserService{Queue: "orders"}}, Plan: &topology.Plan{}, Base: event.NewClock()})
				h := &fault.HeldFault{
					Hold: func(context.Context) (func(context.Context) error, error) {
						return func(context.Context) error { return nil }, nil
					},
					Counters: func() []fault.Evidence {
						return []fault.Evidence{{Name: profile.CounterSilentSeconds, Value: r.Base.Now().Seconds()}}
					},
				}
				r.watchService(h, profile.Fault{Kind: row.kind}, row.disruption)
				timeline := fault.NewTimeline(r.Base, time.Minute, []fault.Entry{{Fault: h, From: lifecycle.LeadTime + from - step/2, For: length}}, func(string, string, bool, time.Duration) {})
				go timeline.Run(t.Context())
				time.Sleep(lifecycle.LeadTime)
				for at := time.Duration(0); len(timeline.Windows()) == 0; at += step {
					if row.works(at) {
						r.evidence.Handled(event.Handled{Finished: r.Base.Now()})
					}
					time.Sleep(step)
				}
				if w := timeline.Windows()[0]; w.HadEffect() != row.hit {
					t.Errorf("effect %t from %+v, want %t", w.HadEffect(), w.Evidence, row.hit)
				}
			})
		})
	}
}
