package userservice

import (
	"fmt"
	"math"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file reports broker behaviour that the simulation omits, such as timeouts and delivery
// limits.

// addQueueDoubts adds the doubts and caveats that concern the service's queues on RabbitMQ.
func (a *Answer) addQueueDoubts() {
	m := a.model
	queuesMayGrow := a.req.Outage != 0 || a.req.HasTraffic() || a.req.Backlog != 0
	if m.Profile.Broker != profile.BrokerRabbitMQ || !queuesMayGrow {
		return
	}

	hasRetries := a.req.Outage > 0 || m.Attempts.FailShare > 0
	keepsDelays := a.IsForFleet() // a plan of retry settings replaces delays that block each other
	if delays := m.Retries.Current.Delays; keepsDelays && m.Queues.BlocksDelays(delays) && hasRetries {
		a.addLastingDoubt(blockedDelaysText(delays) + "; use one delay, or a queue for each")
	}
	if !m.Queues.LimitsKnown {
		a.Certainty.AddCaveat("no run recorded the work queue's TTL, length and delivery limit")
	}
	if m.Queues.Limits.ConsumerTimeout == 0 && a.req.Outage >= result.DefaultConsumerTimeout {
		a.Certainty.AddCaveat("the work queue has no consumer timeout, but would have one before RabbitMQ 4.3")
	}

	for _, t := range m.Runs {
		a.addWarningsOf(t.Run)
	}
}

func blockedDelaysText(delays []time.Duration) string {
	return "the delays of " + model.DelayNames(delays) + " wait in one queue, where a long one holds back the shorter ones"
}

// addWarningsOf adds a run's warnings about timers and the delivery limit to a plan with an outage.
// A warning about the delivery limit is only a caveat. One about a timer, such as a TTL, says that the run shortened
// its outage but not that timer, which may fire in production. That makes the plan undecided, unless the warning is
// about a longer outage than the requested one, and the plan can check the queue's limits itself.
func (a *Answer) addWarningsOf(r model.Run) {
	scale, _ := r.Result.TimeScale()
	for _, f := range r.Result.Findings {
		concernsOutage := f.Code == result.CodeUnscaledTimer || f.Code == result.CodeDeliveryLimit
		if !concernsOutage || a.req.Outage == 0 {
			continue
		}

		warning := fmt.Sprintf("run %s warns: %s", r.Result.Run.ID, f.Headline())
		wasLonger := servicemodel.OutageOf(r) != "" && r.Profile.Faults[0].For.Seconds()/scale > (1+model.MinMargin)*a.req.Outage.Seconds()
		mayNotApply := wasLonger && a.model.Queues.LimitsKnown
		if f.Code == result.CodeDeliveryLimit || mayNotApply {
			a.Certainty.AddCaveat("%s", warning)
		} else {
			a.addLastingDoubt(warning)
		}
	}
}

// assessHeldDeliveries checks a service that holds or requeues its deliveries, for an outage longer
// than the measured one. The longer outage may reach the broker's consumer timeout or the queue's
// delivery limit.
func (a *Answer) assessHeldDeliveries() {
	m := a.model
	limits := m.Queues.Limits
	requeues := m.Outage.MostRequeues()
	switch outage := a.req.Outage.Seconds(); {
	case outage < m.LongestHeldOutage(): // neither limit is reached
	case requeues == 0:
		a.addLastingDoubt(fmt.Sprintf("the service holds its deliveries in an outage, and no run shows what it does when the broker takes them back after %s; "+
			"raise the queue's x-consumer-timeout", format.RoundDuration(limits.ConsumerTimeout)))
	default:
		why := fmt.Sprintf("the service would requeue a message about %s times in the outage, and the work queue gives it up at its delivery limit of %s",
			format.Count(math.Round(float64(requeues)*outage/m.Outage.RunSeconds)), format.Count(limits.Deliveries))
		if countsEveryRequeue(m.Outage.Run.Result) {
			a.Misses = append(a.Misses, why)
		} else {
			a.addLastingDoubt(why + " if the broker counts its requeues; run a longer outage, or raise x-delivery-limit")
		}
	}
}

// countsEveryRequeue reports whether a run's broker was RabbitMQ 4.0 to 4.2. Version 4.3 does not
// count a basic.nack towards the delivery limit. A run on 3.x may have recorded a limit that its queue
// did not have (see result.QueueLimits).
func countsEveryRequeue(r *result.Result) bool {
	version := r.Environment.Broker.Version
	return strings.HasPrefix(version, "4.0.") || strings.HasPrefix(version, "4.1.") || strings.HasPrefix(version, "4.2.")
}
