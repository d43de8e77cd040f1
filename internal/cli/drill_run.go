package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"spillway/internal/console"
	"spillway/internal/drill"
	"spillway/internal/experiment"
	"spillway/internal/fault"
	"spillway/internal/input/secret"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/run/crosscheck"
	"spillway/internal/stack"
	"spillway/internal/sys/buildinfo"
	"spillway/internal/target/process"
	"spillway/internal/traffic"
)

// drillRunner runs the drills of a drill.Series on real servers, shows their progress and exports
// their metrics. It implements drill.Runner.
type drillRunner struct {
	app     *app
	flags   *drillFlags
	panel   *console.Panel
	servers *drillServers
	export  *exporter

	lanes      []*drillRunner // the further ones of --parallel
	namesDrill bool           // log lines say which drill they are about

	files        traffic.Files
	checkout     *process.Checkout // where the service runs; nil is the working directory
	defaultDrain bool              // see run.Options.DefaultDrain
}

// newDrillRunner sets up the export of metrics, and opens the progress panel. The caller must close
// the runner.
func (a *app) newDrillRunner(ctx context.Context, f *drillFlags) (*drillRunner, error) {
	export, err := a.newExporter(ctx, &f.export, "drill")
	if err != nil {
		return nil, err
	}
	panel := a.newPanel(f.quiet || f.json == "-")
	panel.ShowFaults()
	return &drillRunner{app: a, flags: f, panel: panel, export: export, files: a.files, servers: &drillServers{app: a, flags: f.servers, log: panel}}, nil
}

// close stops the servers and clears the progress display.
func (r *drillRunner) close() error {
	r.export.stopServing()
	err := errors.Join(r.stopLanes(), r.servers.release())
	r.panel.Close()
	r.export.close()
	r.export.printLink(r.app.stderr, r.export.runIDs, time.Now())
	return err
}

// dir returns the directory for the drills.
func (f *drillFlags) dir() string {
	return outputDir(f.out, "drill")
}

func (r *drillRunner) series(dir string) *drill.Series {
	f := r.flags
	s := &drill.Series{Runner: r, Dir: dir, MaxRepeats: f.maxReruns, RepeatMissed: !f.againGiven, Keep: f.keep, ReplayFlags: f.replayFlags(), Reporter: r.panel.Reporter()}
	for _, lane := range r.lanes {
		s.Lanes = append(s.Lanes, lane)
	}
	if f.out != "" {
		s.Resume = &drill.Build{Version: buildinfo.Version(), Revision: buildinfo.Revision()}
	}
	return s
}

// replayFlags returns the flags needed to reproduce a random drill, each preceded by a space.
func (f *drillFlags) replayFlags() string {
	var flags strings.Builder
	if f.broker != "" {
		flags.WriteString(" --broker " + f.broker)
	}
	for _, set := range f.sets {
		flags.WriteString(" --set " + profile.ShellWord(set))
	}
	return flags.String()
}

func (r *drillRunner) Prepare(ctx context.Context, p *profile.Profile) (persistent bool, err error) {
	servers, err := r.servers.acquire(ctx, p)
	if err != nil && !errors.Is(err, fault.ErrUnavailable) {
		err = runError(ctx, err)
	}
	return servers.Persistent, err
}

func (r *drillRunner) ExitCode(err error) int { return exit.Code(err) }

