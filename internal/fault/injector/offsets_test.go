package injector

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/fault"
	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// committingService is a busy consumer group. Each member has a partition, and commits it at an interval.
type committingService struct {
	killedService
	interval time.Duration
	firstAt  []time.Duration // the first commit of each member
}

func (s *committingService) Committed(context.Context) (map[int32]int64, bool, error) {
	offsets := map[int32]int64{}
	for i, first := range s.firstAt {
		offsets[int32(i)] = int64(max(0, time.Since(s.start)-first+s.interval) / s.interval)
	}
	return offsets, true, nil
}

func TestKill_stallsThroughAutoCommit(t *testing.T) {
	t.Parallel()
	const (
		ms        = time.Millisecond
		afterLong = commitWatch + statementTimeout + autoCommitStall
	)
	for name, row := range map[string]struct {
		interval time.Duration
		firstAt  []time.Duration
		killedAt time.Duration
		hit      bool
	}{
		"a commit after each batch":    {100 * ms, []time.Duration{100 * ms}, 200*ms + statementTimeout + 200*ms + commitLatency, true},
		"a timer":                      {5 * time.Second, []time.Duration{4 * time.Second}, afterLong, true},
		"a timer that has just fired":  {5 * time.Second, []time.Duration{100 * ms}, afterLong, true},
		"the timers of three members":  {5 * time.Second, []time.Duration{100 * ms, 200 * ms, 300 * ms}, afterLong, true},
		"a commit after the stall":     {5 * time.Second, []time.Duration{9 * time.Second}, 9*time.Second + statementTimeout, true},
		"no commit that could be seen": {time.Minute, []time.Duration{time.Minute}, time.Second + aimTimeout + autoCommitStall + statementTimeout, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &committingService{killedService: killedService{start: time.Now(), workFrom: 1}, interval: row.interval, firstAt: row.firstAt}
			messages := ledger.New(nil, 0, 0)
			messages.Arrived(event.Arrival{})
			messages.Handled(event.Handled{Attempt: 1, Result: event.Applied})
			r := &Runner{service: s, Config: Config{
				Profile: &profile.Profile{}, Processes: func(string) Service { return s }, Messages: messages, UntilHit: true,
				Observed: func() result.Observed { return result.SeeEffects }, DatabaseLink: fault.NewLink(),
			}}
			kill := r.serviceKill(profile.Fault{Times: 1, For: time.Second})
			must.Do(t, kill.Inject(t.Context()))
			if !eventually(t.Context(), fault.MaxWait, func() bool { return s.killedAt.Load() > 0 }) {
				t.Errorf("%s: no kill", name)
			}
			must.Do(t, kill.Heal(t.Context()))
			w := fault.Window{Evidence: kill.Evidence()}
			if at := time.Duration(s.killedAt.Load()); (at-row.killedAt).Abs() > 10*ms || w.HadEffect() != row.hit {
				t.Errorf("%s: killed after %v with %+v, want %v and hit %v", name, at, w.Evidence, row.killedAt, row.hit)
			}
		})
	}
}
