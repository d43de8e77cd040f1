package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// behaviour is what a service does with its messages in an outage.
type behaviour uint8

const (
	keepsOrder         behaviour = iota // it blocks, or requeues them
	returnsAtOnce                       // it publishes them to the end of the queue again
	returnsAfterDelays                  // it has retry delays at the broker, or no retries
)

// Bounds of fleetModel.failCost. Even the quickest failure is delivered and published again.
const (
	minFailCost = 0.05
	maxFailCost = 1000
)

// calibrate takes the model from the runs. It returns what they leave in doubt. If they show too little, or that the service
// cannot take an outage, it says so in the plan.
func (fp *fleetPlanner) calibrate() (doubt string, err error) {
	m, s := &fp.model, &fp.service
	m.failShare, m.failCost = s.failShare, 1
	if s.success > 0 {
		m.failCost = max(minFailCost, min(maxFailCost, s.failure.Seconds()/s.success.Seconds()))
	}
	m.latency = slices.Min(fp.latencies())
	if len(fp.current.delays) > 0 || fp.current.attempts == 1 {
		m.retries, fp.behaviour = fp.current.or(retries{attempts: MaxAttempts}), returnsAfterDelays
	}
	if fp.req.Outage == 0 {
		return fp.doubtWithoutOutage(), nil
	}
	outages := slices.DeleteFunc(slices.Clone(fp.runs), func(t Throughput) bool { return !fp.req.hadOutage(t.Run) })
	switch {
	case fp.behaviour == returnsAfterDelays:
		return fp.doubtOfDelays()
	case len(outages) == 0:
		fp.requestOutage("no run shows what the service does in an outage")
		return "", nil
	default:
		longest := slices.MaxFunc(outages, func(a, b Throughput) int { return cmp.Compare(a.Profile.Faults[0].For, b.Profile.Faults[0].For) })
		return fp.calibrateWithoutDelays(longest.Run)
	}
}

// latencies returns the shortest time that the service held a message in each run; 0 if none shows it.
func (fp *fleetPlanner) latencies() (all []float64) {
	for _, t := range fp.runs {
		if u := t.Result.Utilization; u != nil && u.FastestAckSeconds != nil {
			all = append(all, *u.FastestAckSeconds)
		}
	}
	if len(all) == 0 {
		return []float64{fp.service.success.Seconds()}
	}
	return all
}

// hadOutage reports whether a run had a steady load and the request's kind of outage.
func (r *Request) hadOutage(run Run) bool {
	_, ok := scenarioOfRun(run, retries{})
	return ok && takenDownBy(run.Profile.Faults[0]) == cmp.Or(r.OutageOf, OfDatabase)
}

func (fp *fleetPlanner) doubtWithoutOutage() string {
	switch {
	case fp.model.failShare > 0 && fp.behaviour != returnsAfterDelays && slices.ContainsFunc(fp.runs, func(t Throughput) bool { return leftToBroker(t.Run) }):
		return format.Share(fp.model.failShare) + " of the attempts fail, and no run shows the delays of their retries; " + stateRetries
	case fp.req.LimitsParked() && (fp.current.attempts == 0 || !fp.service.failShareKnown) && fp.model.failShare > 0:
		return "no run shows how many attempts a message has; " + stateRetries
	default:
		return ""
	}
}

// leftToBroker reports whether a run's retries waited at the broker, or still did at its end.
func leftToBroker(r Run) bool {
	seen := attemptsOf(r).Retries
	return len(seen) > 0 && seen[0].MinWaitSeconds >= returnTime.Seconds() && seen[0].QueueEmpty ||
		slices.ContainsFunc(r.Result.Messages.Queues, func(q result.QueueAtEnd) bool { return q.Role == result.RoleRetry })
}