func (r *drillRunner) Run(ctx context.Context, job drill.Job, dir string) drill.Outcome {
	started := time.Now()
	files, err := r.files.With(job.Templates)
	if err != nil {
		return drill.NewOutcome(job.Name, nil, err, 0)
	}
	options := run.Options{
		Profile: job.Profile, Servers: r.servers.current, RunID: experiment.NewRunID(started), Dir: dir, Version: buildinfo.Version(), Revision: buildinfo.Revision(),
		Keep: keepPolicy(r.flags.keep, run.KeepNone), AllowHosts: r.flags.servers.allowHosts, Files: files, Checkout: r.checkout, Log: r.panel, Progress: r.panel.Show,
		DefaultDrain: r.defaultDrain, Pairing: job.Pairing, Reference: job.Reference, FollowUps: job.FollowUps, Outputs: job.Outputs, Drill: job.Nested,
	}
	if r.namesDrill {
		options.Log = r.panel.PrefixedLog("drill " + job.Name + ": ")
	}
	switch {
	case job.Nested:
		options.Servers.Shared, options.Keep = nil, run.KeepNone // a second lease could wait for the first
	case job.IsReference:
		options.Keep = run.KeepNone
	default:
		r.export.add(&options, job.Name)
	}
	if drill.IsRandom(job.Name) {
		crosscheck.Attach(&options)
	}
	trial := &serviceTrial{Trial: job.Trial, servers: &r.flags.servers}
	if job.Trial != nil {
		trial.attach(&options)
	}
	if job.Pairing != nil {
		job.Pairing.Diff = nil // of an earlier attempt
	}
	res, err := run.Run(ctx, options)
	o := drill.NewOutcome(job.Name, res, err, time.Since(started).Seconds())
	if res == nil && err != nil {
		o.ExitCode = exit.Code(runError(ctx, err))
	}
	if res != nil && err != nil {
		o.Notes = append(o.Notes, err.Error())
	}
	if job.Pairing != nil {
		o.Diff = job.Pairing.Diff
	}
	if job.Trial != nil {
		trial.finish(&o, secret.From(ctx))
	}
	return o
}

// drillServers are the servers that drills share. They are replaced when a drill needs a larger
// cluster.
type drillServers struct {
	app   *app
	flags serverFlags
	log   io.Writer

	nodes   int // node count of the current broker; 0 if there is none
	current run.Servers
	stop    func() error // nil if there is nothing to stop
}

// acquire returns servers for a profile. The error wraps fault.ErrUnavailable if this machine
// cannot run the required cluster.
func (s *drillServers) acquire(ctx context.Context, p *profile.Profile) (run.Servers, error) {
	if p.Topology.Nodes <= s.nodes {
		return s.current, nil
	}
	if err := s.release(); err != nil {
		return run.Servers{}, err
	}
	servers, stop, err := s.app.acquireServers(ctx, s.flags, p, s.log)
	if errors.Is(err, stack.ErrNoCluster) {
		return servers, fmt.Errorf("%w: %w", fault.ErrUnavailable, err)
	}
	if err != nil {
		return servers, err
	}
	s.nodes = p.Topology.Nodes
	s.current = servers
	s.stop = stop
	return servers, nil
}

func (s *drillServers) release() error {
	if s.stop == nil {
		return nil
	}
	stop := s.stop
	s.nodes = 0
	s.stop = nil
	return stop()
}

// ownServers reports which of a profile's servers spillway has started, and so may stop.
func ownServers(servers run.Servers, p *profile.Profile) (broker, database bool) {
	if servers.Control == nil {
		return false, false
	}
	versions := servers.Control.Versions()
	return versions[p.Broker] != "", versions[stack.PostgreSQL] != ""
}

// drillProfiles returns the function that derives the profile of each drill of a suite, or the reason to skip it. parse
// applies settings to the suite's profile.
func drillProfiles(suite *drill.Suite, parse func([]profile.Set) (*profile.Profile, error)) drill.Derive {
	return func(d *drill.ServiceDrill) (p *profile.Profile, skip string, err error) {
		sets, skip := suite.Settings(d)
		if skip != "" {
			return nil, skip, nil
		}
		p, err = parse(sets)
		problems, invalid := errors.AsType[profile.Problems](err)
		switch {
		case invalid && loader.IsAtOrBelow(problems[0].Path, "load.bad"):
			return nil, "set load.bad to a kind that fits the body: " + problems[0].Message, nil
		case invalid:
			return nil, "", errors.New(problems[0].Path + ": " + problems[0].Message)
		default:
			return p, "", err
		}
	}
}
