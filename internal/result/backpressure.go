package result

import (
	"fmt"
	"slices"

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

// BackpressureText says what the broker has dropped, and how it has held back the producer. It is "" if it did neither.
func (r *Result) BackpressureText() string { return Joined("; ", r.DropText(), r.producerText()) }

// DroppedByBroker returns how many messages a limit of the work queue is known to have dropped or dead-lettered.
func (r *Result) DroppedByBroker() int64 {
	return OrZero(r.Messages.Dropped) + OrZero(r.Messages.DroppedParked)
}

// DropText says how many messages a limit of the work queue has dropped, or that it may have. Otherwise it is "".
func (r *Result) DropText() string {
	setting := Plain(r.Signals.DropSetting)
	switch parked := OrZero(r.Messages.DroppedParked); {
	case setting == "":
		return ""
	case r.Messages.Dropped == nil:
		return setting + " may have dropped messages, so only those with an effect count as handled"
	case parked > 0:
		return Plural(int(r.DroppedByBroker()), "message") + " dropped by " + setting + ", " + CountText(parked) + " of them to a dead-letter queue"
	default:
		return Plural(int(r.DroppedByBroker()), "message") + " dropped by " + setting
	}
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

// producerText says how many publishes were nacked, blocked, held back or shed, why, and how long
// messages waited to be accepted. It is "" if none was.
func (r *Result) producerText() string {
	b := r.Backpressure()
	p := profile.Recorded(r.Profile)
	causes := Joined("; ", r.nackedText(&b, p), r.blockedText(&b, p), b.heldBackText(p), b.shedText(p))
	if causes == "" {
		return ""
	}
	if b.Acceptance == nil {
		return causes + "; the wait to be accepted was " + NotMeasured
	}
	wait := fmt.Sprintf("waited up to %s to be accepted (p99 %s)", DurationText(b.Acceptance.Max), DurationText(b.Acceptance.P99))
	if b.NotAccepted > 0 {
		return fmt.Sprintf("%s; %s never confirmed, and the others %s", causes, Plural(int(b.NotAccepted), "message"), wait)
	}
	return causes + "; messages " + wait
}

func (r *Result) nackedText(b *Backpressure, p *profile.Profile) string {
	if b.Nacked == 0 {
		return ""
	}
	text := CountText(b.Nacked) + " of " + CountText(max(b.Nacked, b.Publishes)) + " publishes nacked"
	switch {
	case r.hadFault(profile.FaultQueueFull):
		return text + " by a full queue (" + profile.FaultQueueFull + ")"
	case p.Topology.MaxLength > 0:
		return fmt.Sprintf("%s by a full queue (topology.max_length %d)", text, p.Topology.MaxLength)
	default:
		return text + ", as when a queue is full or unavailable"
	}
}

func (r *Result) blockedText(b *Backpressure, p *profile.Profile) string {
	if OrZero(b.BlockedSeconds) == 0 {
		return ""
	}
	who := "publishers"
	if OrZero(b.Blocked) > 0 {
		who = Plural(int(*b.Blocked), "message")
	}
	cause := "a memory or disk alarm"
	switch memory, disk := r.hadFault(profile.FaultMemoryAlarm) || r.MemoryLimit != nil, r.hadFault(profile.FaultDiskAlarm); {
	case p.Broker != profile.BrokerRabbitMQ:
		cause = "the broker's quota"
	case memory && !disk:
		cause = "a memory alarm"
	case disk && !memory:
		cause = "a disk alarm"
	}
	return who + " blocked for " + DurationText(*b.BlockedSeconds) + " by " + cause
}

func (b *Backpressure) heldBackText(p *profile.Profile) string {
	if OrZero(b.HeldBack) == 0 {
		return ""
	}
	return fmt.Sprintf("%s held back by a full confirm window (load.confirm_window %d)", Plural(int(*b.HeldBack), "message"), p.Load.ConfirmWindow)
}

func (b *Backpressure) shedText(p *profile.Profile) string {
	switch {
	case b.Shed == 0:
		return ""
	case p.Load.CatchUp == "shed":
		return Plural(int(b.Shed), "message") + " shed for being late (load.catch_up shed)"
	default:
		return fmt.Sprintf("%s shed, not sent in time (load.shed_after %v)", Plural(int(b.Shed), "message"), p.Load.ShedAfter)
	}
}

func (r *Result) hadFault(kind string) bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Kind == kind })
}

// OutboxText gives the peak depth of the outbox if the relay fell behind: it limited the run, or more than a second of
// the load waited for it. Otherwise it is "".
func (r *Result) OutboxText() string {
	if r.Publish.Relay == nil || r.Publish.Relay.PendingMax == nil {
		return ""
	}
	depth := *r.Publish.Relay.PendingMax
	isLimit := r.Bottleneck != nil && r.Bottleneck.Name == BottleneckOutboxRelay
	if !isLimit && float64(depth) <= max(1, OrZero(r.Rates.Offered)) {
		return ""
	}
	return "up to " + Plural(int(depth), "row") + " waited for the relay"
}
