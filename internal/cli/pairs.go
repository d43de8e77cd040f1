package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/series"
	"spillway/internal/broker/topology"
	"spillway/internal/console"
	"spillway/internal/experiment"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/run/instances"
	"spillway/internal/run/serverset"
	"spillway/internal/sys/buildinfo"
	"spillway/internal/sys/interrupt"
	"spillway/internal/target/process"
	"spillway/internal/traffic"
)

// seriesFlags are the flags that search, sweep, plan, compare and gate share.
type seriesFlags struct {
	servers serverFlags
	export  exportFlags
	out     string
	json    bool
	quiet   bool
}

func (f *seriesFlags) registerShared(flags *pflag.FlagSet, getenv func(string) string, outUsage string) {
	flags.StringVarP(&f.out, "out", "o", "", outUsage)
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
	flags.BoolVar(&f.quiet, "quiet", false, "print only the result, without progress")
	f.export.register(flags)
	f.servers.register(flags, getenv)
}

func (f *seriesFlags) hidesProgress() bool { return f.quiet || f.json }

// outputDir returns the value of --out, or else a new directory that is named after the command.
func outputDir(out, command string) string {
	return cmp.Or(out, filepath.Join("results", command+"-"+experiment.NewRunID(time.Now())))
}

// runner executes a series of comparable runs on one set of servers. Its command holds the machine's
// lock, so that no other series runs at the same time and disturbs the measurements.
type runner struct {
	servers             run.Servers
	allowHosts          []string
	files               traffic.Files
	checkout            *process.Checkout // where the service runs; nil is the working directory
	base                *baseSide         // side A of a series, if that is another revision
	panel               *console.Panel
	export              *exporter
	release             []func() error   // in order of acquisition
	instances           instances.Config // the zero value means this machine only
	counts              bool             // see run.Options
	pairSeed            uint64           // the same
	first               *result.Result   // first run executed or loaded
	notedEarlierRelease bool             // the user was told that a directory is from an earlier release
}

