package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/result"
	"spillway/internal/sys/fspath"
	"spillway/tools/lab/runs"
)

// question is a setting for which `spillway search` is to find the limit: the highest rate, or the
// longest outage.
type question struct {
	name    string
	changes []string
	starts  []float64 // one search starts from each: rates, or outage lengths in seconds
	outage  bool      // search for the longest outage instead of the highest rate
}

// searchedProfile is limited by its handlers, at about 760 msg/s on any machine: 32 at a time, each
// 40 ms plus its transaction.
const searchedProfile = "gate"

// commonChanges are overrides common to all questions. Handlers sleep, so a busy machine barely
// moves the limit and need not invalidate a run.
var commonChanges = []string{"seed=7", "load.duration=10s", "expect.busy_machine=true"}

const longestOutage = 20 * time.Second

func questions() []question {
	return []question{
		{name: "handlers of 40 ms", starts: []float64{300, 800, 2000}},
		{name: "one attempt in ten fails", changes: []string{"workers.fail.transient=0.1", "topology.tiers=[2s]"}, starts: []float64{300, 800, 2000}},
		{name: "handlers of 1 s", changes: []string{"workers.service.mean=1s", "workers.concurrency=150", "workers.prefetch=300"}, starts: []float64{100, 300, 1000}},
		{name: "a prefetch no greater than the handlers", changes: []string{"workers.prefetch=16", "workers.ack_batch=1"}, starts: []float64{300, 800, 2000}},
		{
			name: "an outage of the database", outage: true, starts: []float64{3, 8, 20},
			changes: []string{"load.rate=100", "topology.tiers=[2s]", "topology.jitter=false", "retry.attempts=4", "retry.unknown_attempts=4"},
		},
	}
}

func (q *question) dir() string { return filepath.Join(searchDir, slug(q.name)) }

// newSearch builds the same Search as `spillway search` does, so that the runs of the grid are set up
// and judged like its runs.
func (q *question) newSearch() (*search.Search, error) {
	changes := slices.Concat(commonChanges, q.changes)
	if q.outage {
		changes = append(changes, databaseStopped(1))
	}
	p, err := runs.Profile(searchedProfile, changes...)
	if err != nil {
		return nil, err
	}
	p.Thresholds = nil
	if q.outage {
		return search.ForOutage(search.Outage{Profile: p, Fault: p.Faults[0]}, longestOutage), nil
	}
	return search.ForRate(p, search.Fixed{Duration: true}), nil
}

func databaseStopped(seconds float64) string {
	return fmt.Sprintf("faults=[{kind: postgres.stop, from: 1s, for: %gs}]", seconds)
}

// ask runs `spillway search` from a starting value. It reuses the runs of the same build, since -o refuses those of another.
func (q *question) ask(ctx context.Context, start float64) (a answer, err error) {
	args := []string{"search", searchedProfile, "--json", "-o", filepath.Join(q.dir(), fmt.Sprintf("from-%g-%.8s", start, fspath.Checksum(runs.Program)))}
	changes := slices.Concat(commonChanges, q.changes)
	if q.outage {
		args = append(args, "--for", "outage", "--longest", longestOutage.String())
		changes = append(changes, databaseStopped(start), "load.duration=30s")
	} else {
		args = append(args, "--for", "rate")
		changes = append(changes, fmt.Sprintf("load.rate=%g", start))
	}
	for _, change := range changes {
		args = append(args, "--set", change)
	}
	output, err := runs.Interruptible(ctx, runs.Program, args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return a, fmt.Errorf("%w\n%s", err, exit.Stderr)
	}
	if err != nil {
		return a, err
	}
	return q.parseAnswer(output)
}

// answer is what a search found.
type answer struct {
	highestPassed float64 // the highest value that passed
	lowestFailed  float64 // the lowest value that failed; 0 if none did
	runs          int
}

var errNotOneLoad = errors.New("the search does not have exactly one load")

// parseAnswer parses the output of `spillway search --json`.
func (q *question) parseAnswer(output []byte) (a answer, err error) {
	if !q.outage {
		var found search.RateReport
		if err := json.Unmarshal(output, &found); err != nil {
			return a, fmt.Errorf("%w in\n%s", err, output)
		}
		return answer{found.Sustained, result.OrZero(found.Missed), len(found.Probes)}, nil
	}
	var found search.OutageReport
	if err := json.Unmarshal(output, &found); err != nil {
		return a, fmt.Errorf("%w in\n%s", err, output)
	}
	if len(found.Loads) != 1 {
		return a, fmt.Errorf("%w in\n%s", errNotOneLoad, output)
	}
	load := found.Loads[0]
	return answer{load.Survived, result.OrZero(load.Missed), len(load.Probes)}, nil
}
