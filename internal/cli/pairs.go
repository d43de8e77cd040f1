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

	"spillway/internal/compare"
	"spillway/internal/experiment"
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
	release    []func() error // in the order in which things were taken
	first      *result.Result // of all runs that were made or read
	resuming   bool           // a directory of an earlier release was found and reported
}

// newRunner waits for the machine and has servers for every profile. Close it in the end.
func (a *app) newRunner(ctx context.Context, f serverFlags, export *exporter, quiet bool, profiles ...*profile.Profile) (*runner, error) {
	a.warnOfInstances()
	for _, p := range profiles {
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

// needsMore returns the profile whose servers serve the other one too.
func needsMore(a, b *profile.Profile) *profile.Profile {
	if b.Topology.Nodes > a.Topology.Nodes || b.NeedsDatabase() && !a.NeedsDatabase() {
		return b
	}
	return a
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

// series is two profiles to be run in pairs below a folder. It ends early, without an error, when settled says of the runs so far that no more are
// needed; nil makes all pairs.
func (b *runner) series(dir string, n int, profiles map[string]*profile.Profile, settings map[string]string, settled func(a, b compare.Side) bool) *compare.Series {
	s := &compare.Series{Dir: dir, Pairs: n, Profiles: map[string][]byte{}}
	for side, p := range profiles {
		profiles[side] = b.resumed(s.Folder(side), p)
		s.Profiles[side] = b.text(s.Folder(side), profiles[side])
	}
	s.Run = func(ctx context.Context, step compare.Step, dir string) (*result.Result, error) {
		b.panel.say("pair %d of %s%d, %s", step.Pair, atMost(settled != nil), n, step.Side)
		return b.run(ctx, profiles[step.Side], settings[step.Side], dir, nil)
	}
	if settled != nil {
		s.Settled = func(pairs int) (bool, error) {
			first, second, err := sidesOf(s)
			if err != nil || min(len(first.Runs), len(second.Runs)) < pairs {
				return false, err
			}
			first.Runs, second.Runs = first.Runs[:pairs], second.Runs[:pairs] // a resumed series may have more
			enough := settled(first, second)
			if enough && pairs < n {
				b.panel.say("decided after %d of %d pairs; --stop-early=false runs them all", pairs, n)
			}
			return enough, nil
		}
	}
	return s
}

func atMost(early bool) string {
	if early {
		return "at most "
	}
	return ""
}

// sidesOf reads the runs of both sides of a series.
func sidesOf(s *compare.Series) (a, b compare.Side, err error) {
	if a, err = loadSide(s.Folder(compare.A)); err != nil {
		return a, b, err
	}
	b, err = loadSide(s.Folder(compare.B))
	return a, b, err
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
}

func (f *pairFlags) register(flags *pflag.FlagSet, getenv func(string) string, usual int, what string) {
	flags.IntVar(&f.pairs, "pairs", usual, what)
	flags.StringVarP(&f.out, "out", "o", "", "folder for the runs; what is there already is not run again (default results/<verb>-<time>)")
	durationVar(flags, &f.maxTime, "max-time", 0, "begin no pair that would not end within this time")
	flags.BoolVar(&f.quiet, "quiet", false, "no progress, only the answer")
	f.export.register(flags)
	f.servers.register(flags, getenv)
}

func (f *pairFlags) check() error {
	if f.pairs < 1 || f.maxTime < 0 {
		return usageError(fmt.Errorf("%w: --pairs %d, --max-time %v: want 1 pair or more, and no time below 0", errFlag, f.pairs, f.maxTime))
	}
	return nil
}

// runPairs runs both profiles in pairs, alone on the machine as far as other series go, into --out or a directory named after the command. It ends
// early, without an error, when the runs so far settle it.
func (a *app) runPairs(ctx context.Context, f *pairFlags, command string, profiles map[string]*profile.Profile, settings map[string]string, settled func(a, b compare.Side) bool) (s *compare.Series, err error) {
	if err := f.check(); err != nil {
		return nil, err
	}
	export, err := a.newExporter(ctx, &f.export, command)
	if err != nil {
		return nil, err
	}
	b, err := a.newRunner(ctx, f.servers, export, f.quiet, profiles[compare.A], profiles[compare.B])
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.close()) }()
	dir := cmp.Or(f.out, filepath.Join("results", command+"-"+newRunID(time.Now())))
	s = b.series(dir, f.pairs, profiles, settings, settled)
	s.Budget = f.maxTime
	return s, seriesError(ctx, s.Go(ctx), dir)
}
