package main

import (
	"context"
	"time"

	"spillway/internal/result"
	"spillway/tools/lab/runs"
)

// runOverhead measures how much longer `spillway run` takes than its load, when the servers are already
// up. The benchmark is named "waiting" because a user waits for this overhead.
func runOverhead() benchmark {
	return benchmark{
		name: "waiting", sides: []side{{"run", measureOverhead}},
		rows: []row{
			{label: "`run steady -z 5s`, overhead", key: "run overhead s", wanted: atMost, bound: 1.15, digits: 2},
			{label: "of which checks, queues, schema, connections", key: "run before s", digits: 2},
			{label: "of which drain", key: "run drain s", digits: 2},
			{label: "of which audit", key: "run audit s", digits: 2},
			{label: "of which report and cleanup", key: "run after s", digits: 2},
		},
	}
}

func measureOverhead(ctx context.Context) (round, error) {
	p, err := runs.Profile("steady", "load.duration=5s")
	if err != nil {
		return nil, err
	}
	return untilUsable(ctx, func() (round, error) {
		started := time.Now()
		r, _, err := runOnce(ctx, p, nil)
		if err != nil {
			return nil, err
		}
		return overheadOf(r, started, time.Now()), nil
	})
}

// overheadOf returns the overhead of a run's process, which is its wall time minus the load, and the
// four parts that add up to it: before the load, drain, audit, and after the audit.
//
// Phases are timed on the run's own clock, whereas started and ended are wall-clock times. The end
// of the audit links the two clocks, because Run.FinishedAt is taken at about that moment.
func overheadOf(r *result.Result, started, ended time.Time) round {
	phases := map[string]result.Phase{}
	for _, phase := range r.Phases {
		phases[phase.Name] = phase
	}
	load := phases["load"]
	drain := phases["drain"]
	audit := phases["audit"]
	return round{
		"overhead s": ended.Sub(started).Seconds() - (load.EndSeconds - load.StartSeconds),
		"before s":   r.Run.FinishedAt.Sub(started).Seconds() - (audit.EndSeconds - load.StartSeconds),
		"drain s":    drain.EndSeconds - load.EndSeconds,
		"audit s":    audit.EndSeconds - drain.EndSeconds,
		"after s":    ended.Sub(r.Run.FinishedAt).Seconds(),
	}
}
