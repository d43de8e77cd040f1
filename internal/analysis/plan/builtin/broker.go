package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/profile"
	"spillway/internal/settings"
)

// This file has what differs between the brokers: in the simulation, in the formulas, and among the remedies.

const (
	partitionsKey    = "kafka.partitions"
	maxAckPendingKey = "jetstream.max_ack_pending"
)

// scheduleTimerGap is how often JetStream looks for scheduled messages that are due, at most (NATS 2.15, scheduler.go).
const scheduleTimerGap = 250 * time.Millisecond

// sqsPollWait is the duration of a worker's long poll, as in package sqs.
const sqsPollWait = time.Second

// checkBroker refuses a profile for another broker than that of the runs.
func (c *Calibration) checkBroker(p *profile.Profile) error {
	if c.measuredProfile == nil || c.measuredProfile.Broker == p.Broker {
		return nil
	}
	return fmt.Errorf("profile %s %w: it is for %s, and the runs were on %s; measure it there, with --broker %[3]s",
		p.Name, plan.ErrRequest, p.Broker, c.measuredProfile.Broker)
}

func checkAlarms(r *plan.Request, p *profile.Profile) error {
	if p.Broker == profile.BrokerRabbitMQ || r.Disk+r.Memory == 0 {
		return nil
	}
	return fmt.Errorf("%w: --disk and --memory predict the alarms of RabbitMQ, and broker is %s; remove them", plan.ErrRequest, p.Broker)
}

// addBroker describes how the profile's broker delivers.
func (s *system) addBroker(p *profile.Profile, c *Calibration) {
	s.AckRoundTrip = c.ackRoundTrip(p)
	switch p.Broker {
	case profile.BrokerRabbitMQ:
		if p.Topology.DeadLetterStrategy == "at-least-once" {
			s.DeadLetterGap = c.brokerLatency() / queueing.DeadLetterPrefetch
		}
		return // longestUnacked covers its consumer timeout
	case profile.BrokerJetStream:
		s.Broker = sim.Broker{RedeliversFirst: true, MaxUnacked: p.JetStream.MaxAckPending}
		if p.Topology.RetriesByCopy() {
			s.Broker.TimerGap = scheduleTimerGap
		}
	case profile.BrokerSQS:
		// After a delivery, a worker makes a short poll, and then a long one.
		s.Broker = sim.Broker{RequeuesLast: true, LongPolls: sim.LongPolls{Wait: sqsPollWait, Gap: 2 * c.Confirm}}
	case profile.BrokerKafka:
		s.Broker = sim.Broker{EndsRound: true}
	}

	s.Broker.HoldLimit, _ = p.HoldLimit()

	if partitions := partitionsOf(p); partitions > 0 { // each worker has a queue of its own
		q := &s.Queues[0]
		q.Partitions = partitions
		q.Count = min(q.Workers, partitions)
		q.Workers = 1
		s.QueueOf = settings.Partition(&p.Load)
	}
}

// ackRoundTrip returns the time from an ack to the next delivery. The broker returns credit once the queue's nodes have
// replicated the ack, which takes as long as a confirm. A member of a consumer group has fetched its records ahead.
func (c *Calibration) ackRoundTrip(p *profile.Profile) time.Duration {
	if p.IsConsumerGroup() {
		return 0
	}
	return c.Confirm
}

// partitionsOf returns the partitions of a Kafka consumer group, and otherwise 0.
func partitionsOf(p *profile.Profile) int {
	if !p.IsConsumerGroup() {
		return 0
	}
	return cmp.Or(p.Kafka.Partitions, p.Workers.Count)
}

// effectiveWorkers returns how many workers would have the same capacity if all were as busy as the busiest. Of 4
// workers on 6 partitions, one has a third of the messages, so they count as 3.
func effectiveWorkers(p *profile.Profile) float64 {
	partitions := float64(partitionsOf(p))
	if partitions == 0 {
		return float64(p.Workers.Count)
	}
	return partitions / math.Ceil(partitions/float64(p.Workers.Count))
}

// holdsRetriesUnacked reports whether retries that wait for their delay count against jetstream.max_ack_pending.
func holdsRetriesUnacked(p *profile.Profile) bool {
	return p.JetStream.MaxAckPending > 0 && returnModeOf(p.Topology.Strategy) == sim.ByBroker
}