// newRunner sets up the export of metrics, acquires the machine lock, builds the service, and
// acquires servers that suit all profiles. The caller must close the runner.
func (a *app) newRunner(ctx context.Context, f *seriesFlags, command string, profiles ...*profile.Profile) (*runner, error) {
	export, err := a.newExporter(ctx, &f.export, command)
	if err != nil {
		return nil, err
	}
	if f.servers.flags == nil || f.servers.flags.Lookup("load-instances") == nil {
		a.warnIgnoredInstances()
	}
	for _, p := range profiles {
		if err := serverset.CheckRunningService(p, f.servers.uris, f.servers.postgres); err != nil { // per profile, since acquireServers sees only their merged requirements
			export.close()
			return nil, err
		}
		if keys := p.MaskedKeys(); len(keys) > 0 { // a run reports this as a finding, but a series does not show the findings of its runs
			a.warn("%s: a secret was masked when this profile was saved; pass your own profile, or the value with --set", result.Plain(strings.Join(keys, ", ")))
		}
	}
	rn := &runner{allowHosts: f.servers.allowHosts, files: a.files, panel: a.newPanel(f.hidesProgress()), export: export}
	rn.release = append(rn.release, func() error {
		rn.panel.Close()
		export.close()
		export.printLink(a.stderr, export.runIDs, time.Now())
		return nil
	})
	if err := a.lockMachine(ctx, rn.panel, command); err != nil {
		return nil, errors.Join(err, rn.close())
	}
	merged := profiles[0]
	for _, p := range profiles[1:] {
		if p.Broker != merged.Broker {
			return nil, errors.Join(exit.Usage(errTwoBrokers), rn.close())
		}
		merged = mergeRequirements(merged, p)
	}
	if err := a.build(ctx, rn.panel, profiles...); err != nil {
		return nil, errors.Join(err, rn.close())
	}
	servers, stop, err := a.acquireServers(ctx, f.servers, merged, rn.panel)
	if err != nil {
		return nil, errors.Join(runError(ctx, err), rn.close())
	}
	rn.servers, rn.release = servers, append(rn.release, func() error { export.stopServing(); return stop() })
	return rn, nil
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

// close releases all resources in reverse order. It is idempotent.
func (rn *runner) close() (err error) {
	for _, release := range slices.Backward(rn.release) {
		err = errors.Join(err, release())
	}
	rn.release = nil
	return err
}

// run executes one run and leaves nothing on the servers. An interrupted run returns both a result
// and an error. settingsLabel distinguishes the run from the others.
func (rn *runner) run(ctx context.Context, p *profile.Profile, settingsLabel, dir string, early earlyEnd) (*result.Result, error) {
	options := run.Options{
		Profile: p, Servers: rn.servers, RunID: experiment.NewRunID(time.Now()), Dir: dir, Version: buildinfo.Version(), Revision: buildinfo.Revision(),
		Keep: run.KeepNone, AllowHosts: rn.allowHosts, Files: rn.files, Log: rn.panel, Progress: rn.panel.Show,
		Instances: rn.instances, Counts: rn.counts, PairSeed: rn.pairSeed, Checkout: rn.checkout,
	}
	early.attach(&options)
	rn.export.add(&options, settingsLabel)
	res, err := run.Run(ctx, options)
	if err == nil && context.Cause(ctx) != nil {
		err = context.Cause(ctx)
	}
	return res, err
}

var errOtherMachine = errors.New("did not run on the same machine; choose another directory with -o")

// checkSameMachine rejects a run from a different machine than the first, as in a directory that
// was copied. Such runs are not comparable.
func (rn *runner) checkSameMachine(r *result.Result) error {
	if rn.first == nil {
		rn.first = r
	}
	if d := compare.MachineDifference(rn.first, r); d != nil {
		return exit.Usage(fmt.Errorf("%s and %s %w: %s", rn.first.Dir, r.Dir, errOtherMachine, d))
	}
	return nil
}

// series returns a series that runs two profiles in n pairs below dir. The keys of both maps are
// the sides, compare.A and compare.B.
func (rn *runner) series(dir string, n int, profiles map[string]*profile.Profile, settingsLabels map[string]string) *compare.Series {
	s := &compare.Series{Dir: dir, Pairs: n, Profiles: map[string][]byte{}}
	for side, p := range profiles {
		profiles[side] = rn.forSide(side).profileForDir(s.SideDir(side), p)
		s.Profiles[side] = rn.forSide(side).storedProfile(s.SideDir(side), profiles[side])
		s.Expected = max(s.Expected, series.LoadTime(p)+time.Second)
	}
	s.Run = func(ctx context.Context, step compare.Step, dir string) (*result.Result, error) {
		rn.counts = s.Counts
		rn.pairSeed = step.Seed
		p := profiles[step.Side]
		run := func() (*result.Result, error) {
			return rn.forSide(step.Side).run(ctx, p, settingsLabels[step.Side], dir, earlyEnd{})
		}
		if rn.base != nil && step.Side == compare.A {
			return rn.base.watch(p, run)
		}
		return run()
	}
	s.Progress = func(step compare.Step, done int, timeLeft time.Duration) {
		of := "of"
		if s.CanStop != nil {
			of = "of at most"
		}
		rn.panel.BeginStep(fmt.Sprintf("pair %d %s %d: %s", step.Pair, of, n, cmp.Or(settingsLabels[step.Side], step.Side)), done, 2*n, timeLeft)
	}
	return s
}

// forSide returns the runner for one side of a series.
func (rn *runner) forSide(side string) *runner {
	if rn.base == nil || side != compare.A {
		return rn
	}
	base := *rn
	base.files = rn.base.files
	base.checkout = rn.base.checkout
	return &base
}

// storedProfile copies the files that a profile refers to into dir, and returns the profile as it
// is stored there.
func (rn *runner) storedProfile(dir string, p *profile.Profile) []byte {
	kept, err := rn.files.Keep(dir, p)
	if err != nil {
		rn.panel.Logf("%v", err) // the runs do not need the copies
	}
	return profile.Marshal(kept)
}

// seriesError attaches an exit code to the error of a series. After an interrupt, it explains how
// to resume.
func seriesError(ctx context.Context, err error, dir string) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, compare.ErrOtherProfile):
		return exit.Usage(err)
	case errors.Is(context.Cause(ctx), interrupt.ErrInterrupted):
		return exit.New(result.ExitInterrupted, fmt.Errorf("interrupted; run the same command with -o %s to continue", dir))
	default:
		return runError(ctx, err)
	}
}

// pairFlags are the flags of commands that run two profiles in pairs.
type pairFlags struct {
	seriesFlags

	pairs   int
	maxTime time.Duration

	base *baseSide // set by a gate with --base
}

func (f *pairFlags) register(flags *pflag.FlagSet, getenv func(string) string, defaultPairs int, pairsUsage string) {
	flags.IntVar(&f.pairs, "pairs", defaultPairs, pairsUsage)
	durationVar(flags, &f.maxTime, "max-time", 0, "time limit; a pair that would exceed it is not started")
	f.registerShared(flags, getenv, "`directory` for the runs, answer.json and report.html; finished runs in it are reused (default results/<command>-<id>)")
}

func (f *pairFlags) check() error {
	if f.pairs < 1 || f.maxTime < 0 {
		return exit.Usage(fmt.Errorf("%w: --pairs %d, --max-time %v: want at least 1 pair and a time of 0 or more", exit.ErrUsage, f.pairs, f.maxTime))
	}
	return nil
}

// runPairs builds the series of both profiles and calls run with it, holding the machine lock. It
// sets f.out to the output directory.
func (a *app) runPairs(ctx context.Context, f *pairFlags, command string, profiles map[string]*profile.Profile, settingsLabels map[string]string, run func(*runner, *compare.Series) error) (err error) {
	if err := f.check(); err != nil {
		return err
	}
	rn, err := a.newRunner(ctx, &f.seriesFlags, command, profiles[compare.A], profiles[compare.B])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rn.close()) }()
	f.out = outputDir(f.out, command)
	rn.base = f.base
	s := rn.series(f.out, f.pairs, profiles, settingsLabels)
	s.Budget = f.maxTime
	return seriesError(ctx, run(rn, s), f.out)
}
