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
	"spillway/internal/broker/topology"
	"spillway/internal/experiment"
	"spillway/internal/experiment/instances"
	"spillway/internal/experiment/load"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
)

// runner is where a verb makes runs that are held against each other: servers that serve all of them, and a machine that no other such
// verb uses meanwhile.
type runner struct {
	servers    experiment.Servers
	allowHosts []string
	files      load.Files
	panel      *panel
	export     *exporter
	release    []func() error   // in the order in which things were taken
	instances  instances.Config // of the runs; the zero value is this machine alone
	first      *result.Result   // of all runs that were made or read
	resuming   bool             // a directory of an earlier release was found and reported
}

// newRunner waits for the machine and has servers for every profile. Close it in the end.
func (a *app) newRunner(ctx context.Context, f serverFlags, export *exporter, quiet bool, profiles ...*profile.Profile) (*runner, error) {
	if f.flags == nil || f.flags.Lookup("load-instances") == nil {
		a.warnOfInstances()
	}
	for _, p := range profiles {
		if err := f.checkInUse(p); err != nil { // of each: the servers are chosen for all together
			export.close()
			return nil, err
		}
		if keys := p.MaskedKeys(); len(keys) > 0 { // the findings of single runs are not shown
			a.warn("%s: a secret was masked when this profile was saved; pass your own profile, or the value with --set", result.Plain(strings.Join(keys, ", ")))
		}
	}
	b := &runner{allowHosts: f.allowHosts, files: a.files, panel: a.newPanel(quiet), export: export}
	b.release = append(b.release, func() error {
		b.panel.close()
		export.close()
		export.printLink(a.stderr, export.runIDs, time.Now())
		return nil
	})
	lock, err := stack.LockMachine(ctx, func() { b.panel.say("waiting: another comparison is running on this machine") })
	if err != nil {
		return nil, errors.Join(runError(ctx, environmentError(err)), b.close())
	}
	b.release = append(b.release, lock.Close)
	neediest := profiles[0]
	for _, p := range profiles[1:] {
		if p.Broker != neediest.Broker {
			return nil, errors.Join(usageError(errTwoBrokers), b.close())
		}
		neediest = needsMore(neediest, p)
	}
	servers, stop, err := a.servers(ctx, f, neediest, b.panel)
	if err != nil {
		return nil, errors.Join(runError(ctx, err), b.close())
	}
	b.servers, b.release = servers, append(b.release, func() error { export.stopServing(); return stop() })
	return b, nil
}

var errTwoBrokers = errors.New("the profiles are for different brokers, and all runs go to the same servers: run each by itself, and compare the folders of the runs")

