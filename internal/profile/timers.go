package profile

import (
	"math"
	"slices"
	"strings"
	"time"
)

// Timer is a duration of the built-in workers or their queues that topology.time_scale does not shorten.
type Timer struct {
	Key   string
	Value time.Duration
	Min   time.Duration // the shortest value that still works, if that is above a millisecond
}

// unscaledTimers are the keys of the timers whose effect depends on the length of a fault or of a retry delay.
var unscaledTimers = []string{
	"workers.breaker.window", "workers.breaker.open_for", "workers.handler_timeout", "workers.heartbeat", "workers.poll.max_interval", "workers.scale.hold",
	"retry.max_age", "order.wait", "inbox.retention.keep", "topology.consumer_timeout", "topology.parking_retention", "kafka.retention",
}

// IsUnscaledTimer reports whether a key, also of an item of topology.queues, is a Timer.
func IsUnscaledTimer(path string) bool {
	return slices.ContainsFunc(unscaledTimers, func(key string) bool { return strings.HasSuffix("."+path, "."+key) })
}

// Shortened returns the value that stands for the timer in a run at this scale.
func (t Timer) Shortened(scale float64) time.Duration {
	return max(t.Min, time.Millisecond, time.Duration(math.Round(float64(t.Value)*scale))).Round(time.Millisecond)
}

// Set returns the argument of --set for the shortened value.
func (t Timer) Set(scale float64) string { return t.Key + "=" + durationText(t.Shortened(scale)) }

// String returns the key with its value.
func (t Timer) String() string { return t.Key + " " + durationText(t.Value) }

// BreakerTimers returns the window of the circuit breaker, and the time for which it stays open. The
// window must hold min_samples calls of one worker with room to spare, or the breaker never opens.
func (p *Profile) BreakerTimers() (window, openFor Timer) {
	const spare = 2
	b, key := p.FirstBreaker()
	window = Timer{Key: key + ".window", Value: b.Window}
	if p.Load.Rate > 0 {
		window.Min = min(b.Window, time.Duration(spare*float64(b.MinSamples*p.TotalWorkers())/p.Load.Rate*float64(time.Second)))
	}
	return window, Timer{Key: key + ".open_for", Value: b.OpenFor}
}
