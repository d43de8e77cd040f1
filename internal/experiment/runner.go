// Package experiment makes the runs of a command that has several, on one set of servers. Its Runner
// holds the machine's lock, builds the service, exports metrics, and reuses the finished runs in a
// directory. Packages analysis and drill decide which runs to make; a subpackage for each command
// connects them to a Runner. Errors have an exit code.
package experiment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/console"
	"spillway/internal/observe/completion"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/run/instances"
	"spillway/internal/stack"
	"spillway/internal/sut/process"
	"spillway/internal/sys/buildinfo"
	"spillway/internal/traffic"
	"spillway/internal/validate/values"
)

// AcquireFunc returns the servers for a profile, and a function that stops those that it has started.
type AcquireFunc func(ctx context.Context, p *profile.Profile, log io.Writer) (servers run.Servers, stop func() error, err error)

// Options are what Start needs of a command.
type Options struct {
	Command    string         // its name, for those who wait for the machine
	Out        string         // its --out; "" for a new directory in results
	Panel      *console.Panel // the runner closes it
	Exporter   *Exporter      // the runner closes it
	Lock       *MachineLock   // the command releases it
	Builder    *Builder
	Reuse      *Reuse // the command finishes it
	Acquire    AcquireFunc
	AllowHosts []string
	Files      traffic.Files
	Ceiling    Ceiling
}

// Runner executes a series of comparable runs on one set of servers. Its command holds the machine's
// lock, so that no other series runs at the same time and disturbs the measurements.
type Runner struct {
	Servers  run.Servers
	Files    traffic.Files
	Ceiling  Ceiling
	Checkout *process.Checkout // where the service runs; nil is the working directory
	Base     *Base             // side A of a series, if that is another revision
	Panel    *console.Panel
	Exporter *Exporter
	Reuse    *Reuse
	Execute  func(context.Context, run.Options) (*result.Result, error) // run.Run, except in tests
	// DescribeServers is Servers.Describe, except in tests.
	DescribeServers func(context.Context, *profile.Profile) (string, error)
	// AwaitsProgress gives run.Options.AwaitProgress for a profile. If it is nil, that is false.
	AwaitsProgress func(p *profile.Profile) bool
	PairSeed       uint64                              // of the next runs; see run.Options
	AwaitInstances bool                                // see run.Options
	RestartsBroker bool                                // before each run; see CanRestartBroker
	KeepValues     func(runID string, run *values.Run) // see run.Options

	out         string // see Options
	allowHosts  []string
	release     []func() error       // in order of acquisition
	instances   instances.Config     // the zero value means this machine only
	counts      bool                 // see run.Options
	isGatePair  bool                 // see run.Options
	ignoring    *completion.Ignoring // see run.Options
	hasRun      bool                 // the servers are no longer as they were started
	firstResult *result.Result       // of the first run that was executed or loaded
}

// Start acquires the machine's lock, builds the service, and acquires servers that suit all profiles.
// The caller must close the runner.
func Start(ctx context.Context, o Options, profiles ...*profile.Profile) (*Runner, error) {
	rn := &Runner{Files: o.Files, Panel: o.Panel, Exporter: o.Exporter, Execute: run.Run, allowHosts: o.AllowHosts, ignoring: &completion.Ignoring{}}
	rn.out = o.Out
	rn.Ceiling = o.Ceiling
	rn.Reuse = o.Reuse
	rn.DescribeServers = func(ctx context.Context, p *profile.Profile) (string, error) {
		return rn.Servers.Describe(ctx, p, o.AllowHosts)
	}
	rn.release = append(rn.release, func() error {
		o.Panel.Close()
		o.Exporter.Close()
		o.Exporter.PrintLink(time.Now())
		return nil
	})
	if err := o.Lock.Acquire(ctx, o.Panel, o.Command); err != nil {
		return nil, errors.Join(err, rn.Close())
	}
	merged := profiles[0]
	for _, p := range profiles[1:] {
		if p.Broker != merged.Broker {
			return nil, errors.Join(exit.Usage(errTwoBrokers), rn.Close())
		}
		merged = mergeRequirements(merged, p)
	}
	if err := o.Builder.Build(ctx, o.Panel, profiles...); err != nil {
		return nil, errors.Join(err, rn.Close())
	}
	servers, stop, err := o.Acquire(ctx, merged, o.Panel)
	if err != nil {
		return nil, errors.Join(RunError(ctx, err), rn.Close())
	}
	rn.Servers = servers
	rn.release = append(rn.release, func() error {
		o.Exporter.StopServing()
		return stop()
	})
	return rn, nil
}

