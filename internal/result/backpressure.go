package result

import (
	"slices"
	"time"

	"spillway/internal/profile"
)

// Backpressure is how the broker has slowed or refused the producer, over the whole run. The terminal,
// the page and Grafana all show these figures. A message can count for several of them.
type Backpressure struct {
	Nacked         int64    // publishes, repeats included
	Publishes      int64    // all publishes, repeats included
	BlockedSeconds *float64 // time in which the broker blocked a publisher; nil if not measured
	Blocked        *int64   // messages that were due in that time; nil if not measured
	HeldBack       *int64   // messages that were due while their confirm window was full; nil if not measured
	Shed           int64    // messages that could not be sent in time
	NotAccepted    int64    // messages that were shed, or had no confirm at the end; Acceptance lacks their wait
	Acceptance     *Latency // from due to confirmed, without the warm-up; nil without samples
}

// Backpressure returns the backpressure of a run.
func (r *Result) Backpressure() Backpressure {
	b := Backpressure{
		Nacked:         r.Signals.Nacks,
		Publishes:      r.Messages.Publishes,
		BlockedSeconds: r.Signals.BlockedSeconds,
		Blocked:        r.Signals.BlockedMessages,
		HeldBack:       r.Signals.HeldBack,
		Acceptance:     r.Latency.Acceptance,
	}
	if r.Requests == nil && !r.HasFinding(CodeOrdersRefused) { // neither a request nor a rejected order waited for the broker
		b.Shed = r.ShedUnderLoad(profile.Recorded(r.Profile))
	}
	b.NotAccepted = b.Shed + r.Messages.Nacked + r.Messages.Unknown
	return b
}

// ShedUnderLoad returns the number of messages that were shed, other than by the simulated crashes of
// a dual write.
func (r *Result) ShedUnderLoad(p *profile.Profile) int64 {
	if p.Publish.KillShare == 0 {
		return r.Messages.Shed
	}
	return max(0, r.Messages.Shed-OrZero(r.Publish.OrdersWithoutEvent))
}

// DroppedByBroker returns how many messages a limit of the work queue is known to have dropped or dead-lettered.
func (r *Result) DroppedByBroker() int64 {
	return OrZero(r.Messages.Dropped) + OrZero(r.Messages.DroppedParked)
}

// ParkedByConsumers returns the share of the parked messages that are known to have been delivered, and so were work.
func (r *Result) ParkedByConsumers() float64 {
	switch m := &r.Messages; {
	case r.Signals.DropSetting == "":
		return 1
	case m.DroppedParked == nil:
		return 0
	default:
		return 1 - float64(*m.DroppedParked)/float64(max(1, m.Parked))
	}
}

// Values of Signals.FellBehind.
const (
	BehindProducer  = "producer"  // the broker did not get the offered load
	BehindConsumers = "consumers" // the workers or the service did not finish what the broker got
	BehindBoth      = "both"
)

// FellBehind reports whether messages were processed more slowly than they were offered, whoever
// was too slow. Such a run is no evidence that its rate can be sustained.
func (r *Result) FellBehind() bool { return r.HasFinding(CodeFellBehind) }

// ProducerFellBehind reports whether the broker got less than the offered load. The run's
// throughput is then only a lower bound of what the consumers can do, unless they fell behind too.
func (r *Result) ProducerFellBehind() bool {
	return r.Signals.FellBehind == BehindProducer || r.Signals.FellBehind == BehindBoth
}

// ConsumersFellBehind reports whether the workers or the service finished less than the broker got.
func (r *Result) ConsumersFellBehind() bool {
	return r.FellBehind() && r.Signals.FellBehind != BehindProducer
}

// ClassesBehind returns the classes whose unfinished work grew, in the order of the profile.
func (r *Result) ClassesBehind() (names []string) {
	for _, name := range r.ClassNames() {
		if c := r.Classes[name]; c != nil && OrZero(c.UnfinishedGrowth) > 0 {
			names = append(names, name)
		}
	}
	return names
}

// UnfinishedGrew reports whether the unfinished work grew, in total or in a class. Unlike FellBehind, that includes a
// backlog that grew slowly, or in a small part of the load.
func (r *Result) UnfinishedGrew() bool {
	return OrZero(r.Signals.UnfinishedGrowth) > 0 || len(r.ClassesBehind()) > 0
}

// HeldTooLong reports whether the broker has taken deliveries back from the built-in workers, because they were unacked
// at profile.Profile.HoldLimit.
func (r *Result) HeldTooLong(p *profile.Profile) bool {
	limit, _ := p.HoldLimit()
	switch {
	case p.Workers.Poll.MaxInterval > 0:
		return r.Signals.ConsumerCancels > 0
	case p.Service.Configured():
		return false
	case p.Broker == profile.BrokerRabbitMQ: // since 4.3 it cancels the consumer, and before that it closes the channel
		hasOtherCause := slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return !f.HitsHandlers() }) || p.WorstFail().Dies > 0
		wasOldEnough := r.OldestAge.Unsettled != nil && r.OldestAge.Unsettled.Max >= limit.Seconds()
		return r.Signals.ConsumerCancels+r.Signals.Reconnects > 0 && r.Messages.Redelivered > 0 && wasOldEnough && !hasOtherCause
	case !p.SQS.FixedVisibility || r.Latency.Sojourn == nil:
		return false
	}

	// SQS does not say why it delivers again, so nothing else may explain that.
	unexplained := r.Messages.Redelivered
	if !p.Topology.RetriesByCopy() {
		unexplained -= r.Messages.RetriesScheduled
	}
	hasOtherCause := len(p.Faults) > 0 || p.WorstFail().Dies > 0
	return unexplained > 0 && !hasOtherCause && r.Latency.Sojourn.Max >= limit.Seconds()
}

// CallBeyondHoldLimit returns the length of a call that alone has exceeded profile.Profile.HoldLimit, or 0. The measured
// times lack a call that never ended, so the means in the profile count too.
func (r *Result) CallBeyondHoldLimit(p *profile.Profile) (longest time.Duration) {
	if r.Latency.Service != nil {
		longest = time.Duration(r.Latency.Service.Max * float64(time.Second))
	}
	for _, w := range p.WorkersByClass() {
		longest = max(longest, min(w.Service.Mean, w.HandlerTimeout))
	}

	if limit, _ := p.HoldLimit(); longest < limit {
		return 0
	}
	return longest
}

// MemoryLimit is what topology.memory_limit did. Signals has the time for which publishers were blocked.
type MemoryLimit struct {
	Bytes int64 `json:"bytes"`
	// BlockedAtBacklog is the number of confirmed and unfinished messages when a publisher was first blocked; null if none was.
	BlockedAtBacklog *int64 `json:"blocked_at_backlog"`
	AlarmAtEnd       *bool  `json:"alarm_at_end"` // after the drain; null if the broker did not say
}

// MostFailuresTimedOut reports whether the handler's timeout ended most attempts that were retried or parked.
func (r *Result) MostFailuresTimedOut() bool {
	return r.Errors != nil && 2*OrZero(r.Errors.TimedOut) > r.Messages.RetriesScheduled+r.Messages.Parked
}
