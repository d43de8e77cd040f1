package main

import (
	"slices"
	"strings"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/tools/lab/runs"
)

// plannedProfile is the base profile of all settings.
const plannedProfile = "steady"

// plannedChanges are overrides common to all settings. They make the handlers the bottleneck: 20 ms
// each, so that 16 of them process about 700 msg/s on any machine.
var plannedChanges = []string{
	"seed=7", "thresholds=[]", "load.arrivals=poisson", "load.warmup=0s", "load.duration=30s", "workers.count=2", "workers.concurrency=8",
	"workers.prefetch=50", "workers.ack_batch=16", "workers.service.mean=20ms", "inbox.strategy=transaction", "topology.tiers=[5s, 30s, 5m]",
	"topology.time_scale=0.02", "retry.attempts=100", "retry.unknown_attempts=100", "drain.timeout=90s",
	"expect.parked=any", "expect.queued=any",
}

// setting is a configuration to predict.
type setting struct {
	name        string
	description string // describes the setting in tables
	changes     []string
	next        []string // changes to the profile that a run has saved, as in its line Next

	predicted map[string]model.Measure // by the figure's path in result.json
	rounds    []round
}

func (s *setting) hasOutage() bool {
	return slices.ContainsFunc(s.changes, func(change string) bool { return strings.HasPrefix(change, "faults=") })
}

func (s *setting) broker() string {
	for _, change := range s.changes {
		if broker, isSet := strings.CutPrefix(change, "broker="); isSet {
			return broker
		}
	}
	return profile.BrokerRabbitMQ
}

func (s *setting) profile() (*profile.Profile, error) {
	p, err := runs.Profile(plannedProfile, slices.Concat(plannedChanges, s.changes)...)
	if err != nil || len(s.next) == 0 {
		return p, err
	}
	return model.WithSets(p, s.next)
}

// planCalibrations are a light load and an overload.
func planCalibrations() []setting {
	return []setting{
		{name: "calm", changes: []string{"load.rate=200", "load.duration=15s"}},
		{name: "backlog", changes: []string{"load.rate=900", "load.duration=10s"}},
	}
}

// Outages of 8 s: the database stops, or every handler call fails.
const (
	databaseOutage = "faults=[{kind: postgres.stop, from: 5s, for: 8s}]"
	handlerOutage  = "faults=[{kind: workers.fail, from: 5s, for: 8s, fail: {transient: 1}}]"
)

// planSettings returns the settings to predict. None of them is used for calibration.
func planSettings() []setting {
	return []setting{
		{name: "even", description: "messages evenly spaced", changes: []string{"load.rate=500", "load.arrivals=constant"}},
		{name: "random", description: "the same, at random", changes: []string{"load.rate=500"}},
		{name: "lognormal", description: "handler times that vary", changes: []string{"load.rate=450", "workers.service.distribution=lognormal", "workers.service.sigma=1"}},
		{name: "workers", description: "twice the workers", changes: []string{"load.rate=900", "workers.count=4"}},
		{name: "retries", description: "every fifth attempt fails", changes: []string{"load.rate=400", "workers.fail.transient=0.2"}},
		{name: "overload", description: "more than the handlers get through, then a drain", changes: []string{"load.rate=1000", "load.duration=15s"}},
		{name: "failing", description: "all handlers fail for 8 s", changes: []string{"load.rate=300", handlerOutage}},
		{name: "stopped", description: "PostgreSQL is stopped for 8 s", changes: []string{"load.rate=300", databaseOutage}},
		{name: "breaker", description: "the same behind a breaker", changes: []string{"load.rate=300", databaseOutage, "workers.breaker.enabled=true"}},
		{name: "one-tier", description: "all handlers fail, one tier without jitter", changes: []string{"load.rate=300", handlerOutage, "topology.tiers=[2m]", "topology.jitter=false"}},
	}
}