// doubtOfDelays returns why the delays and attempts may not describe the outage.
func (fp *fleetPlanner) doubtOfDelays() (string, error) {
	r := fp.model.retries
	if failures := r.failuresIn(fp.req.Outage); fp.current.attempts == 0 && failures > fp.mostRetries {
		return fmt.Sprintf("the outage takes %d retries, and no message had more than %d in a run; state the attempts with --set %s=N", failures, fp.mostRetries, attemptsKey), nil
	}
	if len(r.delays) > 0 {
		fp.fleet.Assumptions = append(fp.fleet.Assumptions, "In the outage, the service retries through the broker, with delays of "+DelayNames(r.delays)+".")
	}
	if fp.service.success == 0 {
		return "no run timed the service's attempts", nil
	}
	fp.current = r
	doubt, compared, err := fp.compareWithRuns()
	if !compared {
		fp.plan.Certainty.AddCaveat("no run had an outage, so the plan assumes that the service retries each failed message through the broker")
	}
	return doubt, err
}

// calibrateWithoutDelays explains a run with an outage, in which the service used no delays of the broker.
func (fp *fleetPlanner) calibrateWithoutDelays(r Run) (doubt string, err error) {
	s, _ := scenarioOfRun(r, retries{})
	length := RoundText(s.outage.Round(time.Second).Seconds())
	switch n := ParkedValid(r.Result); {
	case n > 0:
		fp.plan.Misses = []string{fmt.Sprintf("an outage of only %s parked %s valid messages in run %s; give them more attempts, or longer delays", length, format.Count(n), r.Result.Run.ID)}
		return "", nil
	case leftToBroker(r):
		return "the runs do not show the service's retry delays; " + stateRetries, nil
	case r.Result.Messages.QueuedAtEnd > 0 || r.Result.OldestAge.Unsettled == nil:
		return fmt.Sprintf("the service did not recover from an outage of %s within run %s", length, r.Result.Run.ID), nil
	}
	does := "keeps its messages in order"
	if republishes(r) {
		fp.behaviour, fp.model.retries, does = returnsAtOnce, retries{[]time.Duration{time.Second}, MaxAttempts}, "publishes its messages again at once"
	}
	var steady Traffic
	steady.Add(s.rate, s.load.Seconds())
	e, err := fp.model.simulate(course{steady, s.from.Seconds(), s.outage.Seconds(), SamplingInterval.Seconds()}, max(fp.capacity(r.Profile.Service.Count), s.rate/MaxUtilisation), nil)
	if err != nil {
		return "", err
	}
	fp.model.resume = max(0, r.Result.OldestAge.Unsettled.Max-*e.OldestAgeMaxSeconds)
	fp.fleet.Assumptions = append(fp.fleet.Assumptions, fmt.Sprintf("In the outage, the service %s, gives none up, and continues within %s after it. A run shows that for an outage of %s only.",
		does, result.DurationText(max(1, fp.model.resume)), length))
	if (1+MinMargin)*s.outage.Seconds() >= fp.req.Outage.Seconds() {
		return "", nil
	}
	full := RoundText(fp.req.Outage.Seconds())
	fp.plan.Certainty.AddCaveat("the longest outage in a run was %s, and a timeout or a growing backoff in the service may matter only in a longer one", length)
	switch {
	case backsOff(r) || fp.model.resume > s.outage.Seconds()/maxResumeRatio:
		return fmt.Sprintf("the service backs off in its own process, and no run shows how long it waits in an outage of %s; "+
			"add a run with that outage, or state its delays with --set '%s=[1s, 2s, 4s]' --set %s=N", full, tiersKey, attemptsKey), nil
	case fp.req.LimitsParked():
		return "no run shows whether the service gives up on a message in an outage of " + full, nil
	default:
		return "", nil
	}
}

// maxResumeRatio is how many times as long as the wait after it an outage must be, or that wait may grow with the outage.
const maxResumeRatio = 3

// backsOff reports whether the later retries of a run took clearly longer than the first.
func backsOff(r Run) bool {
	const growth = 3
	seen := attemptsOf(r).Retries
	took := func(retry result.ServiceRetry) float64 { return retry.MinHeldSeconds + retry.MinWaitSeconds }
	return len(seen) > 1 && took(seen[len(seen)/2]) > max(1, growth*took(seen[0]))
}

// republishes reports whether most retries of a run were new copies, which go to the end of the queue.
func republishes(r Run) bool {
	var retried, putBack int64
	for _, retry := range attemptsOf(r).Retries {
		retried += retry.Messages
	}
	if c := consumerOf(r); c != nil {
		putBack = c.Requeued + c.Released
	}
	return retried > 2*putBack
}
