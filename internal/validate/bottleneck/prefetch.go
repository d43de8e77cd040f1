package bottleneck

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file has the rules for the prefetch of a user's service.

// serviceTimeout applies if the broker took deliveries back. The other rules would count the repeated
// work as a lack of capacity, and advise more prefetch, which makes it worse.
func serviceTimeout(r *serviceRun) *finding {
	if !r.timedOut() || r.profile.Hosted() { // brokerTimer covers a service on a broker other than RabbitMQ
		return nil
	}
	f := &finding{
		unsure: true, evidence: "The broker's consumer timeout made the service repeat work, so its capacity is unknown.",
		advice: advice{text: "Lower its prefetch or raise the timeout, and run it again."},
	}
	if mostWaitInBuffer := r.split.working <= dominant*r.split.unacked; mostWaitInBuffer {
		f.names = []string{result.BottleneckPrefetch}
		f.unsure = false
		f.fastestWasSlow = r.fastestWasSlow()
		f.evidence = "It is too high: messages wait in the service until the broker's consumer timeout takes them back."
	}
	f.evidence = joinSentences(f.evidence, r.prefetchText())
	return f
}

func (r *run) timedOut() bool { return r.result.HasFinding(result.CodeConsumerTimeout) }

// serviceHoarding applies if messages wait in one instance while others have none.
func serviceHoarding(r *serviceRun) *finding {
	wait := r.hoardedWait()
	if wait < dominant*r.wait.consume {
		return nil
	}
	return &finding{
		names:    []string{result.BottleneckPrefetch},
		evidence: fmt.Sprintf("It is too high: messages wait %s in one instance behind slow ones, while most instances hold none.", formatSeconds(wait)),
		advice:   advice{text: "Lower its prefetch to the number of its handlers."},
	}
}

// hoardedWait returns the mean wait in the service's buffer, if at least half of its instances are idle under an even
// load, and otherwise 0. An instance that holds messages works on at least one, so the number of messages in progress
// is an upper bound of the busy instances.
func (r *serviceRun) hoardedWait() float64 {
	s := &r.split
	// An instance that is idle despite a backlog is not allowed to consume, which is no fault of the prefetch.
	loadIsEven := len(r.profile.Load.Shape) == 0 && !r.saturatesService()
	mostInstancesIdle := r.activeInstances() > 1 && s.working <= dominant*r.activeInstances()
	mostWaitInBuffer := s.working <= dominant*s.unacked
	if loadIsEven && mostInstancesIdle && mostWaitInBuffer {
		return finiteOrZero((s.unacked - s.working) / r.attemptRate) // Little's law
	}
	return 0
}

// servicePrefetchTrip applies if a prefetch slot spends more time on the round trip to the broker than
// in the service.
func servicePrefetchTrip(r *serviceRun) *finding {
	// The stage Unseen is a message's time inside the service, over all its attempts.
	attemptSeconds := orNaN(r.result.Stages.Unseen) * (1 - r.retriedShare)
	if r.prefetchMayLimit() && r.roundTrip >= attemptSeconds {
		return r.windowOrBroker(r.attemptRate*r.roundTrip, &finding{
			names: []string{result.BottleneckPrefetch}, causedByProfile: r.injectedDelay(profile.TargetBroker) >= dominant*r.roundTrip,
			evidence: fmt.Sprintf("The service acks a message after %s, and a round trip to the broker takes %s.",
				formatSeconds(attemptSeconds), formatSeconds(r.roundTrip)),
			advice: advice{text: fmt.Sprintf("Try a prefetch of %.0f in the service.", r.neededPrefetch())},
		})
	}
	return nil
}

// prefetchMayLimit reports whether a prefetch limit keeps messages in the queue, while the database
// could take more.
func (r *serviceRun) prefetchMayLimit() bool {
	hasLimit := r.servicePrefetch() > 0
	worksOffQueue := r.finishedRate > 0 && r.meanReady >= 1
	return hasLimit && worksOffQueue && !r.result.DatabaseContended()
}

// neededPrefetch scales the prefetch by the factor by which the rate should rise, and at least by the usual headroom.
func (r *serviceRun) neededPrefetch() float64 {
	return math.Ceil(float64(r.servicePrefetch()) * max(r.reachableRate()/r.finishedRate, 1/targetUtilization))
}

// servicePrefetch returns the prefetch of the service's work queue, or 0 if it is unknown or
// unlimited.
func (r *serviceRun) servicePrefetch() int {
	if c := r.workQueueConsumer(); c != nil && !c.AutoAck {
		return c.Prefetch
	}
	return 0
}

// workQueueConsumer returns the service's consumers of the work queue, or nil if they were not observed.
func (r *serviceRun) workQueueConsumer() *result.ServiceConsumer {
	if r.consumer != nil {
		return r.consumer
	}
	if s := r.result.Service; s != nil {
		if i := slices.IndexFunc(s.Consumers, func(c result.ServiceConsumer) bool { return c.Queue == r.profile.Service.Queue }); i >= 0 {
			return &s.Consumers[i]
		}
	}
	return nil
}

// acksItsWindow reports whether the service acks most of its prefetch at once, and so gets nothing new before that.
func (r *serviceRun) acksItsWindow() bool {
	return orNaN(r.util.Prefetch) >= saturated && orNaN(r.util.AckBatchMean) >= max(2, dominant*float64(r.servicePrefetch()))
}

// serviceBatch applies if the service commits and acks its whole prefetch at once, while the database is mostly idle.
func serviceBatch(r *serviceRun) *finding {
	batch := orNaN(r.util.AckBatchMean)
	work := r.result.Work
	commitsBatches := work != nil && orNaN(work.CommitsPerMessage) <= dominant // two or more messages per commit
	batchesWholePrefetch := commitsBatches && r.acksItsWindow()
	databaseIsIdle := r.sessions.Busy < dominant*r.activeInstances() // less than half a session per instance
	applies := r.prefetchMayLimit() && batchesWholePrefetch && databaseIsIdle
	if !applies {
		return nil
	}
	return &finding{
		names: []string{result.BottleneckPrefetch},
		evidence: fmt.Sprintf("The service commits and acks %s messages at once, every %s, and gets no more until then: its prefetch ends each batch.",
			countText(batch), formatSeconds(batch*r.activeInstances()/r.attemptRate)),
		advice: advice{text: fmt.Sprintf("Raise its prefetch to its batch size, and at least to %.0f. If that does not help, the time goes to its work on the batch.", r.neededPrefetch())},
	}
}

// servicePrefetchFull applies if the service is proven to work on most of what its prefetch allows. Its handlers
// may be just as few, so the advice covers them.
func servicePrefetchFull(r *serviceRun) *finding {
	const most = 2.0 / 3 // below saturated, since provenWorking is only a lower bound
	s := &r.split
	worksOnMost := orNaN(r.util.Prefetch) >= dominant && s.provenWorking >= most*s.unacked
	if !r.prefetchMayLimit() || !worksOnMost {
		return nil
	}
	f := &finding{
		names: []string{result.BottleneckPrefetch}, evidence: joinSentences("The service works on all that its prefetch allows.", s.String()),
		advice: advice{text: r.prefetchAdvice()},
	}
	if r.sessionsCapped() && r.sessions.Busy < saturated*s.working { // the other handlers may wait for a session
		r.suspectPool(f)
	}
	return f
}

func (r *serviceRun) prefetchAdvice() string {
	return fmt.Sprintf("Try a prefetch of %.0f in the service, with as many handlers.", r.neededPrefetch())
}
