package rundoc

import (
	"fmt"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// BackpressureText says what the broker has dropped, and how it has held back the producer. It is "" if it did neither.
func BackpressureText(r *result.Result) string {
	return result.Joined("; ", describe.Drops(r), producerText(r))
}

// producerText says how many publishes were nacked, blocked, held back or shed, why, and how long
// messages waited to be accepted. It is "" if none was.
func producerText(r *result.Result) string {
	b := r.Backpressure()
	causes := result.Joined("; ", producerCauses(r)...)
	if causes == "" {
		return ""
	}
	if b.Acceptance == nil {
		return causes + "; the wait to be accepted was " + result.NotMeasured
	}
	wait := fmt.Sprintf("waited up to %s to be accepted (p99 %s)", result.DurationText(b.Acceptance.Max), result.DurationText(b.Acceptance.P99))
	if b.NotAccepted > 0 {
		return fmt.Sprintf("%s; %s never confirmed, and the others %s", causes, result.Plural(int(b.NotAccepted), "message"), wait)
	}
	return causes + "; messages " + wait
}

// producerCauses returns a clause for each way in which a producer can be held back, or "" in its place.
func producerCauses(r *result.Result) []string {
	b := r.Backpressure()
	p := profile.Recorded(r.Profile)
	return []string{nackedText(r, &b, p), blockedText(r, &b, p), heldBackText(&b, p), shedText(&b, p)}
}

func nackedText(r *result.Result, b *result.Backpressure, p *profile.Profile) string {
	if b.Nacked == 0 {
		return ""
	}
	text := result.CountText(b.Nacked) + " of " + result.CountText(max(b.Nacked, b.Publishes)) + " publishes nacked"
	switch {
	case hadFault(r, profile.FaultQueueFull):
		return text + " by a full queue (" + profile.FaultQueueFull + ")"
	case p.Topology.MaxLength > 0:
		return fmt.Sprintf("%s by a full queue (topology.max_length %d)", text, p.Topology.MaxLength)
	default:
		return text + ", as when a queue is full or unavailable"
	}
}

func blockedText(r *result.Result, b *result.Backpressure, p *profile.Profile) string {
	if result.OrZero(b.BlockedSeconds) == 0 {
		return ""
	}
	who := "publishers"
	if result.OrZero(b.Blocked) > 0 {
		who = result.Plural(int(*b.Blocked), "message")
	}
	cause := "a memory or disk alarm"
	switch memory, disk := hadFault(r, profile.FaultMemoryAlarm) || r.MemoryLimit != nil, hadFault(r, profile.FaultDiskAlarm); {
	case p.Broker != profile.BrokerRabbitMQ:
		cause = "the broker's quota"
	case memory && !disk:
		cause = "a memory alarm"
	case disk && !memory:
		cause = "a disk alarm"
	}
	return who + " blocked for " + result.DurationText(*b.BlockedSeconds) + " by " + cause
}

func heldBackText(b *result.Backpressure, p *profile.Profile) string {
	if result.OrZero(b.HeldBack) == 0 {
		return ""
	}
	return fmt.Sprintf("%s held back by a full confirm window (load.confirm_window %d)", result.Plural(int(*b.HeldBack), "message"), p.Load.ConfirmWindow)
}

func shedText(b *result.Backpressure, p *profile.Profile) string {
	switch {
	case b.Shed == 0:
		return ""
	case p.Load.CatchUp == "shed":
		return result.Plural(int(b.Shed), "message") + " shed for being late (load.catch_up shed)"
	default:
		return fmt.Sprintf("%s shed, not sent in time (load.shed_after %v)", result.Plural(int(b.Shed), "message"), p.Load.ShedAfter)
	}
}

func hadFault(r *result.Result, kind string) bool {
	return slices.ContainsFunc(r.Faults, func(f result.Fault) bool { return f.Kind == kind })
}

// outboxText gives the peak depth of the outbox if the relay fell behind: it limited the run, or more than a second of
// the load waited for it. Otherwise it is "".
func outboxText(r *result.Result) string {
	if r.Publish.Relay == nil || r.Publish.Relay.PendingMax == nil {
		return ""
	}
	depth := *r.Publish.Relay.PendingMax
	isLimit := r.Bottleneck != nil && r.Bottleneck.Name == result.BottleneckOutboxRelay
	if !isLimit && float64(depth) <= max(1, result.OrZero(r.Rates.Offered)) {
		return ""
	}
	return "up to " + result.Plural(int(depth), "row") + " waited for the relay"
}

// memoryLimitText says at which backlog the limit blocked the publishers, for how long, what was shed, and whether the alarm
// cleared. It is "" without a limit.
func memoryLimitText(r *result.Result) string {
	m := r.MemoryLimit
	if m == nil {
		return ""
	}

	text := result.BytesText(float64(m.Bytes)) + " blocked no publisher"
	if m.BlockedAtBacklog != nil {
		text = result.BytesText(float64(m.Bytes)) + " blocked publishers at a backlog of " + result.Plural(int(*m.BlockedAtBacklog), "message") +
			", for " + result.DurationText(result.OrZero(r.Signals.BlockedSeconds)) + " in all; " + result.CountText(r.Messages.Shed) + " shed"
	}
	switch {
	case m.AlarmAtEnd == nil:
		return text + "; whether an alarm remained is unknown"
	case *m.AlarmAtEnd:
		return text + "; the alarm did not clear"
	case m.BlockedAtBacklog != nil:
		return text + "; the alarm cleared"
	default:
		return text
	}
}
