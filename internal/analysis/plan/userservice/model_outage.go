package userservice

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// outageBehaviour is what a service does with its messages in an outage.
type outageBehaviour uint8

const (
	keepsOrder         outageBehaviour = iota // it blocks, or requeues them
	returnsAtOnce                             // it publishes them to the end of the queue again
	returnsAfterDelays                        // it has retry delays at the broker, or no retries
)

// outageModel describes a service in an outage.
type outageModel struct {
	behaviour outageBehaviour
	retries   plan.Retries // how messages return to the end of the queue; zero for keepsOrder

	// Without delays at the broker, the behaviour comes from the run with the longest outage.
	run           *plan.Run // nil if there is none
	runSeconds    float64   // length of its outage
	resumeSeconds float64   // how long after an outage the service continues
}

// calibrateOutage determines what the service does in an outage. m is the model so far.
func calibrateOutage(req *plan.Request, m Model) (outageModel, error) {
	// Known delays describe the outage without a run. So does a single attempt, after which a message is parked.
	if current := m.retries.current; len(current.Delays) > 0 || current.Attempts == 1 {
		return outageModel{behaviour: returnsAfterDelays, retries: current.WithDefaults(plan.Retries{Attempts: plan.MaxAttempts})}, nil
	}

	outages := slices.DeleteFunc(slices.Clone(m.runs), func(t plan.Throughput) bool { return !hadOutage(req, t.Run) })
	if req.Outage <= 0 || len(outages) == 0 {
		// Even without an outage, the simulation needs to know where a message goes after a chance failure.
		if m.attempts.failShare > 0 && slices.ContainsFunc(m.runs, mayRepublish) {
			return outageModel{behaviour: returnsAtOnce, retries: immediateRetries()}, nil
		}
		return outageModel{behaviour: keepsOrder}, nil
	}

	longestRun := slices.MaxFunc(outages, func(a, b plan.Throughput) int { return cmp.Compare(a.Profile.Faults[0].For, b.Profile.Faults[0].For) }).Run
	return outageFromRun(m, longestRun)
}

// outageFromRun derives the behaviour from the run with the longest outage, and tries it out in m, a copy of the model.
// If the run's oldest age was 23 s and the copy predicts 20 s, the service took 3 s to resume.
func outageFromRun(m Model, longestRun plan.Run) (outageModel, error) {
	scenario := m.scenarioOfRun(longestRun, plan.Retries{})
	m.outage = outageModel{run: &longestRun, runSeconds: scenario.Outage.For}
	if plan.ParkedValid(longestRun.Result) > 0 || retriesWaitedAtBroker(longestRun) || !recoveredFromOutage(longestRun) {
		return m.outage, nil // the run shows no time to resume; the plan reports it as a miss or a doubt
	}

	if retriesByRepublishing(longestRun) {
		m.outage.behaviour = returnsAtOnce
		m.outage.retries = immediateRetries()
	}

	scenario.Retries = m.outage.retries
	scenario.Arrivals = arrival.Constant
	scenario.Capacity = max(scenario.Capacity, scenario.Peak/plan.MaxUtilisation) // it recovered, so it kept up
	predicted, err := Predict(&m, scenario)
	m.outage.resumeSeconds = max(0, longestRun.Result.OldestAge.Unsettled.Max-result.OrZero(predicted.OldestAgeMaxSeconds))
	return m.outage, err
}

// immediateRetries returns the settings that model retries without a delay. They have a delay of
// one second, since there would otherwise be too many retries to simulate.
func immediateRetries() plan.Retries {
	return plan.Retries{Delays: []time.Duration{time.Second}, Attempts: plan.MaxAttempts}
}

// mayRepublish reports whether a service may have published failed messages to the end of its
// queue. With a backlog, a run cannot tell such copies from the service's own events.
func mayRepublish(t plan.Throughput) bool {
	c := consumerOf(t.Run)
	return c != nil && c.Requeued == 0 && len(t.Result.Service.Publishes) > 0
}

// hasNoDelays reports whether a run with an outage shows that the service has no retry delays at
// the broker.
func (o *outageModel) hasNoDelays() bool { return o.run != nil && !retriesWaitedAtBroker(*o.run) }

// outageOf returns what was down in a run with a steady load and one outage: plan.OfDatabase or
// plan.OfDependency. It returns "" for any other run.
func outageOf(r plan.Run) string {
	load := &r.Profile.Load
	hasOneFault := len(r.Result.Faults) == 1 && len(r.Profile.Faults) == 1
	isUnsteady := len(load.Shape) > 0 || load.Backlog > 0 || load.Rate == 0
	if !hasOneFault || isUnsteady {
		return ""
	}

	switch f := r.Profile.Faults[0]; {
	case f.Kind == profile.FaultDependencyDown:
		return plan.OfDependency
	case f.IsDatabaseOutage():
		return plan.OfDatabase
	default:
		return ""
	}
}

// hadOutage reports whether a run had a steady load and the request's kind of outage.
func hadOutage(req *plan.Request, r plan.Run) bool {
	return outageOf(r) == cmp.Or(req.OutageOf, plan.OfDatabase)
}

// outageFault returns the request's kind of outage as an item of faults.
func outageFault(req *plan.Request, from, length time.Duration) string {
	kind := profile.FaultPostgresStop
	if req.OutageOf == plan.OfDependency {
		kind = profile.FaultDependencyDown
	}
	return fmt.Sprintf("{kind: %s, from: %s, for: %s}", kind, from.Round(time.Millisecond), length.Round(time.Millisecond))
}

// recoveredFromOutage reports whether the service finished its messages after a run's outage.
func recoveredFromOutage(r plan.Run) bool {
	return r.Result.Messages.QueuedAtEnd == 0 && r.Result.OldestAge.Unsettled != nil
}

// retriesWaitedAtBroker reports whether a run's retries waited at the broker, or still did at its end.
func retriesWaitedAtBroker(r plan.Run) bool {
	seen := attemptsOf(r).Retries
	// A wait shows a delay only if it is longer than a delivery takes, and no backlog in the work queue explains it.
	firstRetryWaited := len(seen) > 0 && seen[0].MinWaitSeconds >= returnTime.Seconds() && seen[0].QueueEmpty
	return firstRetryWaited || slices.ContainsFunc(r.Result.Messages.Queues, func(q result.QueueAtEnd) bool { return q.Role == result.RoleRetry })
}

// retriesByRepublishing reports whether most retries of a run were new copies, which go to the end
// of the queue.
func retriesByRepublishing(r plan.Run) bool {
	var putBack int64 // originals that returned to the queue, by a nack or because their channel closed
	if c := consumerOf(r); c != nil {
		putBack = c.Requeued + c.Released
	}
	return retryCountOf(r) > 2*putBack
}

// backsOff reports whether the service may wait longer after a longer outage: its middle retry took over a
// second and three times as long as the first, or it resumed only after a third of the outage's length.
func (o *outageModel) backsOff() bool {
	const growth, maxResumeRatio = 3, 3
	seen := attemptsOf(*o.run).Retries
	took := func(retry result.ServiceRetry) float64 { return retry.MinHeldSeconds + retry.MinWaitSeconds }
	slowedDown := len(seen) > 1 && took(seen[len(seen)/2]) > max(1, growth*took(seen[0]))
	resumedLate := o.resumeSeconds > o.runSeconds/maxResumeRatio
	return slowedDown || resumedLate
}
