package workermodel

import (
	"fmt"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/model"
	"spillway/internal/model/queueing"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
)

// This file has what differs between the brokers: in the simulation, and in the formulas.

// scheduleTimerGap is how often JetStream looks for scheduled messages that are due, at most (NATS 2.15, scheduler.go).
const scheduleTimerGap = 250 * time.Millisecond

// sqsPollWait is the duration of a worker's long poll, as in package sqs.
const sqsPollWait = time.Second

// CheckBroker refuses a profile for another broker than that of the runs.
func (c *Calibration) CheckBroker(p *profile.Profile) error {
	if c.MeasuredProfile == nil || c.MeasuredProfile.Broker == p.Broker {
		return nil
	}
	return fmt.Errorf("profile %s %w: it is for %s, and the runs were on %s; measure it there, with --broker %[3]s",
		p.Name, model.ErrRequest, p.Broker, c.MeasuredProfile.Broker)
}

// addBroker describes how the profile's broker delivers.
func (s *System) addBroker(p *profile.Profile, c *Calibration) {
	s.AckRoundTrip = c.AckRoundTrip(p)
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

	s.Broker.HoldLimit, _ = c.holdLimit(p)
}

// AckRoundTrip returns the time from an ack to the next delivery. The broker returns credit once the queue's nodes have
// replicated the ack, which takes as long as a confirm. A member of a consumer group has fetched its records ahead.
func (c *Calibration) AckRoundTrip(p *profile.Profile) time.Duration {
	if p.IsConsumerGroup() {
		return 0
	}
	return c.Confirm
}

// HoldsRetriesUnacked reports whether retries that wait for their delay count against jetstream.max_ack_pending.
func HoldsRetriesUnacked(p *profile.Profile) bool {
	return p.JetStream.MaxAckPending > 0 && returnModeOf(p.Topology.Strategy) == sim.ByBroker
}

// UnackedSeconds returns the least mean time for which an attempt counts against jetstream.max_ack_pending.
func UnackedSeconds(m *Model) float64 {
	seconds := m.HandlerSeconds() + m.sleepSeconds() + m.Calibration.AckRoundTrip(m.Profile).Seconds()
	if HoldsRetriesUnacked(m.Profile) {
		seconds += retryDelaySeconds(m)
	}
	return seconds
}

// retryTime returns for how long a failed attempt keeps its handler after the call. The handler waits for the confirm of
// a copy, but not for a reject.
func retryTime(p *profile.Profile, c *Calibration) time.Duration {
	if !p.Topology.RetriesByCopy() {
		return model.MinCallTime
	}
	return max(model.MinCallTime, c.Confirm)
}

// parkingTime returns how much longer than retryTime a handler needs to park a message.
func parkingTime(p *profile.Profile, c *Calibration) time.Duration {
	if p.Topology.ParkVia == topology.ViaReject {
		return 0
	}
	return max(0, c.Confirm-retryTime(p, c))
}
