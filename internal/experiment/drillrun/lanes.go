package drillrun

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"

	"spillway/internal/drill"
	"spillway/internal/observe/host"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/run"
	"spillway/internal/validate/trial"
)

// This file implements --parallel. Package drill decides what runs on which lane.

// These are the resources that a lane needs. A drill mostly waits for its load and its faults, so two can share a CPU. A lane with
// RabbitMQ 4.3.6, PostgreSQL 18 and examples/inventory takes 270 MiB; the rest is for a JVM or Kafka.
const (
	lanesPerCPU = 2
	laneMemory  = 1 << 30
)

// CheckLanesFit returns an error if this machine is too small for n lanes.
func CheckLanesFit(n int) error {
	return checkLanesFit(n, runtime.GOMAXPROCS(0), host.AvailableBytes()) // GOMAXPROCS follows a container's limit
}

// checkLanesFit returns an error if a machine is too small for n lanes. memory is 0 if it is unknown.
func checkLanesFit(n, cpus int, memory int64) error {
	byCPUs := lanesPerCPU * cpus
	byMemory := max(1, int(memory/laneMemory))
	switch {
	case memory > 0 && byMemory < min(n, byCPUs):
		return fmt.Errorf("each lane needs %s of memory, and %s are available; use --parallel %d", formatGiB(laneMemory), formatGiB(uint64(memory)), byMemory)
	case n > byCPUs:
		return fmt.Errorf("more than %d lanes on %s would starve each other; use --parallel %[1]d", byCPUs, result.Plural(cpus, "CPU"))
	default:
		return nil
	}
}

// LanesFor returns how many of n lanes the drills of a profile's service can keep busy.
func LanesFor(n int, p *profile.Profile, drills []drill.ServiceDrill) int {
	ideal := drill.Suite{Profile: p, OwnBroker: true, OwnDatabase: true} // no drill is skipped for its servers
	return min(n, len(slices.DeleteFunc(slices.Clone(drills), func(d drill.ServiceDrill) bool {
		_, skip := ideal.Settings(&d)
		return skip != "" || d.Name == trial.SteadyLoad
	})))
}

// StartLanes acquires the runner's servers for a profile, and those of further lanes up to a total of n.
// All start at once, since a later start would disturb what steady-load measures. The drills go on
// without a further lane that fails to start.
func (r *Runner) StartLanes(ctx context.Context, n int, p *profile.Profile) (run.Servers, error) {
	var starts sync.WaitGroup
	failures := make([]error, max(0, n-1))
	lanes := make([]*Runner, len(failures))
	for i := range lanes {
		lanes[i] = r.newLane()
		starts.Go(func() { _, failures[i] = lanes[i].servers.acquire(ctx, p) })
	}
	servers, err := r.servers.acquire(ctx, p)
	starts.Wait()
	for i, lane := range lanes {
		if failures[i] == nil {
			r.lanes = append(r.lanes, lane)
		} else if err == nil && ctx.Err() == nil {
			r.options.Warnf("--parallel: going on without a lane whose servers did not start: %v", failures[i])
		}
	}
	if len(r.lanes) > 0 && err == nil {
		r.namesDrill = true
		r.options.Panel.Logf("running drills on %d lanes", 1+len(r.lanes))
	}
	return servers, err
}

// newLane returns a runner like r without servers. It prints nothing about their start, since r prints the same.
func (r *Runner) newLane() *Runner {
	lane := *r
	lane.servers = &sharedServers{start: r.options.Servers.AcquireSilently, log: io.Discard}
	lane.options.Exporter = r.options.Exporter.Fork()
	lane.namesDrill = true
	return &lane
}

// StopLanes stops the servers of the further lanes.
func (r *Runner) StopLanes() error {
	var stops sync.WaitGroup
	failures := make([]error, len(r.lanes))
	for i, lane := range r.lanes {
		r.options.Exporter.Join(lane.options.Exporter)
		stops.Go(func() {
			lane.options.Exporter.StopServing()
			failures[i] = lane.servers.release()
		})
	}
	stops.Wait()
	r.lanes = nil
	return errors.Join(failures...)
}

func formatGiB(bytes uint64) string { return fmt.Sprintf("%.1f GiB", float64(bytes)/(1<<30)) }
