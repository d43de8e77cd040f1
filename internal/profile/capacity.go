package profile

import "math"

// SimulatedWork returns the mean time, in seconds, that a built-in handler works before its
// transaction.
func (p *Profile) SimulatedWork() float64 {
	t := p.MeanServiceTime()
	if p.Effect.UsesBuiltinEndpoint() && p.Effect.Via == ViaHandler {
		t += p.Effect.Service.Time
	}
	return t.Seconds()
}

// MaxAttemptRate returns the attempts per second that the built-in workers cannot exceed on any
// machine, or 0 if the profile sets no such limit.
func (p *Profile) MaxAttemptRate() float64 {
	if p.Service.Configured() {
		return 0
	}
	w := &p.Workers
	handlers := max(p.TotalHandlers(), w.Scale.Max*w.Concurrency)
	if w.Service.Slots > 0 {
		handlers = min(handlers, w.Service.Slots)
	}
	if w.Service.InTransaction && w.PoolSize > 0 {
		handlers = min(handlers, w.PoolSize*max(1, w.Processes))
	}
	if w.Service.InTransaction && w.Connections > 0 {
		handlers = min(handlers, w.Connections*max(p.TotalWorkers(), w.Scale.Max))
	}
	perCall := 1.0
	for _, item := range p.WorkersByQueue() {
		perCall = max(perCall, float64(item.MostPerCall()))
	}
	calls := math.Inf(1)
	if work := p.SimulatedWork() + perCall*w.Batch.PerMessage.Seconds(); work > 0 {
		calls = float64(handlers) / work
	}
	for _, limit := range []float64{w.RateLimit, w.Service.Quota} {
		if limit > 0 {
			calls = min(calls, limit)
		}
	}
	rate := calls * perCall
	if math.IsInf(rate, 1) {
		return 0
	}
	return rate
}
