package servicemodel

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// outageBehaviour is what a service does with its messages in an outage.
type outageBehaviour uint8

const (
	keepsOrder         outageBehaviour = iota // it blocks, or requeues them
	ReturnsAtOnce                             // it publishes them to the end of the queue again
	ReturnsAfterDelays                        // it has retry delays at the broker, or no retries
)

// outageModel describes a service in an outage.
type outageModel struct {
	Behaviour outageBehaviour
	Retries   model.Retries // how messages return to the end of the queue; zero for keepsOrder

	// Without delays at the broker, the behaviour comes from the run with the longest outage.
	Run           *model.Run // nil if there is none
	RunSeconds    float64    // length of its outage
	ResumeSeconds float64    // how long after an outage the service continues
}

// calibrateOutage determines what the service does in an outage. m is the model so far.
func calibrateOutage(req *model.Scenario, m Model) (outageModel, error) {
	// Known delays describe the outage without a run. So does a single attempt, after which a message is parked.
	if current := m.Retries.Current; len(current.Delays) > 0 || current.Attempts == 1 {
		return outageModel{Behaviour: ReturnsAfterDelays, Retries: current.WithDefaults(model.Retries{Attempts: model.MaxAttempts})}, nil
	}

	outages := slices.DeleteFunc(slices.Clone(m.Runs), func(t model.Throughput) bool { return !HadOutage(req, t.Run) })
	if req.Outage <= 0 || len(outages) == 0 {
		// Even without an outage, the simulation needs to know where a message goes after a chance failure.
		if m.Attempts.FailShare > 0 && slices.ContainsFunc(m.Runs, mayRepublish) {
			return outageModel{Behaviour: ReturnsAtOnce, Retries: immediateRetries()}, nil
		}
		return outageModel{Behaviour: keepsOrder}, nil
	}

	longestRun := slices.MaxFunc(outages, func(a, b model.Throughput) int { return cmp.Compare(a.Profile.Faults[0].For, b.Profile.Faults[0].For) }).Run
	return outageFromRun(m, longestRun)
}

// outageFromRun derives the behaviour from the run with the longest outage, and tries it out in m, a copy of the model.
// If the run's oldest age was 23 s and the copy predicts 20 s, the service took 3 s to resume.
func outageFromRun(m Model, longestRun model.Run) (outageModel, error) {
	episode := m.EpisodeOfRun(longestRun, model.Retries{})
	m.Outage = outageModel{Run: &longestRun, RunSeconds: episode.Outage.For}
	if model.ParkedValid(longestRun.Result) > 0 || RetriesWaitedAtBroker(longestRun) || !RecoveredFromOutage(longestRun) {
		return m.Outage, nil // the run shows no time to resume; the plan reports it as a miss or a doubt
	}

	if retriesByRepublishing(longestRun) {
		m.Outage.Behaviour = ReturnsAtOnce
		m.Outage.Retries = immediateRetries()
	}

	episode.Retries = m.Outage.Retries
	episode.Arrivals = arrival.Constant
	episode.Capacity = max(episode.Capacity, episode.Peak/model.MaxUtilisation) // it recovered, so it kept up
	predicted, err := Predict(&m, episode)
	m.Outage.ResumeSeconds = max(0, longestRun.Result.OldestAge.Unsettled.Max-result.OrZero(predicted.OldestAgeMaxSeconds))
	return m.Outage, err
}

// immediateRetries returns the settings that model retries without a delay. They have a delay of
// one second, since there would otherwise be too many retries to simulate.
func immediateRetries() model.Retries {
	return model.Retries{Delays: []time.Duration{time.Second}, Attempts: model.MaxAttempts}
}

// mayRepublish reports whether a service may have published failed messages to the end of its
// queue. With a backlog, a run cannot tell such copies from the service's own events.
func mayRepublish(t model.Throughput) bool {
	c := consumerOf(t.Run)
	return c != nil && c.Requeued == 0 && len(t.Result.Service.Publishes) > 0
}

// HasNoDelays reports whether a run with an outage shows that the service has no retry delays at
// the broker.
func (o *outageModel) HasNoDelays() bool { return o.Run != nil && !RetriesWaitedAtBroker(*o.Run) }

