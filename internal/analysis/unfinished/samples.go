package unfinished

import (
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// load is the measured load of a run, from some second on.
type load struct {
	profile    *profile.Profile
	series     *result.Series
	rate, from float64
}

// samples are the known values of a column, with their times.
type samples struct{ times, values []float64 }

func (l *load) samples(column string) (known samples) {
	known.times, known.values = l.series.DuringLoad(column, l.from)
	return known
}

// queueAgeMisleads reports whether the age in the work queue may grow although the consumers keep up. That happens if
// a service's deliveries are not seen. A message that waits for a retry then seems to be still queued, and until the
// audit, so does one that the service has ignored. JetStream and SQS keep a delayed retry in the queue itself.
func (l *load) queueAgeMisleads(isAudited bool) bool {
	p := l.profile
	_, hasColumn := l.series.Numbers[result.UnfinishedColumn]
	if !hasColumn || !p.Service.Configured() || len(l.samples("acked").values) > 0 {
		return false
	}

	hasRetries := slices.ContainsFunc(l.samples("retry_debt").values, func(n float64) bool { return n > 0 })
	keepsRetriesInQueue := p.Broker == profile.BrokerJetStream || p.Broker == profile.BrokerSQS
	return !isAudited || hasRetries || keepsRetriesInQueue
}

// atBroker returns the messages that wait for a handler, as far as the broker counts them: in the work queue or in a
// prefetch buffer. The queue alone shows nothing until the buffers are full.
func (l *load) atBroker() (waiting samples) {
	ready := l.samples("ready")
	unacked := l.samples("unacked")
	for i, at := range ready.times {
		if j, known := slices.BinarySearch(unacked.times, at); known { // a row may lack either count
			w := &l.profile.Workers
			handlers := max(w.Count, w.Scale.Max) * w.Concurrency
			waiting.times = append(waiting.times, at)
			waiting.values = append(waiting.values, max(0, ready.values[i]+unacked.values[j]-float64(handlers)))
		}
	}
	return waiting
}

// growth converts counts of waiting messages that arrive at a rate to the growth of their wait. It is NaN if there are
// too few.
func (s samples) growth(rate float64) stats.Interval {
	if len(s.values) < MinSamples {
		return stats.Exactly(math.NaN())
	}

	seconds := make([]float64, len(s.values)) // the waiting messages, in seconds of load
	for i, n := range s.values {
		seconds[i] = n / rate
	}
	return stats.Slope(s.times, seconds)
}
