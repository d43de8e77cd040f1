package builtin

import (
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file has the settings and the remedies that only one broker has.

// applyBroker applies the partitions and the limit on unacked messages. It needs the number of workers.
func applyBroker(c *candidate) {
	p := c.Profile
	if c.MaxAckPending > 0 {
		p.JetStream.MaxAckPending = c.MaxAckPending
		c.set(model.MaxAckPendingKey, strconv.Itoa(c.MaxAckPending), "with less, the server held messages back from idle handlers")
	}

	workers := p.Workers.Count
	followsWorkers := p.IsConsumerGroup() && p.Kafka.Partitions == 0 && !c.question.IsFixed(anyItem, model.PartitionsKey)
	switch {
	case c.AddsPartitions: // a topic cannot lose any
		p.Kafka.Partitions = min(model.MaximumOf(model.PartitionsKey), (p.Kafka.Partitions+workers-1)/workers*workers)
		c.set(model.PartitionsKey, strconv.Itoa(p.Kafka.Partitions), "as many for each worker, since a partition belongs to one")
	case followsWorkers && !c.question.isOfRun: // a run's advice leaves the key unset, so that it follows the workers
		p.Kafka.Partitions = workers
		c.set(model.PartitionsKey, strconv.Itoa(workers), "one for each worker, since a partition belongs to one")
		c.settings[len(c.settings)-1].Current = strconv.Itoa(c.question.original.Workers.Count)
	}
}

// morePartitions lets the partitions follow the workers, if they limit them or are shared unevenly.
func morePartitions(a *obstacle) []solve.Design {
	p := a.Profile
	if !p.IsConsumerGroup() || a.question.original.Kafka.Partitions == 0 {
		return nil
	}

	areUneven := p.Kafka.Partitions%p.Workers.Count != 0
	limitWorkers := p.Kafka.Partitions == p.Workers.Count && !a.question.IsFixed(anyItem, model.CountKey)
	if !areUneven && !limitWorkers {
		return nil
	}
	return a.With(func(d *solve.Design) { d.AddsPartitions = true })
}

// higherMaxAckPending returns the limit that the load needs with the margin, and then twice as much each time.
func higherMaxAckPending(a *obstacle) []solve.Design {
	current := a.Profile.JetStream.MaxAckPending
	slow := a.PessimisticCase()
	needed := slow.AttemptRate(slow.HighestRate()/slow.TotalQueues()) * workermodel.UnackedSeconds(slow) / model.MaxUtilisation
	limit := min(model.MaximumOf(model.MaxAckPendingKey), max(2*current, int(model.RoundedUp(max(1, needed)))))
	return a.With(func(d *solve.Design) { d.MaxAckPending = limit })
}

// acceptsDelays reports whether the broker can delay retries so: SQS only by whole seconds, and not for long.
func (q *question) acceptsDelays(delays []time.Duration) bool {
	topology := q.current.Profile.Topology
	topology.Tiers = delays
	return q.original.Broker != profile.BrokerSQS || topology.HasSQSDelays()
}

// noteOwnQueue suggests a queue of its own for a class. On RabbitMQ, the search simulates that instead.
func noteOwnQueue(pl *planner) {
	if pl.original.Broker == profile.BrokerRabbitMQ {
		return
	}

	if i := slices.IndexFunc(pl.misses, func(m model.Miss) bool { return len(model.ItemsWhere(model.Evidence.WaitsBehindRival, m)) > 0 }); i >= 0 {
		pl.plan.Notes = append(pl.plan.Notes, "a queue of its own may help "+pl.misses[i].Class+"; measure that as a profile of its own")
	}
}

// The limits that brokers have unless the user raises them, and that a run lifts unless its profile sets them.
const (
	defaultMaxAckPending = 1000            // JsDefaultMaxAckPending, in server/consumer.go of NATS
	defaultPollInterval  = 5 * time.Minute // max.poll.interval.ms, in ConsumerConfig.java of Kafka
)

// beyondDefaults returns the settings that a model needs because it exceeds a default of its broker.
func beyondDefaults(m *workermodel.Model, f *workermodel.Forecast) []plan.Setting {
	const reserve = 1.5 // for slower handlers, and for chance
	p := m.Profile

	switch {
	case p.Broker == profile.BrokerJetStream && p.JetStream.MaxAckPending == 0:
		if most := workermodel.MostUnacked(m, f); most > defaultMaxAckPending {
			value := min(model.MaximumOf(model.MaxAckPendingKey), int(model.RoundedUp(reserve*most)))
			reason := format.Count(most) + " messages are unacked at once, and JetStream's default allows " + format.Count(defaultMaxAckPending)
			return []plan.Setting{{Path: model.MaxAckPendingKey, Value: strconv.Itoa(value), Current: "0", Reason: reason}}
		}
	case p.IsConsumerGroup() && p.Workers.Polls() && p.Workers.Poll.MaxInterval == 0:
		if held := workermodel.LongestUnacked(m, defaultPollInterval.Seconds()); held >= defaultPollInterval.Seconds() {
			value := model.Seconds(reserve * held).Round(time.Minute)
			reason := "a full round takes " + result.DurationText(held) + ", and Kafka's default allows " + format.RoundDuration(defaultPollInterval.Seconds())
			return []plan.Setting{{Path: "workers.poll.max_interval", Value: value.String(), Current: "0s", Reason: reason}}
		}
	}
	return nil
}