// OutageOf returns what was down in a run with a steady load and one outage: model.OfDatabase or
// model.OfDependency. It returns "" for any other run.
func OutageOf(r model.Run) string {
	load := &r.Profile.Load
	hasOneFault := len(r.Result.Faults) == 1 && len(r.Profile.Faults) == 1
	isUnsteady := len(load.Shape) > 0 || load.Backlog > 0 || load.Rate == 0
	if !hasOneFault || isUnsteady {
		return ""
	}

	switch f := r.Profile.Faults[0]; {
	case f.Kind == profile.FaultDependencyDown:
		return model.OfDependency
	case f.IsDatabaseOutage():
		return model.OfDatabase
	default:
		return ""
	}
}

// HadOutage reports whether a run had a steady load and the request's kind of outage.
func HadOutage(req *model.Scenario, r model.Run) bool {
	return OutageOf(r) == cmp.Or(req.OutageOf, model.OfDatabase)
}

// RecoveredFromOutage reports whether the service finished its messages after a run's outage.
func RecoveredFromOutage(r model.Run) bool {
	return r.Result.Messages.QueuedAtEnd == 0 && r.Result.OldestAge.Unsettled != nil
}

// RetriesWaitedAtBroker reports whether a run's retries waited at the broker, or still did at its end.
func RetriesWaitedAtBroker(r model.Run) bool {
	seen := attemptsOf(r).Retries
	// A wait shows a delay only if it is longer than a delivery takes, and no backlog in the work queue explains it.
	firstRetryWaited := len(seen) > 0 && seen[0].MinWaitSeconds >= ReturnTime.Seconds() && seen[0].QueueEmpty
	return firstRetryWaited || slices.ContainsFunc(r.Result.Messages.Queues, func(q result.QueueAtEnd) bool { return q.Role == result.RoleRetry })
}

// retriesByRepublishing reports whether most retries of a run were new copies, which go to the end
// of the queue.
func retriesByRepublishing(r model.Run) bool {
	var putBack int64 // originals that returned to the queue, by a nack or because their channel closed
	if c := consumerOf(r); c != nil {
		putBack = c.Requeued + c.Released
	}
	return retryCountOf(r) > 2*putBack
}

// BacksOff reports whether the service may wait longer after a longer outage: its middle retry took over a
// second and three times as long as the first, or it resumed only after a third of the outage's length.
func (o *outageModel) BacksOff() bool {
	const growth, maxResumeRatio = 3, 3
	seen := attemptsOf(*o.Run).Retries
	took := func(retry result.ServiceRetry) float64 { return retry.MinHeldSeconds + retry.MinWaitSeconds }
	slowedDown := len(seen) > 1 && took(seen[len(seen)/2]) > max(1, growth*took(seen[0]))
	resumedLate := o.ResumeSeconds > o.RunSeconds/maxResumeRatio
	return slowedDown || resumedLate
}

// WithRetries returns a copy of the model whose episodes have other retry settings.
func (m *Model) WithRetries(retries model.Retries) *Model {
	other := *m
	other.Outage.Retries = retries
	other.HasNewRetries = true
	return &other
}

// LongestHeldOutage returns how many seconds an outage may last before held deliveries reach the consumer timeout, or
// requeued ones exceed the delivery limit. It is infinite if no such limit applies, or if a run went beyond the limit
// and so shows what happens there.
func (m *Model) LongestHeldOutage() float64 {
	if m.Outage.Run == nil || m.Outage.Behaviour != keepsOrder {
		return math.Inf(1)
	}

	limits := m.Queues.Limits
	switch requeues := m.Outage.MostRequeues(); {
	case requeues == 0 && m.Outage.RunSeconds < limits.ConsumerTimeout:
		return limits.ConsumerTimeout
	case requeues > 0 && requeues <= limits.Deliveries:
		// At 10 requeues in 20 s, the 21st exceeds a limit of 20 after 42 s.
		return m.Outage.RunSeconds * float64(limits.Deliveries+1) / float64(requeues)
	default:
		return math.Inf(1)
	}
}

// MostRequeues returns the most times that one message came back in the measured outage. With none, the service has
// held its deliveries unacked.
func (o *outageModel) MostRequeues() int64 { return int64(len(attemptsOf(*o.Run).Retries)) }
