package kafka

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
)

// throttle reports a publisher's quota throttling as blocked time. The broker returns the throttle
// time in its response, and the client waits it out (KIP-219). Overlapping pauses count once.
type throttle struct {
	flow broker.Flow // may be nil

	mu      sync.Mutex  // guards the fields below
	timer   *time.Timer // ends the pause; nil while not throttled
	until   time.Time
	stopped bool
}

// OnBrokerThrottle starts or extends a pause. It implements kgo.HookBrokerThrottle.
func (t *throttle) OnBrokerThrottle(_ kgo.BrokerMetadata, pause time.Duration, _ bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if t.flow == nil || t.stopped || !now.Add(pause).After(t.until) {
		return
	}
	t.until = now.Add(pause)
	if t.timer == nil {
		t.flow.Blocked(true, "throttled by a client quota", now)
		t.timer = time.AfterFunc(pause, t.expire)
	}
}

func (t *throttle) expire() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if remaining := time.Until(t.until); remaining > 0 && t.timer != nil {
		t.timer.Reset(remaining)
		return
	}
	t.unblock()
}

// stop ends the current pause and ignores later ones.
func (t *throttle) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	t.unblock()
}

// unblock ends a pause, if there is one. The caller holds mu.
func (t *throttle) unblock() {
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
		t.flow.Blocked(false, "", time.Now())
	}
}

// fetchThrottle sums the pauses that a quota imposes on consumers.
type fetchThrottle struct{ *observed }

// OnBrokerThrottle adds a pause to the total. It implements kgo.HookBrokerThrottle.
func (t fetchThrottle) OnBrokerThrottle(_ kgo.BrokerMetadata, pause time.Duration, _ bool) {
	t.fetchThrottled.Add(int64(pause))
}