// needsMore returns a profile that needs the servers of both: a database if one does, the larger cluster, and the management API if one uses it.
// It is only for choosing servers.
func needsMore(a, b *profile.Profile) *profile.Profile {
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

// close gives everything back, the last taken first. A second call does nothing.
func (b *runner) close() (err error) {
	for _, release := range slices.Backward(b.release) {
		err = errors.Join(err, release())
	}
	b.release = nil
	return err
}

// run makes one run that leaves nothing on the servers. One that was interrupted has a result and is an error all the same. The backlog stays where
// it is when the load alone shows that it is hopeless; nil always drains. settings tells the run from the others in its labels.
func (b *runner) run(ctx context.Context, p *profile.Profile, settings, dir string, hopeless func(dir string) bool) (*result.Result, error) {
	options := experiment.Options{
		Profile: p, Servers: b.servers, RunID: newRunID(time.Now()), Dir: dir, Version: version, Revision: revision(),
		Keep: experiment.KeepNone, AllowHosts: b.allowHosts, Files: b.files, Log: b.panel, Progress: b.panel.show, Hopeless: hopeless,
		Instances: b.instances,
	}
	b.export.add(&options, settings)
	res, err := experiment.Run(ctx, options)
	if err == nil && context.Cause(ctx) != nil {
		err = context.Cause(ctx)
	}
	return res, err
}

var errElsewhere = errors.New("were not made on the same machine; give another folder with -o")

// sameMachine refuses a run that stands beside others from elsewhere, as in a folder that was moved: how much they do is not for one answer.
func (b *runner) sameMachine(r *result.Result) error {
	if b.first == nil {
		b.first = r
	}
	if d := compare.Elsewhere(b.first, r); d != nil {
		return usageError(fmt.Errorf("%s and %s %w: %s", b.first.Dir, r.Dir, errElsewhere, d))
	}
	return nil
}

// series is two profiles to be run in pairs below a folder.
func (b *runner) series(dir string, n int, profiles map[string]*profile.Profile, settings map[string]string) *compare.Series {
	s := &compare.Series{Dir: dir, Pairs: n, Profiles: map[string][]byte{}}
	for side, p := range profiles {
		profiles[side] = b.resumed(s.Folder(side), p)
		s.Profiles[side] = b.text(s.Folder(side), profiles[side])
		s.Expected = max(s.Expected, p.Load.Warmup+p.Load.Duration+time.Second)
	}
	s.Run = func(ctx context.Context, step compare.Step, dir string) (*result.Result, error) {
		return b.run(ctx, profiles[step.Side], settings[step.Side], dir, nil)
	}
	s.Progress = func(step compare.Step, done int, left time.Duration) {
		of := "of"
		if s.Settled != nil {
			of = "of at most"
		}
		b.panel.progress(fmt.Sprintf("pair %d %s %d: %s", step.Pair, of, n, cmp.Or(settings[step.Side], step.Side)), done, 2*n, left)
	}
	return s
}

// text returns a profile as it stands in the folder of its runs, where the files that it names are, too.
func (b *runner) text(dir string, p *profile.Profile) []byte {
	kept, err := b.files.Keep(dir, p)
	if err != nil {
		b.panel.say("%v", err) // its runs need no copy
	}
	return profile.Marshal(kept)
}

// seriesError says how an interrupted series goes on.
func seriesError(ctx context.Context, err error, dir string) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, compare.ErrOther):
		return usageError(err)
	case errors.Is(context.Cause(ctx), errInterrupted):
		return &exitError{result.ExitInterrupted, fmt.Errorf("interrupted; run the same command with -o %s to continue", dir)}
	default:
		return runError(ctx, err)
	}
}

// pairFlags are the flags of verbs that run two profiles in pairs.
type pairFlags struct {
	servers serverFlags
	export  exportFlags
	pairs   int
	out     string
	maxTime time.Duration
	quiet   bool
	json    bool
}

func (f *pairFlags) register(flags *pflag.FlagSet, getenv func(string) string, usual int, what string) {
	flags.IntVar(&f.pairs, "pairs", usual, what)
	flags.StringVarP(&f.out, "out", "o", "", "folder for the runs, answer.json and report.html; what is there already is not run again (default results/<verb>-<time>)")
	durationVar(flags, &f.maxTime, "max-time", 0, "begin no pair that would not end within this time")
	flags.BoolVar(&f.quiet, "quiet", false, "no progress, only the answer")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	f.export.register(flags)
	f.servers.register(flags, getenv)
}

func (f *pairFlags) check() error {
	if f.pairs < 1 || f.maxTime < 0 {
		return usageError(fmt.Errorf("%w: --pairs %d, --max-time %v: want 1 pair or more, and no time below 0", errFlag, f.pairs, f.maxTime))
	}
	return nil
}

// runPairs makes the series of both profiles, in --out or a directory named after the command, and lets run carry it out, alone on the machine
// as far as other series go. It leaves that directory in f.out.
func (a *app) runPairs(ctx context.Context, f *pairFlags, command string, profiles map[string]*profile.Profile, settings map[string]string, run func(*compare.Series) error) (err error) {
	if err := f.check(); err != nil {
		return err
	}
	export, err := a.newExporter(ctx, &f.export, command)
	if err != nil {
		return err
	}
	b, err := a.newRunner(ctx, f.servers, export, f.quiet || f.json, profiles[compare.A], profiles[compare.B])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.close()) }()
	f.out = cmp.Or(f.out, filepath.Join("results", command+"-"+newRunID(time.Now())))
	s := b.series(f.out, f.pairs, profiles, settings)
	s.Budget = f.maxTime
	return seriesError(ctx, run(s), f.out)
}
