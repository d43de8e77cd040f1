package injector

import (
	"context"
	"errors"
	"sync/atomic"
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

// killedService is a Service whose state changes with the time since the fault began.
type killedService struct {
	Service
	start              time.Time
	workFrom, commitAt time.Duration // 0 for never
	kafka              bool
	killedAt           atomic.Int64
}

func (s *killedService) since(at time.Duration) bool        { return at > 0 && time.Since(s.start) >= at }
func (*killedService) Ready(context.Context) error          { return nil }
func (s *killedService) FaultCounts() (ended, frozen int64) { return min(1, s.killedAt.Load()), 0 }

func (s *killedService) InHand(context.Context) (int, error) {
	return map[bool]int{true: 3}[s.since(s.workFrom)], nil
}

func (s *killedService) Committed(context.Context) (offsets map[int32]int64, commits bool, err error) {
	return map[int32]int64{0: map[bool]int64{true: 50}[s.since(s.commitAt)]}, s.kafka, nil
}

func (s *killedService) Kill(_ context.Context, aim func() bool) bool {
	if !aim() {
		return false
	}
	s.killedAt.Store(int64(time.Since(s.start)))
	return true
}

func TestKill_countsOnlyWithWorkInHand(t *testing.T) {
	t.Parallel()
	const gaveUp = time.Second + aimTimeout
	for name, row := range map[string]struct {
		workFrom, commitAt time.Duration
		kafka, idle, wire  bool
		killedAt           time.Duration
		inHand             float64
	}{
		"it waits for work":              {workFrom: 2 * time.Second, killedAt: 2 * time.Second, inHand: 3},
		"there is none":                  {killedAt: gaveUp},
		"nothing was applied yet":        {workFrom: time.Second, idle: true, killedAt: gaveUp},
		"it waits for a commit":          {workFrom: time.Second, kafka: true, commitAt: 5 * time.Second, killedAt: 5 * time.Second, inHand: 3},
		"no offset is committed":         {workFrom: time.Second, kafka: true, killedAt: gaveUp},
		"the consumer outlives the kill": {workFrom: time.Second, wire: true, killedAt: time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, messages := &killedService{start: time.Now(), workFrom: row.workFrom, commitAt: row.commitAt, kafka: row.kafka}, ledger.New(nil, 0, 0)
			if !row.idle {
				messages.Arrived(event.Arrival{})
				messages.Handled(event.Handled{Attempt: 1, Result: event.Applied})
			}
			observed := map[bool]result.Observed{false: result.SeeEffects, true: result.SeeAll}[row.wire]
			r := &Runner{Config: Config{Profile: &profile.Profile{}, Processes: func(string) Service { return s }, Messages: messages, Observed: func() result.Observed { return observed }}, service: s}
			kill := r.serviceKill(profile.Fault{Times: 1, For: time.Second})
			must.Do(t, errors.Join(kill.Inject(t.Context()), kill.Heal(t.Context())))
			w := fault.Window{Evidence: kill.Evidence()}
			if at := time.Duration(s.killedAt.Load()); at != row.killedAt || w.Evidence[1].Value != row.inHand || w.HadEffect() != (row.inHand > 0) {
				t.Errorf("%s: killed after %v with %+v, want %v and %v in hand", name, at, w.Evidence, row.killedAt, row.inHand)
			}
		})
	}
}
