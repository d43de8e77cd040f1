package userservice

import (
	"context"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/validate/diagnosis"
)

// This file collects the evidence that a timer of Kafka, JetStream or SQS has taken deliveries back.

// readHold notes the ack wait or the visibility timeout, which the service may have set itself.
func (u *System) readHold(ctx context.Context) {
	if u.counter == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sut.StepTimeout)
	defer cancel()
	if progress, err := u.brokerTimer(ctx); err == nil { // otherwise no timer is named
		u.hold = progress.Hold
	}
}

// timers returns that evidence. logsErrors means that the service or its database has logged an error.
func (u *System) timers(res *result.Result, logsErrors bool) diagnosis.Timers {
	p := u.Profile
	t := diagnosis.Timers{Hold: u.hold}
	if u.Plan.InUse { // the run has neither the log nor the queue to itself
		return t
	}
	t.PollIntervalExceeded = p.Broker == profile.BrokerKafka && process.ExceededPollInterval(u.logDir)
	provoked := len(p.Faults)+len(p.Load.Bad) > 0 || p.Service.Dependency.Refused() > 0
	if !provoked && !logsErrors && len(u.service.Exits()) == 0 {
		t.Unexplained = u.counted.Load().Repeats()
	}
	if sojourn := res.Latency.Sojourn; sojourn != nil {
		t.Slowest = time.Duration(sojourn.Max * float64(time.Second))
	}
	return t
}
