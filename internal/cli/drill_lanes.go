package cli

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
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/stack"
	"spillway/internal/target/process"
	"spillway/internal/validate/trial"
)

// This file implements --parallel. Package drill decides what runs on which lane.

const parallelUsage = "run up to `N` drills side by side, each on servers of its own; one that does not pass is repeated alone"

// What a lane needs. A drill mostly waits for its load and its faults, so two can share a CPU. A lane with
// RabbitMQ 4.3.6, PostgreSQL 18 and examples/inventory takes 270 MiB; the rest is for a JVM or Kafka.
const (
	lanesPerCPU = 2
	laneMemory  = 1 << 30
)

// checkParallel refuses --parallel n for the drills of a profile, if the lanes are known to clash or not to fit.
func (a *app) checkParallel(ctx context.Context, n int, f serverFlags, export *exportFlags, p *profile.Profile) error {
	if n < 1 {
		return exit.Usage(fmt.Errorf("%w: --parallel %d: want 1 or more", exit.ErrUsage, n))
	}
	if n == 1 {
		return nil
	}
	f, err := a.forBroker(f, p.Broker)
	if err != nil {
		return err
	}
	if why := laneClash(ctx, &f, export, p); why != "" {
		return exit.Usage(fmt.Errorf("%w: --parallel %d: %s; change that, or run one drill at a time", exit.ErrUsage, n, why))
	}
	if err := checkLanesFit(n, runtime.GOMAXPROCS(0), host.AvailableBytes()); err != nil { // GOMAXPROCS follows a container's limit
		return exit.Environment(fmt.Errorf("--parallel %d: %w", n, err))
	}
	return nil
}

// laneClash returns what the lanes would have to share, or "".
func laneClash(ctx context.Context, f *serverFlags, export *exportFlags, p *profile.Profile) string {
	const needsOwn = "each lane needs servers of its own, but "
	switch why := process.Exclusive(p); {
	case why != "":
		return why
	case len(f.uris) > 0:
		return needsOwn + f.origin("uri") + " names a broker"
	case f.postgres != "":
		return needsOwn + f.origin("postgres") + " names a database"
	case export.addr != "":
		return "each lane serves its metrics on a port of its own, but " + f.origin("metrics-addr") + " names one"
	case stack.Source(f.source) != stack.SourceAuto:
		return ""
	}
	if _, running, _ := stack.Attach(ctx); running { // starting the servers reports an error
		return needsOwn + "drills use the running stack until `spillway stack down`, unless --source is set"
	}
	return ""
}

// checkLanesFit returns an error if a machine is too small for n lanes. memory is 0 if it is unknown.
func checkLanesFit(n, cpus int, memory int64) error {
	byCPUs := lanesPerCPU * cpus
	byMemory := max(1, int(memory/laneMemory))
	switch {
	case memory > 0 && byMemory < min(n, byCPUs):
		return fmt.Errorf("each lane needs %s of memory, and %s are available; use --parallel %d", gibibytes(laneMemory), gibibytes(uint64(memory)), byMemory)
	case n > byCPUs:
		return fmt.Errorf("more than %d lanes on %s would starve each other; use --parallel %[1]d", byCPUs, result.Plural(cpus, "CPU"))
	default:
		return nil
	}
}

// lanesFor returns how many of n lanes the drills of a profile's service can keep busy.
func lanesFor(n int, p *profile.Profile, drills []drill.ServiceDrill) int {
	best := drill.Suite{Profile: p, OwnBroker: true, OwnDatabase: true}
	return min(n, len(slices.DeleteFunc(slices.Clone(drills), func(d drill.ServiceDrill) bool {
		_, skip := best.Settings(&d)
		return skip != "" || d.Name == trial.SteadyLoad
	})))
}

// startLanes acquires the runner's servers for a profile, and those of further lanes up to a total of n.
// All start at once, since a later start would disturb what steady-load measures. The drills go on
// without a further lane that fails to start.
func (r *drillRunner) startLanes(ctx context.Context, n int, p *profile.Profile) (run.Servers, error) {
	var starts sync.WaitGroup
	failures := make([]error, max(0, n-1))
	lanes := make([]*drillRunner, len(failures))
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
			r.app.warn("--parallel: going on without a lane whose servers did not start: %v", failures[i])
		}
	}
	if len(r.lanes) > 0 && err == nil {
		r.namesDrill = true
		r.panel.Logf("running drills on %d lanes", 1+len(r.lanes))
	}
	return servers, err
}

// newLane returns a runner like r without servers. It prints nothing about their start, which r's says too.
func (r *drillRunner) newLane() *drillRunner {
	lane := *r
	silent := *r.app
	export := *r.export
	silent.stderr = io.Discard
	silent.printedNotices = nil
	export.endpoint, export.runIDs = &run.Endpoint{Push: r.export.endpoint.Push}, nil // an endpoint serves one run at a time
	lane.servers = &drillServers{app: &silent, flags: r.flags.servers, log: io.Discard}
	lane.export = &export
	lane.namesDrill = true
	return &lane
}

// stopLanes stops the servers of the further lanes.
func (r *drillRunner) stopLanes() error {
	var stops sync.WaitGroup
	failures := make([]error, len(r.lanes))
	for i, lane := range r.lanes {
		r.export.runIDs = append(r.export.runIDs, lane.export.runIDs...)
		stops.Go(func() {
			lane.export.stopServing()
			failures[i] = lane.servers.release()
		})
	}
	stops.Wait()
	r.lanes = nil
	return errors.Join(failures...)
}

func gibibytes(bytes uint64) string { return fmt.Sprintf("%.1f GiB", float64(bytes)/(1<<30)) }
