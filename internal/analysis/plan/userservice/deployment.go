package userservice

import (
	"cmp"
	"math"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// deployment describes how to run the chosen fleet. It writes only plan.Fleet, never the verdict.
type deployment struct {
	model  *Model
	req    *plan.Request
	chosen *Prediction
	fleet  *plan.Fleet
}

// fill adds the timeline, the prefetch, the queues and the assumptions to the fleet, and the scaler
// unless the plan has misses.
func (d *deployment) fill(w *workload, size sizing, misses []string) (err error) {
	scenario := d.chosen.Scenario
	end := max(scenario.Until, scenario.Outage.end()+result.OrZero(d.chosen.DrainSeconds))
	if d.req.Peak > 0 { // show some of the normal load after it
		end = min(scenario.Traffic.End(), end+scenario.Until/8)
	}

	width := end / plan.TimelineMoments
	for i, state := range timelineOf(d.chosen, width) {
		from := float64(i) * width
		d.fleet.Timeline = append(d.fleet.Timeline, plan.Moment{
			Seconds:       from,
			RatePerSecond: scenario.Traffic.MeanRate(from, from+width),
			Fixed:         state,
		})
	}

	if scenario.Outage.For > 0 {
		d.fleet.OutageFromSeconds = &scenario.Outage.From
	}
	d.fleet.Queues = queuesOf(d.model, &scenario)

	if d.fleet.ObjectiveSeconds > 0 {
		d.addPrefetch(scenario.Instances)
		if d.model.profile.Broker == profile.BrokerRabbitMQ && len(misses) == 0 {
			err = d.addScaler(w, size, width)
		}
	}

	d.addAssumptions(size)
	return err
}

// addScaler adds the autoscaling rule, and its states to the timeline, whose moments are width
// seconds apart. Its oldest age and its timeline are predicted at the measured speed.
func (d *deployment) addScaler(w *workload, size sizing, width float64) error {
	m := d.model
	rule, err := searchScaler(m, w, size)
	if err != nil {
		return err
	}

	scenario := d.chosen.Scenario
	scenario.Scaler = &rule
	const measuredSpeed = 1
	predictions, err := predictAll(m, append([]Scenario{scenario}, scalerScenarios(m, w, &rule, rule.Min, measuredSpeed)...)...)
	for i, state := range timelineOf(&predictions[0], width) {
		d.fleet.Timeline[i].Scaled = &state
		rule.MeanInstances += float64(state.Instances) / plan.TimelineMoments
	}

	rule.OldestSeconds = max(*rule.EverydaySeconds, result.OrZero(figuresAtRank(predictions, len(predictions)-1).OldestAgeMaxSeconds))
	d.fleet.Scaler = &rule
	return err
}

// timelineOf returns the highest values of a prediction in intervals of width seconds.
func timelineOf(p *Prediction, width float64) []plan.State {
	return plan.HighestStates(p.samples, p.Scenario.Step, width, func(sample sim.Step) (instances int, backlog float64) {
		instances = p.Scenario.Instances
		if p.replicas != nil {
			instances = p.replicas[min(len(p.replicas)-1, int(sample.At.Seconds()/plan.ScalerPeriod))]
		}
		return instances, p.backlogAt(sample)
	})
}

// addPrefetch recommends a prefetch. It keeps the measured one, unless that lets the running
// instances take so much of a backlog that new instances get nothing.
func (d *deployment) addPrefetch(n int) {
	m := d.model
	consumer := m.workQueueConsumer()
	if consumer == nil {
		return
	}

	// An instance may prefetch as many messages as it handles in a tenth of the wait that the objective allows, or in
	// twice a message's latency if that is longer.
	const divisor = 10
	spareSeconds := d.fleet.ObjectiveSeconds - d.req.Outage.Seconds()
	prefetch := int(math.Ceil(plan.RoundedUp(m.curve.busiestInstanceRate(n) * max(2*m.attempts.latency, spareSeconds/divisor))))
	switch bottleneck := m.runs[0].Result.Bottleneck; {
	case consumer.AutoAck:
		d.fleet.PrefetchReason = "with manual acks: under auto-ack, neither an autoscaler nor an alert sees the backlog"
	case consumer.Prefetch == 0 || consumer.Prefetch > prefetch:
		d.fleet.PrefetchReason = "less than now, so that a few instances cannot hold the whole backlog"
	case bottleneck.Identified() && bottleneck.Name == result.BottleneckPrefetch && m.runs[0].Backlogged:
		prefetch = consumer.Prefetch
		d.fleet.PrefetchReason = "as measured, and the limit of each instance: with more, fewer instances may be enough"
	default:
		prefetch = consumer.Prefetch
		d.fleet.PrefetchReason = "as measured"
	}

	d.fleet.Prefetch = &prefetch
}

// queuesOf returns the service's queues, and the mean number of messages in its retry queues at the
// peak of a scenario.
func queuesOf(m *Model, s *Scenario) plan.Queues {
	q := plan.Queues{
		Work:    m.profile.Service.Queue,
		Retry:   m.queues.retry,
		Parking: m.queues.parking,
		AutoAck: m.queues.autoAck,
	}
	for i := range s.Retries.Delays {
		q.Retrying += s.retryingAfter(i + 1)
	}
	return q
}

// addAssumptions completes Fleet.Assumptions. The assumptions about the outage are there already,
// and the general ones go before and after them.
func (d *deployment) addAssumptions(size sizing) {
	fleet := d.fleet
	aboutOutage := fleet.Assumptions
	fleet.Assumptions = nil

	margin := ""
	if size.hasMargin {
		margin = ", and the plan still holds if it is " + format.Percent(d.model.curve.margin) + " slower"
	}
	fleet.AddAssumption("An instance handles %s in production, as on the test machine%s.",
		format.Rate(d.model.curve.busiestInstanceRate(size.count)), margin)
	fleet.AddAssumption("The production broker and database can take the demand below, and the messages cost as much as those of the runs.")

	if from := fleet.OutageFromSeconds; from != nil {
		fleet.AddAssumption("The outage comes at the worst moment, %s.", cmp.Or(d.req.TrafficFile.DateText(*from), result.DurationText(*from)+" into the chart"))
	}
	fleet.Assumptions = append(fleet.Assumptions, aboutOutage...)

	if margin := d.chosen.Scenario.AgeMargin; margin > 0 {
		fleet.AddAssumption("The arrivals are counted per second, so the oldest age includes %s for shorter bursts.", format.RoundDuration(margin))
	}
	if d.model.hasPartitions() {
		fleet.AddAssumption("Each instance is one consumer, and the keys are spread over the partitions as in the runs.")
	}

	if fleet.Scaler != nil {
		fleet.AddAssumption("A new instance consumes %s after the autoscaler adds it (--start-time), and none starts during an outage.",
			format.RoundDuration(fleet.Scaler.StartSeconds))
	}
}
