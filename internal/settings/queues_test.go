package settings_test

import (
	"math"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/internal/testutil/must"
)

func TestQueueOf_spreadsOrdersEvenly(t *testing.T) {
	t.Parallel()
	p := must.Get(profile.Parse(profile.Source{Data: []byte(`
name: a
load: {rate: 5, duration: 10s, aggregates: {versions: 2, open: 7}, classes: [{name: a}, {name: b, share: 4}]}
topology: {queues: [{name: x, classes: [b], count: 4}, {name: y}]}`)}, nil))(t)
	const messages = 56_000
	queueOf := settings.QueueOf(p, 3)
	classOf := settings.ClassOf(&p.Load, 3)
	counts := make([]float64, len(settings.WorkQueues(&p.Topology)))
	for seq := range int64(messages) {
		queue := queueOf(seq)
		counts[queue]++
		if isFirstEvent := seq%14 < 7; (isFirstEvent && queueOf(seq+7) != queue) || (queue == 4) != (classOf(seq) == 0) {
			t.Fatalf("message %d of class %d is in queue %d, and the next event of its order in %d", seq, classOf(seq), queue, queueOf(seq+7))
		}
	}
	for queue, n := range counts {
		if math.Abs(n/messages-0.2) > 0.01 {
			t.Errorf("queue %d has %v of %d messages, want a fifth", queue, n, messages)
		}
	}
}
