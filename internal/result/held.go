package result

import "spillway/internal/profile"

// HeldTooLong reports whether Kafka or SQS has taken deliveries back from the built-in workers, because they were unacked
// at profile.Profile.HoldLimit.
func (r *Result) HeldTooLong(p *profile.Profile) bool {
	if p.Workers.Poll.MaxInterval > 0 {
		return r.Signals.ConsumerCancels > 0
	}
	if !p.SQS.FixedVisibility || p.Service.Configured() || r.Latency.Sojourn == nil {
		return false
	}

	// SQS does not say why it delivers again, so nothing else may explain that.
	unexplained := r.Messages.Redelivered
	if !p.Topology.RetriesByCopy() {
		unexplained -= r.Messages.RetriesScheduled
	}
	hasOtherCause := len(p.Faults) > 0 || p.WorstFail().Dies > 0
	limit, _ := p.HoldLimit()
	return unexplained > 0 && !hasOtherCause && r.Latency.Sojourn.Max >= limit.Seconds()
}