// ShareRuns makes all runs of a runner use the same instances, and releases them when the runner is
// closed.
func (rn *Runner) ShareRuns(c instances.Config) {
	c.Series = &instances.Series{}
	rn.instances = c
	rn.release = append(rn.release, func() error {
		c.Series.Close()
		return nil
	})
}

var errTwoBrokers = errors.New("the profiles use different brokers, but all runs share their servers; run each profile separately and compare the run directories")

// mergeRequirements returns a profile that needs the servers of both: a database if one does, the
// larger cluster, and the management API if one uses it. Use it only to choose servers.
func mergeRequirements(a, b *profile.Profile) *profile.Profile {
	union := *a
	if b.NeedsDatabase() && !a.NeedsDatabase() {
		union = *b
	}
	union.Topology.Nodes = max(a.Topology.Nodes, b.Topology.Nodes)
	for _, p := range []*profile.Profile{a, b} {
		if p.Topology.Management != topology.ManagementNone {
			union.Topology.Management = p.Topology.Management
		}
	}
	return &union
}

// Close releases all resources in reverse order. It is idempotent.
func (rn *Runner) Close() (err error) {
	for _, release := range slices.Backward(rn.release) {
		err = errors.Join(err, release())
	}
	rn.release = nil
	return err
}

// Adapt returns the profile that Run would execute for p; see run.Servers.Adapt.
func (rn *Runner) Adapt(p *profile.Profile) (*profile.Profile, error) {
	return rn.Servers.Adapt(p, rn.instances)
}

// Run executes one run and leaves nothing on the servers. An interrupted run returns both a result
// and an error. settingsLabel distinguishes the run from the others.
func (rn *Runner) Run(ctx context.Context, p *profile.Profile, settingsLabel, dir string, early EarlyEnd) (*result.Result, error) {
	if err := rn.Ceiling.Check(p); err != nil {
		return nil, err
	}

	if rn.RestartsBroker && rn.hasRun {
		if err := rn.restartBroker(ctx); err != nil {
			return nil, exit.Environment(fmt.Errorf("restart RabbitMQ before a run: %w", err))
		}
	}

	rn.hasRun = true

	options := run.Options{
		Profile: p, Servers: rn.Servers, RunID: NewRunID(time.Now()), Dir: dir, Version: buildinfo.Version(), Revision: buildinfo.Revision(),
		Keep: run.KeepNone, AllowHosts: rn.allowHosts, Files: rn.Files, Log: rn.Panel.Log, Progress: rn.Panel.Show,
		Instances: rn.instances, Counts: rn.counts, PairSeed: rn.PairSeed, IsGatePair: rn.isGatePair,
		Ignoring: rn.ignoring, Checkout: rn.Checkout, KeepValues: rn.KeepValues, BacklogRate: rn.Ceiling.MaxRate,
	}
	options.AwaitProgress = rn.AwaitsProgress != nil && rn.AwaitsProgress(p)
	options.ParentHref = parentHref(dir, rn.out)
	options.AwaitInstances = rn.AwaitInstances
	early.applyTo(&options)
	rn.Exporter.Add(&options, settingsLabel)
	res, err := rn.Execute(ctx, options)
	if err == nil && context.Cause(ctx) != nil {
		err = context.Cause(ctx)
	}
	return res, err
}

// CanRestartBroker reports whether the broker is a RabbitMQ that was started for this command alone, and whose resident size
// can be read.
func (rn *Runner) CanRestartBroker(ctx context.Context) bool {
	if !rn.Servers.Broker.Dedicated || rn.Servers.Control == nil {
		return false
	}
	occupancy, err := rn.Servers.Control.Occupancy(ctx)
	return err == nil && occupancy.PIDs[stack.RabbitMQ] != 0
}

// restartBroker restarts one node after another, so that their resident size has nothing that earlier runs have freed.
// It takes two restarts, since the first reads the write-ahead log of those runs: 309 instead of 148 MiB after
// 3,000 messages of 64 kB (RabbitMQ 4.3.6).
func (rn *Runner) restartBroker(ctx context.Context) error {
	for _, node := range slices.Repeat(rn.Servers.Control.Addresses().ServicesOf(stack.RabbitMQ), 2) {
		start, err := rn.Servers.Control.Hold(ctx, node, stack.Stopped)
		if err != nil {
			return err
		}
		if err := start(ctx); err != nil {
			return err
		}
	}
	return nil
}

// parentHref returns the URL from a run's directory to the page of its command, or "" if the run is kept elsewhere. For out,
// see Options.
func parentHref(dir, out string) string {
	href := result.FileReport
	for dir = filepath.Clean(dir); dir != filepath.Dir(dir); {
		dir = filepath.Dir(dir)
		href = "../" + href
		if (out != "" && dir == filepath.Clean(out)) || (out == "" && filepath.Dir(dir) == "results") {
			return href
		}
	}
	return ""
}
