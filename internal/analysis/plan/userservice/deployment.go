package userservice

import (
	"cmp"
	"math"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// deployment describes how to run the chosen fleet. It writes only plan.Fleet, never the verdict.
type deployment struct {
	model  *servicemodel.Model
	req    *plan.Request
	chosen *servicemodel.Prediction
	fleet  *plan.Fleet
}

// fill adds the timeline, the prefetch, the queues and the assumptions to the fleet, and the scaler
// unless the plan has misses.
func (d *deployment) fill(w *servicemodel.Workload, size sizing, misses []string) (err error) {
	episode := d.chosen.Episode
	end := max(episode.Until, episode.Outage.End()+result.OrZero(d.chosen.DrainSeconds))
	if d.req.Peak > 0 { // show some of the normal load after it
		end = min(episode.Traffic.End(), end+episode.Until/8)
	}

	width := end / plan.TimelineMoments
	for i, state := range timelineOf(d.chosen, width) {
		from := float64(i) * width
		d.fleet.Timeline = append(d.fleet.Timeline, plan.Moment{
			Seconds:       from,
			RatePerSecond: episode.Traffic.MeanRate(from, from+width),
			Fixed:         state,
		})
	}

	if episode.Outage.For > 0 {
		d.fleet.OutageFromSeconds = &episode.Outage.From
	}
	d.fleet.Queues = queuesOf(d.model, &episode)

	if d.fleet.ObjectiveSeconds > 0 {
		d.addPrefetch(episode.Instances)
		if d.model.Profile.Broker == profile.BrokerRabbitMQ && len(misses) == 0 {
			err = d.addScaler(w, size, width)
		}
	}

	d.addAssumptions(size)
	return err
}

// addScaler adds the autoscaling rule, and its states to the timeline, whose moments are width
// seconds apart. Its oldest age and its timeline are predicted at the measured speed.
func (d *deployment) addScaler(w *servicemodel.Workload, size sizing, width float64) error {
	m := d.model
	rule, err := searchScaler(m, w, size, d.req.StartTime)
	if err != nil {
		return err
	}

	episode := d.chosen.Episode
	episode.Scaler = &rule
	const measuredSpeed = 1
	predictions, err := servicemodel.PredictAll(m, append([]servicemodel.Episode{episode}, scalerEpisodes(m, w, &rule, rule.Min, measuredSpeed)...)...)
	for i, state := range timelineOf(&predictions[0], width) {
		d.fleet.Timeline[i].Scaled = &state
		rule.MeanInstances += float64(state.Instances) / plan.TimelineMoments
	}

	rule.OldestSeconds = max(*rule.EverydaySeconds, result.OrZero(servicemodel.FiguresAtRank(predictions, len(predictions)-1).OldestAgeMaxSeconds))
	d.fleet.Scaler = &rule
	return err
}

// timelineOf returns the highest values of a prediction in intervals of width seconds.
func timelineOf(p *servicemodel.Prediction, width float64) []plan.State {
	return plan.HighestStates(p.Samples, p.Episode.Step, width, func(sample sim.Step) (instances int, backlog float64) {
		instances = p.Episode.Instances
		if p.Replicas != nil {
			instances = p.Replicas[min(len(p.Replicas)-1, int(sample.At.Seconds()/model.ScalerPeriod))]
		}
		return instances, p.BacklogAt(sample)
	})
}

// addPrefetch recommends a prefetch. It keeps the measured one, unless that lets the running
// instances take so much of a backlog that new instances get nothing.
func (d *deployment) addPrefetch(n int) {
	m := d.model
	consumer := m.WorkQueueConsumer()
	if consumer == nil {
		return
	}

	// An instance may prefetch as many messages as it handles in a tenth of the wait that the objective allows, or in
	// twice a message's latency if that is longer.
	const divisor = 10
	spareSeconds := d.fleet.ObjectiveSeconds - d.req.Outage.Seconds()
	prefetch := int(math.Ceil(model.RoundedUp(m.Curve.BusiestInstanceRate(n) * max(2*m.Attempts.Latency, spareSeconds/divisor))))
	switch bottleneck := m.Runs[0].Result.Bottleneck; {
	case consumer.AutoAck:
		d.fleet.PrefetchReason = "with manual acks: under auto-ack, neither an autoscaler nor an alert sees the backlog"
	case consumer.Prefetch == 0 || consumer.Prefetch > prefetch:
		d.fleet.PrefetchReason = "less than now, so that a few instances cannot hold the whole backlog"
	case bottleneck.Identified() && bottleneck.Name == result.BottleneckPrefetch && m.Runs[0].Backlogged:
		prefetch = consumer.Prefetch
		d.fleet.PrefetchReason = "as measured, and the limit of each instance: with more, fewer instances may be enough"
	default:
		prefetch = consumer.Prefetch
		d.fleet.PrefetchReason = "as measured"
	}

	d.fleet.Prefetch = &prefetch
}

// queuesOf returns the service's queues, and the mean number of messages in its retry queues at the
// peak of an episode.
func queuesOf(m *servicemodel.Model, s *servicemodel.Episode) plan.Queues {
	q := plan.Queues{
		Work:    m.Profile.Service.Queue,
		Retry:   m.Queues.Retry,
		Parking: m.Queues.Parking,
		AutoAck: m.Queues.AutoAck,
	}
	for i := range s.Retries.Delays {
		q.Retrying += s.RetryingAfter(i + 1)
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
		margin = ", and the plan still holds if it is " + format.Percent(d.model.Curve.Margin) + " slower"
	}
	fleet.AddAssumption("An instance handles %s in production, as on the test machine%s.",
		format.Rate(d.model.Curve.BusiestInstanceRate(size.count)), margin)
	fleet.AddAssumption("The production broker and database can take the demand below, and the messages cost as much as those of the runs.")

	if from := fleet.OutageFromSeconds; from != nil {
		fleet.AddAssumption("The outage comes at the worst moment, %s.", cmp.Or(d.req.TrafficFile.DateText(*from), result.DurationText(*from)+" into the chart"))
	}
	fleet.Assumptions = append(fleet.Assumptions, aboutOutage...)

	if margin := d.chosen.Episode.AgeMargin; margin > 0 {
		fleet.AddAssumption("The arrivals are counted per second, so the oldest age includes %s for shorter bursts.", format.RoundDuration(margin))
	}
	if d.model.HasPartitions() {
		fleet.AddAssumption("Each instance is one consumer, and the keys are spread over the partitions as in the runs.")
	}

	if fleet.Scaler != nil {
		fleet.AddAssumption("A new instance consumes %s after the autoscaler adds it (--start-time), and none starts during an outage.",
			format.RoundDuration(fleet.Scaler.StartSeconds))
	}
}
