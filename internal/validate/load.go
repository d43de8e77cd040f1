package validate

import (
	"fmt"
	"math"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/validate/bottleneck"
)

const (
	// minProcessedShare is the share of the offered load that must be processed during the load
	// phase. Below it, the run has fallen behind.
	minProcessedShare = 0.9
	// maxInProgress is a tolerance for short runs: the messages offered in this much time may be
	// unfinished when the load ends, because they have had no time to complete.
	maxInProgress = time.Second
	// behindNobody is the value of result.Signals.FellBehind for a run that has kept up.
	behindNobody = ""
)

// Progress is what became of the messages during the measured load.
type Progress struct {
	Span          time.Duration // length of the measured load
	Offered, Done int64
	InRetry       int64 // growth of the retry tiers
	Unconfirmed   int64 // of the offered: shed, not sent yet, in flight or returned
	Returned      int64 // unroutable
}

// Progress warns if messages were processed more slowly than they were offered, and records in res
// who was too slow. Such a run can still apply every message and meet every threshold, but only
// because the load ended. Messages in retry tiers do not count as behind, because the tiers reach a
// steady state. Neither do those in progress because of slow handlers or network latency.
func (f *Findings) Progress(e Progress, res *result.Result, p *profile.Profile) {
	res.Signals.FellBehind = e.whoFellBehind(res, p)
	offered := e.rateText(e.Offered)
	confirmed := e.rateText(e.Offered - e.Unconfirmed)
	done := e.rateText(e.Done)
	switch who := res.Signals.FellBehind; {
	case who == behindNobody:
	case res.NotTaken() > 0: // HTTP requests that left no order and no event wait nowhere, so the backlog is unknown
		f.Warn(result.CodeFellBehind, "%s requests/s were offered, but only %s were processed each second during the load: %s were not taken",
			offered, done, result.CountText(res.NotTaken()))
	case who == result.BehindConsumers && res.Signals.DropSetting != "":
		f.Warn(result.CodeFellBehind, "%s msg/s were offered, but only %s msg/s were processed during the load: %s", offered, done, describe.Drops(res))
	case who == result.BehindProducer:
		f.Warn(result.CodeFellBehind, "the producer fell behind: %s msg/s were offered, but only %s msg/s were sent and confirmed during the load, "+
			"so the run does not show whether the consumers can sustain that rate", offered, confirmed).WithDetail("%s", bottleneck.Waits(res))
	case who == result.BehindBoth:
		f.Warn(result.CodeFellBehind, "the producer and the consumers fell behind: of %s msg/s offered during the load, only %s msg/s were sent and confirmed, "+
			"and only %s msg/s were processed", offered, confirmed, done).WithDetail("%s", bottleneck.Waits(res))
	default:
		f.Warn(result.CodeFellBehind, "%s msg/s were offered, but only %s msg/s were processed during the load, which left a backlog of %s messages: %s",
			offered, done, result.NumberText(float64(e.Offered-e.Returned-e.Done)), backlogOutlook(res)).
			WithDetail("%s", bottleneck.Waits(res))
	}
}

// backlogOutlook says what a backlog at the end of the load means. After a fault, it does not show
// that the consumers are too slow, unless the run is metastable: its throughput has stayed low long after the fault.
func backlogOutlook(res *result.Result) string {
	if res.HasDisruption() && res.RetryStorm.Outcome != result.StormMetastable {
		return "that includes what the injected faults have left, so the rate may still be sustainable"
	}
	return "message ages and latencies grow for as long as this load lasts"
}

func (e *Progress) rateText(messages int64) string {
	return result.NumberText(float64(messages) / e.Span.Seconds())
}

// whoFellBehind returns a value of result.Signals.FellBehind. It holds the producer to the offered
// load, and the consumers to what the broker has confirmed. If 1,000 messages were offered, 700 confirmed and 650 done,
// the producer has left 300 of 1,000, and the consumers 50 of 700.
func (e *Progress) whoFellBehind(res *result.Result, p *profile.Profile) string {
	offered := float64(e.Offered)
	rate := offered / e.Span.Seconds()
	dropped := e.droppedMessages(res, p)
	// Even a run that keeps up ends with some messages in progress, and with some in transit to the broker.
	unfinished := offered - dropped - float64(e.Done+e.InRetry) - math.Floor(bottleneck.InProgress(res, p, rate))
	// spillway's producer is not to blame if the service publishes, or if slow consumers have filled the queue.
	isProducerExcused := p.SendsRequests() || queueWasFull(res, p)
	leftByProducer := 0.0
	if !isProducerExcused {
		leftByProducer = max(0, float64(e.Unconfirmed)-dropped-bottleneck.InTransit(res, p, rate))
	}
	leftByConsumers := unfinished - leftByProducer
	producerIsBehind := e.exceedsTolerance(leftByProducer, offered)
	consumersAreBehind := e.exceedsTolerance(leftByConsumers, offered-leftByProducer) || res.DroppedByBroker() > 0
	switch {
	case producerIsBehind && consumersAreBehind && !finishedPromptly(res):
		return result.BehindBoth
	case producerIsBehind:
		return result.BehindProducer
	case consumersAreBehind:
		return result.BehindConsumers
	case !e.exceedsTolerance(unfinished, offered):
		return behindNobody
	case leftByProducer > leftByConsumers: // only their sum exceeds the tolerance, so blame the side that left more
		return result.BehindProducer
	default:
		return result.BehindConsumers
	}
}

