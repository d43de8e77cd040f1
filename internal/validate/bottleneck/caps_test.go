package bottleneck_test

import (
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/validate/bottleneck"
)

func withCaps(c result.Caps) change { return func(r *result.Result) { r.Caps = &c } }

func unreadCaps(r *result.Result) { r.Caps = nil }

func polls(r *result.Result) {
	r.Service.Consumers[0] = result.ServiceConsumer{Queue: "work", Polled: true}
	r.Utilization.Prefetch = nil
}

// The service handles 50 of 100 msg/s.
func TestFind_capsAtTheBroker(t *testing.T) {
	t.Parallel()
	const (
		hosted    = " service.command=[app] service.queue=work message.body=body.json service.count=3"
		three     = ownService + " service.count=3"
		jetstream = "broker=jetstream" + hosted
		kafka     = "broker=kafka" + hosted
	)
	busy, idle := holds(40, 3, 0.06), holds(40, 0.5, 0.01)
	spread := func(count int, busiest float64) result.Spread {
		return result.Spread{Count: count, Busiest: busiest, Sample: 1000}
	}
	for name, tt := range map[string]struct {
		profile string
		changes []change
		want    string // the name and the settings
		says    string
	}{
		"no cap":                    {three, []change{busy}, "concurrency service.count=9", ""},
		"unread, and busy":          {three, []change{busy, unreadCaps}, "concurrency service.count=9", ""},
		"unread, and idle":          {three, []change{idle, unreadCaps}, "unclear", "Run it again with 6 instances"},
		"single active":             {three, []change{idle, withCaps(result.Caps{SingleActive: true})}, "single-active-consumer", "only one of 3 instances"},
		"single active, and alone":  {ownService, []change{busy, withCaps(result.Caps{SingleActive: true})}, "unclear", "More instances do not help"},
		"polling":                   {three, []change{holds(1, 0.5, 0.01), polls}, "polling", "Use basic.consume"},
		"polling for slow handlers": {three, []change{holds(3, 3, 0.06), polls}, "unclear service.count=9", ""},

		"retries fill the unacked": {jetstream, []change{idle, halfFail, withCaps(result.Caps{MaxUnacked: 20, AtMax: 0.8, UnackedSpan: 200})}, "max-unacked", "wait for a retry"},
		"one unacked message":      {jetstream, []change{idle, withCaps(result.Caps{MaxUnacked: 1, AtMax: 1})}, "max-unacked", "to at least 3"},
		"buffers fill the unacked": {jetstream, []change{busy, withCaps(result.Caps{MaxUnacked: 1000, AtMax: 1})}, "unclear", "Run it again with twice that"},
		"unacked below the cap":    {jetstream, []change{busy, withCaps(result.Caps{MaxUnacked: 1000})}, "concurrency service.count=9", ""},

		"one partition": {kafka + " kafka.partitions=1", []change{idle, withCaps(result.Caps{Partitions: spread(1, 1)})}, "partitions kafka.partitions=3", "Only 1 of its 3"},
		"one key":       {kafka, []change{idle, withCaps(result.Caps{Partitions: spread(3, 1), Keys: spread(1, 1)})}, "message-keys", "The load has 1 key"},
		"a hot key":     {kafka, []change{idle, withCaps(result.Caps{Partitions: spread(3, 0.9), Keys: spread(200, 0.8)})}, "message-keys", "One key has 80 %"},
		"many keys":     {kafka, []change{busy, withCaps(result.Caps{Partitions: spread(3, 0.36), Keys: spread(1000, 0.001)})}, "concurrency service.count=9", ""},
		"five keys":     {kafka, []change{busy, withCaps(result.Caps{Partitions: spread(3, 0.4), Keys: spread(5, 0.2)})}, "concurrency service.count=5", ""},

		"a crash loop":      {three, []change{busy, finding(result.CodeCrashLoop)}, "unclear", "capacity is unknown"},
		"missed heartbeats": {three, []change{busy, finding(result.CodeMissedHeartbeats)}, "unclear", "missed heartbeats"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, p := resultOf(tt.changes), profileOf(t, tt.profile)
			b := bottleneck.Find(r, p)
			if got := strings.Join(append([]string{b.Name}, b.Set...), " "); got != tt.want || !strings.Contains(b.String(), tt.says) {
				t.Errorf("got %q, want %q with the words %q:\n%s", got, tt.want, tt.says, b)
			}
			checkWithoutEachMeasure(t, r, p)
		})
	}
}
