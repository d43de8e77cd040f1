package main

import (
	"fmt"

	"spillway/internal/profile"
	"spillway/internal/result"
)

const (
	// recoveryCapacity is the workers' rate limit. It is far below what a machine can do, so it is their capacity.
	recoveryCapacity = 200
	// toleranceRecovery allows for the last 250 ms of the backlog, which are within the bounds of a recovery.
	toleranceRecovery = 0.15
)

// recoveryLoad returns a load with an outage of the handlers. Its retry delay is short, so that the
// backlog decides the recovery time.
func recoveryLoad(name string, rate int, outage, duration string) tappedLoad {
	return tappedLoad{name: name, compute: recoveryReadings, changes: []string{
		fmt.Sprintf("load.rate=%d", rate),
		"load.duration=" + duration,
		fmt.Sprintf("workers.rate_limit=%d", recoveryCapacity),
		"topology.tiers=[200ms]",
		"retry.attempts=1000",
		"expect.busy_machine=true", // the rate limit decides the time, and noise shows as a difference
		"faults=[{kind: workers.fail, from: 3s, for: " + outage + ", fail: {transient: 1}}]",
	}}
}

// recoveryReadings compares the recovery time with the outage's backlog divided by the spare rate.
func recoveryReadings(r *result.Result, p *profile.Profile) ([]reading, error) {
	backlog := p.Load.Rate * p.Faults[0].For.Seconds()
	expected := backlog / (p.Workers.RateLimit - p.Load.Rate)
	return []reading{{"Recovery time, against backlog / spare rate", "s", 2, orNaN(r.RetryStorm.RecoverySeconds), expected, toleranceRecovery * expected}}, nil
}