// exceedsTolerance reports whether too many of total messages were left over, by both minProcessedShare and
// maxInProgress. Of 500 messages in 5 s, up to 100 may be left; of 6,000 in 60 s, up to 600.
func (e *Progress) exceedsTolerance(left, total float64) bool {
	return total-left < minProcessedShare*total && left > total/e.Span.Seconds()*maxInProgress.Seconds()
}

// finishedPromptly reports whether the consumers finished every message soon after the broker had it.
// What they had left at the end of the load had then just arrived, as when the broker unblocks a
// producer.
func finishedPromptly(res *result.Result) bool {
	s := res.Stages                                                 // the mean seconds that a message spent in each stage of its way
	if s == nil || s.Total == nil || res.Messages.QueuedAtEnd > 0 { // the stages omit unfinished messages
		return false
	}
	afterBroker := *s.Total - result.OrZero(s.BeforePublish) - result.OrZero(s.Broker)
	// If the wait grew steadily from 0 to the tolerated maxInProgress, its mean would be half of that.
	return afterBroker < maxInProgress.Seconds()/2
}

// droppedMessages returns how many messages reached no queue although nobody was too slow: the broker
// returned them, or a simulated crash came between an order and its event.
func (e *Progress) droppedMessages(res *result.Result, p *profile.Profile) float64 {
	dropped := float64(e.Returned)
	if p.Publish.KillShare > 0 && res.Messages.Offered > 0 {
		// OrdersWithoutEvent includes the warm-up, so scale it to the measured load's share of the messages.
		dropped += float64(result.OrZero(res.Publish.OrdersWithoutEvent)) * float64(e.Offered) / float64(res.Messages.Offered)
	}
	return dropped
}

// queueWasFull reports whether a length limit has passed the consumers' backlog on to the producer.
// A user's service declares its own limit, which shows only as nacks that no fault explains.
func queueWasFull(res *result.Result, p *profile.Profile) bool {
	mayHaveOwnLimit := p.Service.Configured() && len(p.Faults) == 0
	mayBeLimited := p.Topology.MaxLength > 0 || mayHaveOwnLimit
	return res.Signals.Nacks > 0 && mayBeLimited
}

// Backlog invalidates a run whose load.backlog was not published in full.
func (f *Findings) Backlog(confirmed int64, l *profile.Load) {
	if confirmed < l.TotalBacklog() {
		f.Invalid(result.CodeBacklogIncomplete, "only %d of the %d messages of load.backlog were confirmed when the consumers started", confirmed, l.TotalBacklog()).
			WithFix("check the broker's alarms and the queue's length limit and bindings, or raise load.shed_after (%v)", l.ShedAfter)
	}
}

// MinSamples is the number of latencies that a run needs for its percentiles. With fewer, the p99 is the maximum.
const MinSamples = 100

// Samples warns of too few samples of the main latency, for which Conclude makes percentiles unknown. A run without any
// has measured nothing, and is invalid. latency names it, and n is their number.
func (f *Findings) Samples(latency string, n int64, l *profile.Load) {
	fix := "raise load.rate or load.duration"
	switch {
	case n >= MinSamples:
		return
	case f.CutShort:
		fix = ""
	case l.BacklogOnly():
		fix = fmt.Sprintf("use a backlog of at least %d messages", MinSamples)
	}
	if n == 0 && !f.CutShort {
		f.Invalid(result.CodeTooFewSamples, "no %s latency was recorded", latency).WithFix("%s", fix)
		return
	}
	f.Warn(result.CodeTooFewSamples, "percentiles are unknown: only %d %s latencies were recorded, and %d are needed", n, latency, MinSamples).WithFix("%s", fix)
}