// unackedSeconds returns the least mean time for which an attempt counts against jetstream.max_ack_pending.
func (m *model) unackedSeconds() float64 {
	seconds := m.handlerSeconds() + m.sleepSeconds() + m.calibration.ackRoundTrip(m.profile).Seconds()
	if holdsRetriesUnacked(m.profile) {
		seconds += m.retryDelaySeconds()
	}
	return seconds
}

// applyBroker applies the partitions and the limit on unacked messages. It needs the number of workers.
func (c *candidate) applyBroker() {
	p := c.profile
	if c.design.maxAckPending > 0 {
		p.JetStream.MaxAckPending = c.design.maxAckPending
		c.set(maxAckPendingKey, strconv.Itoa(c.design.maxAckPending), "with less, the server held messages back from idle handlers")
	}

	workers := p.Workers.Count
	followsWorkers := p.IsConsumerGroup() && p.Kafka.Partitions == 0 && !c.question.isFixed(anyItem, partitionsKey)
	switch {
	case c.design.addsPartitions: // a topic cannot lose any
		p.Kafka.Partitions = min(plan.MaximumOf(partitionsKey), (p.Kafka.Partitions+workers-1)/workers*workers)
		c.set(partitionsKey, strconv.Itoa(p.Kafka.Partitions), "as many for each worker, since a partition belongs to one")
	case followsWorkers && !c.question.isOfRun():
		p.Kafka.Partitions = workers
		c.set(partitionsKey, strconv.Itoa(workers), "one for each worker, since a partition belongs to one")
		c.settings[len(c.settings)-1].Current = strconv.Itoa(c.question.original.Workers.Count)
	}
}

// mostUsefulWorkers returns the number above which workers would have no partition.
func (q *question) mostUsefulWorkers(d *design) int {
	p := q.original
	if !p.IsConsumerGroup() || p.Kafka.Partitions == 0 || d.addsPartitions {
		return q.maxWorkers()
	}
	return min(q.maxWorkers(), p.Kafka.Partitions)
}

// morePartitions lets the partitions follow the workers, if they limit them or are shared unevenly.
func morePartitions(a *attempt) []design {
	p := a.profile
	if !p.IsConsumerGroup() || a.question.original.Kafka.Partitions == 0 {
		return nil
	}

	areUneven := p.Kafka.Partitions%p.Workers.Count != 0
	limitWorkers := p.Kafka.Partitions == p.Workers.Count && !a.question.isFixed(anyItem, countKey)
	if !areUneven && !limitWorkers {
		return nil
	}
	return a.with(func(d *design) { d.addsPartitions = true })
}

// higherMaxAckPending returns the limit that the load needs with the margin, and then twice as much each time.
func higherMaxAckPending(a *attempt) []design {
	current := a.profile.JetStream.MaxAckPending
	slow := a.pessimisticCase()
	needed := slow.attemptRate(slow.highestRate()/slow.totalQueues()) * slow.unackedSeconds() / plan.MaxUtilisation
	limit := min(plan.MaximumOf(maxAckPendingKey), max(2*current, int(plan.RoundedUp(max(1, needed)))))
	return a.with(func(d *design) { d.maxAckPending = limit })
}

// acceptsDelays reports whether the broker can delay retries so: SQS only by whole seconds, and not for long.
func (q *question) acceptsDelays(delays []time.Duration) bool {
	topology := q.current.profile.Topology
	topology.Tiers = delays
	return q.original.Broker != profile.BrokerSQS || topology.HasSQSDelays()
}

// noteOwnQueue gives in words what only RabbitMQ can simulate.
func (pl *planner) noteOwnQueue() {
	if pl.original.Broker == profile.BrokerRabbitMQ {
		return
	}

	if i := slices.IndexFunc(pl.misses, func(m miss) bool { return len(m.itemsWhere(waitsBehindRival)) > 0 }); i >= 0 {
		pl.plan.Notes = append(pl.plan.Notes, "a queue of its own may help "+pl.misses[i].class+"; measure that as a profile of its own")
	}
}
