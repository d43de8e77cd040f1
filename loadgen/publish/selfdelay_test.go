package publish_test

import (
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/event"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
)

// busy is an observer that takes its time with every publish, and so stands for a publisher's own work.
type busy struct {
	event.NopLoad
	work time.Duration
}

func (b busy) Sent(event.Sent) { time.Sleep(b.work) }

// TestWhatAPublisherIsLateByItselfIsToldFromWhatItWaitsFor offers 20,000 messages a second for a
// tenth of one.
func TestWhatAPublisherIsLateByItselfIsToldFromWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	const n, interval = 2000, 50 * time.Microsecond
	for name, tt := range map[string]struct {
		work, hold, answers time.Duration // for each publish; by the connection, once; by the broker
		window              int
		policy              string
		slow                int64
	}{
		"it can follow":                       {work: 45 * time.Microsecond, window: n, policy: publish.Burst},
		"it has more to do than time":         {work: 80 * time.Microsecond, window: n, policy: publish.Burst, slow: 333}, // 30 µs later each
		"the broker answers late":             {answers: 80 * time.Microsecond, window: 1, policy: publish.Burst},
		"the connection takes nothing":        {hold: time.Second, window: n, policy: publish.Burst},
		"the same, and it catches up slowly":  {hold: time.Second, window: n, policy: publish.Bounded},
		"the same, and what is late is shed":  {hold: time.Second, window: n, policy: publish.Shed},
		"it sheds, with more to do than time": {work: 80 * time.Microsecond, window: n, policy: publish.Shed, slow: 625}, // from 10 ms on 3 of 8
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				d := &puppet{done: make(chan struct{}), hold: tt.hold, answers: max(tt.answers, time.Nanosecond)}
				_, p, _, now, ended := puppeteer(t, tt.window, func(c *publish.Config) {
					c.Driver, c.Observer = d, busy{work: tt.work}
					c.CatchUp = publish.NewCatchUp(tt.policy, func(time.Duration) float64 { return float64(time.Second / interval) })
				})
				for seq := range int64(n) {
					p.Offer(publish.Arrival{Seq: seq, Scheduled: now.Now()})
					time.Sleep(interval)
				}
				p.Finish()
				must.Do(t, <-ended)
				if got := p.Slow(); got != tt.slow {
					t.Errorf("%d messages late through the publisher's own work, want %d", got, tt.slow)
				}
			})
		})
	}
}
