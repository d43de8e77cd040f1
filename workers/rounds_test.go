package workers

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/workers/service"
)

// polledConsumer answers each poll with the next messages of a strictConsumer.
type polledConsumer struct {
	*strictConsumer
	size     int
	rounds   chan []*broker.Delivery
	start    time.Time
	polledAt []time.Duration
	ackedAt  []time.Duration
}

func newPolledConsumer(t *testing.T, w *witness, size, messages int) *polledConsumer {
	t.Helper()
	source := newStrictConsumer(t, w, 1, messages, orderBody(envelope.TypeOrderCreated))
	return &polledConsumer{strictConsumer: source, size: size, rounds: make(chan []*broker.Delivery, 1), start: time.Now()}
}

func (c *polledConsumer) Poll() {
	c.polledAt = append(c.polledAt, time.Since(c.start))
	if unsettled := len(c.unacked) - len(c.out); unsettled > 0 {
		c.t.Errorf("a poll with %d unsettled deliveries", unsettled)
	}

	var round []*broker.Delivery
	for len(round) < c.size && len(c.out) > 0 {
		round = append(round, <-c.out...)
	}
	if round != nil {
		c.rounds <- round
	}
}

func (c *polledConsumer) Ack(tag uint64, multiple bool) error {
	c.ackedAt = append(c.ackedAt, time.Since(c.start))
	return c.strictConsumer.Ack(tag, multiple)
}

func (c *polledConsumer) Deliveries() <-chan []*broker.Delivery { return c.rounds }

type cancelCounter struct {
	event.LinkObserver
	cancels int
}

func (c *cancelCounter) ConsumerCancelled(time.Duration) { c.cancels++ }

func TestRounds_settleAtTheEndOrNotAtAll(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, tt := range map[string]struct {
		maxInterval       time.Duration
		polledAt, ackedAt []time.Duration
		cancels           int
	}{
		"in time": {4 * s, []time.Duration{0, 3 * s, 6 * s, 7 * s}, []time.Duration{3 * s, 6 * s, 7 * s}, 0},
		"overdue": {2500 * time.Millisecond, []time.Duration{0}, nil, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg, w := witnessedConfig()
			links := &cancelCounter{}
			cfg.Links = links
			cfg.Prefetch = 5
			cfg.Concurrency = 2
			cfg.Poll = Poll{Enabled: true, MaxInterval: tt.maxInterval}
			cfg.ServiceTime = must.Get(service.NewTime(service.Fixed, s, 0, 0, 0, 1))(t)
			c := newPolledConsumer(t, w, cfg.Prefetch, 11)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()

			newSession(New(cfg).ownWorker(0).pool, c, nil).run(ctx)

			if !slices.Equal(c.polledAt, tt.polledAt) || !slices.Equal(slices.Compact(c.ackedAt), tt.ackedAt) || links.cancels != tt.cancels {
				t.Errorf("%s: polled at %v, acked at %v, %d cancels", name, c.polledAt, c.ackedAt, links.cancels)
			}
		})
	}
}
