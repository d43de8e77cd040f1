// Package drillrun runs the drills that package drill has planned, on real servers.
package drillrun

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"spillway/internal/console"
	"spillway/internal/drill"
	"spillway/internal/experiment"
	"spillway/internal/experiment/origin"
	"spillway/internal/fault"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/run/crosscheck"
	"spillway/internal/secret"
	"spillway/internal/sut/process"
	"spillway/internal/sys/buildinfo"
	"spillway/internal/traffic"
)

// Options configure a Runner.
type Options struct {
	Panel    *console.Panel
	Exporter *experiment.Exporter
	Files    traffic.Files
	Checkout *process.Checkout // where the service runs; nil is the working directory
	Servers  ServerAccess
	Keep     bool // leave each drill's queues and schema on the servers
	Warnf    func(format string, args ...any)
}

// Runner runs the drills of a drill.Series, shows their progress and exports their metrics. It
// implements drill.Runner.
type Runner struct {
	DefaultDrain bool // see run.Options.DefaultDrain; set it before StartLanes

	options    Options
	servers    *sharedServers
	lanes      []*Runner // the further ones of --parallel
	namesDrill bool      // log lines say which drill they are about
}

// New returns a runner that acquires servers when a drill needs them. The caller must close it.
func New(o Options) *Runner {
	return &Runner{options: o, servers: &sharedServers{start: o.Servers.Acquire, log: o.Panel}}
}

// NewOnServers returns a runner that borrows running servers, whose broker has that many nodes. The
// caller must call StopLanes instead of Close.
func NewOnServers(o Options, servers run.Servers, nodes int) *Runner {
	r := New(o)
	r.servers.current = servers
	r.servers.nodes = nodes
	return r
}

// Log returns the writer for lines that appear above the progress.
func (r *Runner) Log() io.Writer { return r.options.Panel }

// NewSeries returns a series that runs below dir, on all lanes that have been started. It repeats a
// drill whose fault has missed.
func (r *Runner) NewSeries(dir string) *drill.Series {
	s := &drill.Series{Runner: r, Dir: dir, RepeatMissed: true, Keep: r.options.Keep, Reporter: r.options.Panel.Reporter()}
	for _, lane := range r.lanes {
		s.Lanes = append(s.Lanes, lane)
	}
	return s
}

// Close stops the servers and clears the progress display.
func (r *Runner) Close() error {
	r.options.Exporter.StopServing()
	err := errors.Join(r.StopLanes(), r.servers.release())
	r.options.Panel.Close()
	r.options.Exporter.Close()
	r.options.Exporter.PrintLink(time.Now())
	return err
}

// Prepare implements drill.Runner.
func (r *Runner) Prepare(ctx context.Context, p *profile.Profile) (persistent bool, err error) {
	servers, err := r.servers.acquire(ctx, p)
	if err != nil && !errors.Is(err, fault.ErrUnavailable) {
		err = experiment.RunError(ctx, err)
	}
	return servers.Persistent, err
}

// ExitCode implements drill.Runner.
func (r *Runner) ExitCode(err error) int { return exit.Code(err) }

// Run implements drill.Runner. It does not repeat a random drill that has passed in dir, if that has the same origin.
func (r *Runner) Run(ctx context.Context, job drill.Job, dir string) drill.Result {
	if !drill.IsRandom(job.Name) {
		return r.runAnew(ctx, job, dir)
	}
	servers, _ := r.servers.current.Describe(ctx, job.Profile, r.options.Servers.AllowHosts) // the run reports an error
	now := origin.Origin{Build: buildinfo.ID(), Servers: servers, Code: origin.ReadCode(ctx, job.Profile, []string{filepath.Dir(dir)})}
	if _, err := now.MayReuse(origin.Read(dir)); err == nil {
		if before, ok := drill.PassedBefore(job, dir); ok {
			return before
		}
	}

	_ = os.Remove(filepath.Join(dir, origin.File)) // there may be none
	o := r.runAnew(ctx, job, dir)
	if o.Status == drill.Pass && ctx.Err() == nil {
		_ = now.Write(dir) // without a record, the drill is repeated
	}
	return o
}

func (r *Runner) runAnew(ctx context.Context, job drill.Job, dir string) drill.Result {
	started := time.Now()
	files, err := r.options.Files.With(job.Templates)
	if err != nil {
		return drill.NewResult(job.Name, nil, err, 0)
	}
	options := r.runOptions(job, dir, files)
	trial := &serviceTrial{Trial: job.Trial, serverFlags: r.options.Servers.Flags}
	if job.Trial != nil {
		trial.applyTo(&options)
	}
	if job.Pairing != nil {
		job.Pairing.Diff = nil // of an earlier attempt
	}
	res, err := run.Run(ctx, options)
	o := drill.NewResult(job.Name, res, err, time.Since(started).Seconds())
	if res == nil && err != nil {
		o.ExitCode = exit.Code(experiment.RunError(ctx, err))
	}
	if res != nil && err != nil {
		o.Notes = append(o.Notes, err.Error())
	}
	if job.Pairing != nil {
		o.Diff = job.Pairing.Diff
	}
	if job.Trial != nil {
		trial.completeOutcome(&o, secret.From(ctx))
	}
	return o
}

// runOptions returns the options that do not depend on the drill's trial.
func (r *Runner) runOptions(job drill.Job, dir string, files traffic.Files) run.Options {
	options := run.Options{
		Profile: job.Profile, Servers: r.servers.current, RunID: experiment.NewRunID(time.Now()), Dir: dir,
		Version: buildinfo.Version(), Revision: buildinfo.Revision(), Keep: run.KeepNone, AllowHosts: r.options.Servers.AllowHosts,
		Files: files, Checkout: r.options.Checkout, Log: r.options.Panel.Log, Progress: r.options.Panel.Show, DefaultDrain: r.DefaultDrain,
		AwaitProgress: r.DefaultDrain,
		Pairing:       job.Pairing, Reference: job.Reference, FollowUps: job.FollowUps, Effects: job.Effects, Outputs: job.Outputs, Drill: job.Nested,
		JobLimit: job.JobLimit,
	}
	if r.options.Keep {
		options.Keep = run.KeepAll
	}
	if r.namesDrill {
		options.Log = r.options.Panel.PrefixedLog("drill " + job.Name + ": ")
	}
	switch {
	case job.Nested:
		options.Servers.Shared = nil // a second lease could wait for the first
		options.Keep = run.KeepNone
	case job.IsReference:
		options.Keep = run.KeepNone
	default:
		r.options.Exporter.Add(&options, job.Name)
	}
	if drill.IsRandom(job.Name) {
		crosscheck.Attach(&options)
	}
	return options
}

// DeriveProfiles returns the function that derives the profile of each drill of a suite, or the
// reason to skip it. parse applies settings to the suite's profile.
func DeriveProfiles(suite *drill.Suite, parse func([]profile.Set) (*profile.Profile, error)) drill.Derive {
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
