package userservice

import (
	"fmt"
	"math"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// addDeployment adds the timeline, the scaler, the prefetch, the queues and the assumptions of the
// chosen fleet.
func (a *Answer) addDeployment(w *workload, size sizing) (err error) {
	s := a.chosen.Scenario
	end := max(s.Until, s.Outage.end()+result.OrZero(a.chosen.DrainSeconds))
	if a.req.Peak > 0 { // show some of the normal load after it
		end = min(s.Traffic.End(), end+s.Until/8)
	}
	width := end / timelineMoments
	for i, state := range timelineOf(&a.chosen, width) {
		from := float64(i) * width
		a.Fleet.Timeline = append(a.Fleet.Timeline, plan.Moment{Seconds: from, RatePerSecond: s.Traffic.Between(from, from+width), Fixed: state})
	}
	if s.Outage.For > 0 {
		a.Fleet.OutageFromSeconds = &s.Outage.From
	}
	a.Fleet.Queues = queuesOf(a.model, s.Peak)
	if a.Fleet.ObjectiveSeconds > 0 {
		a.addPrefetch(s.Instances)
		if a.model.profile.Broker == profile.BrokerRabbitMQ && len(a.Misses) == 0 {
			err = a.addScaler(w, size, width)
		}
	}
	a.addAssumptions(size)
	return err
}

// addScaler adds the rule, and its states in the timeline, whose moments are width seconds apart. The
// rule has the margin of the fleet. Its oldest age and the timeline are those at the measured speed.
func (a *Answer) addScaler(w *workload, size sizing, width float64) error {
	m := a.model
	speed := 1 - m.curve.noise
	if size.hasMargin {
		speed = 1 / (1 + m.curve.margin)
	}
	rule, err := searchScaler(m, w, size.count, speed)
	if err != nil {
		return err
	}
	s := a.chosen.Scenario
	s.Scaler = &rule
	all, err := predictAll(m, append([]Scenario{s}, scalerScenarios(m, w, &rule, rule.Min, 1)...)...)
	for i, state := range timelineOf(&all[0], width) {
		a.Fleet.Timeline[i].Scaled = &state
		rule.MeanInstances += float64(state.Instances) / timelineMoments
	}
	rule.OldestSeconds = max(*rule.EverydaySeconds, result.OrZero(atRank(all, len(all)-1).OldestAgeMaxSeconds))
	a.Fleet.Scaler = &rule
	return err
}

// timelineMoments is the resolution of Fleet.Timeline.
const timelineMoments = 240

// timelineOf returns the highest values of a prediction in intervals of width seconds.
func timelineOf(p *Prediction, width float64) []plan.State {
	states := make([]plan.State, timelineMoments)
	for _, sample := range p.samples {
		at := sample.At.Seconds()
		instances := p.Scenario.Instances
		if p.replicas != nil {
			instances = p.replicas[min(len(p.replicas)-1, int(at/scalerPeriod))]
		}
		for i := max(0, int((at-p.Scenario.Step)/width)); i <= min(timelineMoments-1, int(at/width)); i++ {
			state := &states[i]
			state.Instances = instances
			state.Backlog = max(state.Backlog, math.Round(p.backlogAt(sample)))
			state.OldestSeconds = max(state.OldestSeconds, sample.Age.Round(time.Millisecond).Seconds())
		}
	}
	return states
}

// addPrefetch keeps the measured prefetch, unless an instance would hold so much that new ones get nothing.
func (a *Answer) addPrefetch(n int) {
	m := a.model
	c := m.consumer()
	if c == nil {
		return
	}
	const divisor = 10 // an instance may hold a tenth of the wait that the objective allows
	spareSeconds := a.Fleet.ObjectiveSeconds - a.req.Outage.Seconds()
	prefetch := int(math.Ceil(plan.RoundedUp(m.curve.perInstance(n) * max(2*m.attempts.latency, spareSeconds/divisor))))
	switch b := m.runs[0].Result.Bottleneck; {
	case c.AutoAck:
		a.Fleet.PrefetchReason = "with manual acks: under auto-ack, neither an autoscaler nor an alert sees the backlog"
	case c.Prefetch == 0 || c.Prefetch > prefetch:
		a.Fleet.PrefetchReason = "less than now, so that a few instances cannot hold the whole backlog"
	case b.Identified() && b.Name == result.BottleneckPrefetch && isSaturated(m.runs[0]):
		prefetch = c.Prefetch
		a.Fleet.PrefetchReason = "as measured, and the limit of each instance: with more, fewer instances may be enough"
	default:
		prefetch = c.Prefetch
		a.Fleet.PrefetchReason = "as measured"
	}
	a.Fleet.Prefetch = &prefetch
}

// queuesOf returns the queues that the profile and the runs name, and the retries that wait at a rate.
func queuesOf(m *Model, rate float64) plan.Queues {
	q := plan.Queues{Work: m.profile.Service.Queue, Retry: m.queues.retry, Parking: m.queues.parking, AutoAck: m.queues.autoAck}
	r := m.outage.retries
	for failures := 1; failures < min(r.Attempts, len(r.Delays)+1); failures++ {
		q.Retrying += rate * math.Pow(m.attempts.failShare, float64(failures)) * r.delay(failures).Seconds() // Little's law
	}
	return q
}

// addAssumptions puts the general assumptions around those about the outage.
func (a *Answer) addAssumptions(size sizing) {
	f := a.Fleet
	aboutOutage := f.Assumptions
	f.Assumptions = nil
	margin := ""
	if size.hasMargin {
		margin = ", and the plan still holds if it is " + format.Percent(a.model.curve.margin) + " slower"
	}
	a.assume("An instance handles %s in production, as on the test machine%s.", format.Rate(a.model.curve.perInstance(size.count)), margin)
	a.assume("The production broker and database can take the demand below, and the messages cost as much as those of the runs.")
	if f.OutageFromSeconds != nil {
		a.assume("The outage comes at the worst moment, %s into the chart.", result.DurationText(*f.OutageFromSeconds))
	}
	f.Assumptions = append(f.Assumptions, aboutOutage...)
	if a.LongestOutageSeconds != nil && f.OutageFromSeconds == nil && a.model.outage.behaviour == keepsOrder {
		a.assume("For the longest outage, the service waits it out and keeps its messages in order. A plan with --outage measures that.")
	}
	if a.model.hasPartitions() {
		a.assume("Each instance is one consumer, and the keys are spread evenly over the partitions.")
	}
	if f.Scaler != nil {
		a.assume("A new instance consumes %s after the autoscaler adds it (--start-time), and none starts during an outage.", plan.RoundText(f.Scaler.StartSeconds))
	}
}

func (a *Answer) assume(sentence string, args ...any) {
	a.Fleet.Assumptions = append(a.Fleet.Assumptions, fmt.Sprintf(sentence, args...))
}
