package bottleneck_test

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/bottleneck"
)

func TestFind_rounds(t *testing.T) {
	t.Parallel()
	idle := busyRun(50, 0.1)
	idle.Utilization.Handlers = new(0.3)
	overdue := busyRun(50, 0.2)
	overdue.Signals.ConsumerCancels = 2

	for _, c := range []struct {
		settings             string
		run                  *result.Result
		name, set, statement string
	}{
		{"workers: {poll: {size: 8}}", idle, "rounds", "[workers.count=6]", "until the slowest message of a round"},
		{"workers: {poll: {size: 8}}\nbroker: kafka\nkafka: {partitions: 2}", idle, "rounds", "[workers.count=6 kafka.partitions=6]", "idle 70 %"},
		{"workers: {poll: {size: 8}, concurrency: 1}", busyRun(50, 0.04), "concurrency", "[workers.count=6]", "busy 95 %"},
		{"workers: {poll: {size: 50, max_interval: 8s}, concurrency: 1}\nbroker: kafka", overdue, "unclear", "[workers.poll.size=27]", "workers.poll.max_interval"},
	} {
		p := must.Get(profile.Parse(profile.Source{Data: []byte("name: a\nload: {rate: 100, duration: 10s}\n" + c.settings)}, nil))(t)
		if b := bottleneck.Find(c.run, p); b.Name != c.name || fmt.Sprint(b.Set) != c.set || !strings.Contains(b.Evidence, c.statement) {
			t.Errorf("%s: %v %v", c.settings, b, b.Set)
		}
	}
}
