package rundoc

import (
	"cmp"

	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// This file says how fast a run finished its messages, and whether it kept up.

// A run kept up if it finished all but this much of its load while that lasted.
const (
	keptUpSeconds = 1.0
	keptUpShare   = 0.9
)

// throughputFigure has the inbox throughput, and how it compares with the offered rate.
func throughputFigure(r *result.Result, p *profile.Profile) document.Figure {
	f := document.Figure{Name: result.InboxThroughputName, Label: "Throughput", Anchor: definitionID(result.InboxThroughputName)}
	f.Value = finishedText(r)

	isKnown := f.Value != result.NotMeasured && result.OrZero(r.Rates.Offered) != 0
	drainsBacklog := p.Load.TotalBacklog() > 0 && !r.FellBehind()
	if isKnown && !p.Load.Closed() && !drainsBacklog {
		f.Remark = keptUpText(r)
	}
	return f
}

// keptUpText compares the rate of finished messages with the offered one. If a run neither kept up
// nor has the warning fell-behind, it gives only the share.
func keptUpText(r *result.Result) string {
	rates := &r.Rates
	done := max(result.OrZero(rates.Applied), result.OrZero(rates.Settled), result.OrZero(r.Inbox.ClaimsPerSecond))
	done += result.OrZero(rates.Parked) * r.ParkedByConsumers()
	offered := *rates.Offered
	switch {
	case r.ProducerFellBehind():
		return ofSentText(r, done)
	case r.FellBehind() && r.NotTaken() == 0:
		return behindText(r, offered-done)
	case r.Messages.Shed+r.Messages.Lost > 0 || r.FellBehind() || !keptUp(r, done, offered):
		return "finished " + result.PercentText(done/offered) + " of the offered rate"
	case r.UnfinishedGrew():
		return describe.UnfinishedGrowth(r)
	case r.HasFinding(result.CodeRequeueLoop) && result.OrZero(rates.Parked) > 0:
		return result.NumberText(*rates.Parked) + " msg/s were parked"
	case r.Bottleneck != nil && r.Bottleneck.Name == result.BottleneckNone:
		return "kept up"
	default:
		return "kept up on average"
	}
}

func keptUp(r *result.Result, done, rate float64) bool {
	return done >= keptUpShare*rate && (rate-done)*phaseSeconds(r, "load") <= keptUpSeconds*rate
}

// ofSentText compares the rate of finished messages with what a producer that fell behind has sent.
func ofSentText(r *result.Result, done float64) string {
	switch sent := result.OrZero(r.Rates.Confirmed); {
	case sent <= 0:
		return "the producer sent nothing"
	case keptUp(r, done, sent) && !r.ConsumersFellBehind():
		return "kept up with what the producer sent"
	default:
		return "finished " + result.PercentText(done/sent) + " of what the producer sent"
	}
}

// finishedText returns the rate at which messages were applied, or left the queues.
func finishedText(r *result.Result) string {
	switch applied, ok := result.Measures()[3].Value(r); {
	case ok && settledMore(r):
		return result.NumberText(applied) + " msg/s applied, " + result.NumberText(*r.Rates.Settled) + " msg/s left the queues"
	case ok:
		return result.NumberText(applied) + " msg/s"
	case r.Rates.Settled != nil:
		return result.NumberText(*r.Rates.Settled) + " msg/s left the queues"
	default:
		return result.NotMeasured
	}
}

// settledMore reports whether the applied rate omits messages, because no commit names them.
func settledMore(r *result.Result) bool {
	return r.Messages.Settled > 0 && result.OrZero(r.Rates.Settled) > result.OrZero(r.Rates.Applied)
}

// behindText describes the backlog of a run that fell behind by short messages per second.
func behindText(r *result.Result, short float64) string {
	m := &r.Messages
	gone := m.Lost + m.NotAudited + result.OrZero(m.GivenUp) + m.Offered - m.Confirmed
	if gone > 0 || r.Signals.DropSetting != "" || short <= 0 { // not all of them are a backlog
		return "fell behind"
	}
	text := "the backlog grew by " + result.NumberText(short) + " msg/s"
	switch {
	case r.Drain == nil:
		return text
	case r.Drain.Completed:
		return text + ", and drained in " + result.DurationText(*cmp.Or(r.Drain.Seconds, new(phaseSeconds(r, "drain"))))
	default:
		return text + ", and did not drain"
	}
}
