package topology

import (
	"encoding/json"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// TestQueue_accessors reads both a newly built plan and a stored one.
func TestQueue_accessors(t *testing.T) {
	t.Parallel()
	made := build(t, func(s *Settings) {
		s.Strategy, s.DelayedRetryType, s.Tiers = DelayedRetry, DelayAll, []time.Duration{time.Second, time.Minute}
		s.MaxLength, s.ParkingRetention = 5, time.Hour
	})
	text := must.Get(json.Marshal(made))(t)
	stored := &Plan{}
	must.Do(t, json.Unmarshal(text, stored))
	for name, p := range map[string]*Plan{"made": made, "stored": stored} {
		work, parking := &p.Queues[0], &p.Queues[len(p.Queues)-1]
		if exchange, key, has := work.DeadLetterTo(); exchange != p.DeadLetter || key != p.ParkingKey || !has {
			t.Errorf("%s: dead letters go to %q with %q, %v", name, exchange, key, has)
		}
		if kind, minDelay, maxDelay := work.DelayedRetry(); kind != DelayAll || minDelay != time.Second || maxDelay != time.Minute {
			t.Errorf("%s: returned messages wait by %q, from %v to %v", name, kind, minDelay, maxDelay)
		}
		if work.DeliveryLimit() != 8 || work.MaxLength() != 5 || work.TTL() != 0 || work.SingleActive() {
			t.Errorf("%s: the work queue has limit %d, length %d, TTL %v, single %v", name, work.DeliveryLimit(), work.MaxLength(), work.TTL(), work.SingleActive())
		}
		if _, _, has := parking.DeadLetterTo(); has || parking.DeliveryLimit() != Unlimited || parking.MaxLength() != 0 || parking.TTL() != time.Hour {
			t.Errorf("%s: parking has dead letters %v, limit %d, length %d, TTL %v", name, has, parking.DeliveryLimit(), parking.MaxLength(), parking.TTL())
		}
		if kind, _, _ := parking.DelayedRetry(); kind != "" {
			t.Errorf("%s: parking holds back %q", name, kind)
		}
	}
	if limit := (&Queue{Intended: map[string]any{keyDeliveryLimit: int64(-5)}}).DeliveryLimit(); limit != Unlimited {
		t.Errorf("a limit below 0, which lifts it, is %d", limit)
	}
	sharded := build(t, func(s *Settings) { s.Strategy, s.WorkShards = Sleep, 2 })
	if !sharded.Queues[0].SingleActive() {
		t.Error("a shard takes several consumers at once")
	}
}
