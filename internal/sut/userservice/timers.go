package userservice

import (
	"context"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/validate/diagnosis"
)

// This file reads the timers that withhold messages from the service, or take deliveries back.

// timer implements sut.Consumers.Timer. It returns a producer's service.pending_timeout while events are in its
// outbox, and otherwise the broker's timer. A stall of the database counts as a pause, like a Kafka rebalance.
func (dr *drain) timer(ctx context.Context) (admin.Progress, error) {
	if timeout := dr.Profile.Service.PendingTimeout; timeout > 0 && dr.service.producer.InOutbox() > 0 {
		return admin.Progress{Timer: "service.pending_timeout", Hold: timeout, Hidden: dr.service.producer.InOutbox()}, nil
	}
	p, err := dr.brokerTimer(ctx)
	if err != nil || p.Paused {
		return p, err
	}

	hasOwnDatabase := dr.service.db != nil && !dr.Plan.InUse
	if hasOwnDatabase && dr.service.db.Stalled(ctx) {
		p.Timer = "a stall of PostgreSQL"
		p.Paused = true
	}
	return p, nil
}

// brokerTimer returns the broker's timer. On RabbitMQ that is the TTL of a retry queue. It matters only
// in a run without faults: after a fault or an invalid message, retries are expected to wait.
func (dr *drain) brokerTimer(ctx context.Context) (p admin.Progress, err error) {
	if namespace, ok := dr.Namespace.(admin.Timed); ok {
		return namespace.Progress(ctx, dr.Plan.Work)
	}
	if len(dr.Profile.Faults)+len(dr.Profile.Load.Bad) > 0 {
		return p, nil
	}
	p.Timer = "the TTL of a retry queue"
	waiting := dr.evidence.view().InTier
	for _, tier := range dr.Plan.Tiers {
		for _, q := range tier.Queues {
			if waiting[tier.Name] > 0 && q.Delay > p.Hold {
				p.Hold = q.Delay
				p.Hidden = waiting[tier.Name]
			}
		}
	}
	return p, nil
}

// readHold notes the ack wait or the visibility timeout, which the service may have set itself.
func (dr *drain) readHold(ctx context.Context) {
	if dr.service.proxies.counter == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sut.StepTimeout)
	defer cancel()
	if progress, err := dr.brokerTimer(ctx); err == nil { // otherwise no timer is named
		dr.evidence.hold = progress.Hold
	}
}

// timers returns the evidence that a timer has taken deliveries back.
// logsErrors means that the service or its database has logged an error.
func (d *diagnoser) timers(res *result.Result, logsErrors bool) diagnosis.Timers {
	p := d.Profile
	t := diagnosis.Timers{Hold: d.evidence.hold}
	if d.Plan.InUse { // the run has neither the log nor the queue to itself
		return t
	}
	t.PollIntervalExceeded = p.Broker == profile.BrokerKafka && process.ExceededPollInterval(d.service.logs.dir)
	provoked := len(p.Faults)+len(p.Load.Bad) > 0 || p.Service.Dependency.Refused() > 0
	if !provoked && !logsErrors && len(d.service.processes.Exits()) == 0 {
		t.Unexplained = d.evidence.counted.Load().Repeats()
	}
	if sojourn := res.Latency.Sojourn; sojourn != nil {
		t.Slowest = time.Duration(sojourn.Max * float64(time.Second))
	}
	return t
}
