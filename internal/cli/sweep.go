package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/compare"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/stats"
	"spillway/internal/sweep"
)

type sweepFlags struct {
	servers serverFlags
	export  exportFlags
	vary    []string
	sets    []string
	repeat  int
	sample  int
	pairs   int
	seed    uint64
	budget  time.Duration
	early   bool
	out     string
	json    bool
	quiet   bool
}

// finalSpare is how many pairs a final has beyond the least that can decide: with these alone, one that a neighbour spoils would leave it open.
const finalSpare = 2

func (a *app) newSweep() *cobra.Command {
	var f sweepFlags
	cmd := &cobra.Command{
		Use:   "sweep PROFILE [--vary KEY=VALUE,VALUE...]",
		Short: "Try settings against each other and recommend one",
		Long: `Run a profile with every combination of some settings, in random order, and recommend one. The settings stand in --vary, or in the profile's
section sweep.

Each combination is judged by its goodput, the 99th percentile of its sojourn, deliveries and commits per message, and memory. Goodput weighs most:
3 % of it count as much as a wait three times as long. Keys of the load, the network or the faults are conditions: the recommended
setting has to be good under each. Only load.publishers, load.confirm_window and load.catch_up are settings. At the end the two best settings
run again in turn. If chance could explain the difference, the answer is undecided.

Run the same command with the same --out to continue.

Exit codes: 0 recommended, 2 usage or profile, 3 no setting meets what the profile asks for, 4 a guarantee broke, 5 undecided or nothing
measured, 6 environment, 130 interrupted.`,
		Example: `  spillway sweep tune-prefetch
  spillway sweep steady --vary workers.prefetch=64,128,256 --vary inbox.strategy=statement,batch --repeat 3
  spillway sweep mine.yaml --vary topology.tiers=[1s],[5s,30s] --vary network.broker_delay=0s,5ms
  spillway sweep mine.yaml --vary workers.count=1,2,4,8 --vary workers.concurrency=1,4,16,64 --sample 8 --budget 20m`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeProfiles,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.sweep(cmd, args[0], &f) },
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&f.vary, "vary", nil, "a key of the profile and the `values` that it takes, key=v1,v2; repeatable (default: the profile's own sweep)")
	flags.IntVar(&f.repeat, "repeat", 0, "runs of each combination (default: the profile's own, or 2)")
	flags.IntVar(&f.sample, "sample", 0, "try only so many settings, a Latin hypercube sample; 0 is all")
	flags.IntVar(&f.pairs, "pairs", stats.MinPairs(1)+finalSpare, "pairs of runs, at most, in which the two best are held against each other")
	flags.Uint64Var(&f.seed, "seed", 1, "seeds the order and the sample")
	flags.BoolVar(&f.early, "stop-early", true, "make no more runs of what is far behind, and end the final when it is decided")
	durationVar(flags, &f.budget, "budget", 0, "time for all runs; what would not end within it is left out, and said to be")
	flags.StringVarP(&f.out, "out", "o", "", "folder for the runs; what is there already is not run again (default results/sweep-<id>)")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.BoolVar(&f.quiet, "quiet", false, "no progress, only the answer")
	addSetFlag(cmd, &f.sets)
	f.export.register(flags)
	f.servers.register(flags, a.getenv)
	return cmd
}

func (a *app) sweep(cmd *cobra.Command, arg string, f *sweepFlags) error {
	s, err := a.planSweep(cmd, arg, f)
	if err != nil {
		return err
	}
	export, err := a.newExporter(cmd.Context(), &f.export, "sweep")
	if err != nil {
		return err
	}
	if s.runner, err = a.newRunner(cmd.Context(), f.servers, export, f.quiet || f.json, s.profiles...); err != nil {
		return err
	}
	r, err := s.carryOut(cmd.Context())
	if err = errors.Join(seriesError(cmd.Context(), err, s.dir), s.runner.close()); err != nil {
		return err
	}
	return withWriteError(sweepExit(r), a.printSweep(r, s.dir, f.json))
}

// planSweep finds everything that would keep a sweep from its first run.
func (a *app) planSweep(cmd *cobra.Command, arg string, f *sweepFlags) (*sweepRun, error) {
	if f.repeat < 0 || f.sample < 0 || f.pairs < 1 || f.budget < 0 {
		return nil, usageError(fmt.Errorf("%w: --repeat %d, --sample %d, --pairs %d, --budget %v: want 1 pair or more, and nothing below 0", errFlag, f.repeat, f.sample, f.pairs, f.budget))
	}
	source, err := a.profileSource(arg, cmd.InOrStdin())
	if err != nil {
		return nil, err
	}
	if f.servers.overruled("vary", f.sets, "sweep.vary") {
		f.vary = nil
	}
	if f.servers.overruled("repeat", f.sets, "sweep.repeat=") {
		f.repeat = 0
	}
	axes, err := f.settings()
	if err != nil {
		return nil, usageError(err)
	}
	base, err := a.profileToRun(source, overrides{servers: &f.servers, sets: f.sets, flags: axes})
	if err != nil {
		return nil, err
	}
	s := &sweepRun{name: base.Name, axes: base.Sweep.Vary, repeat: base.Sweep.Repeat, pairs: f.pairs, budget: f.budget, stopEarly: f.early, dir: f.out}
	s.dir = cmp.Or(s.dir, filepath.Join("results", "sweep-"+newRunID(time.Now())))
	if err := notOurs(s.dir); err != nil {
		return nil, err
	}
	if len(s.axes) == 0 {
		return nil, usageError(errNothingToVary)
	}
	if s.cells, err = sweep.Cells(s.axes, f.sample, f.seed); err != nil {
		return nil, usageError(err)
	}
	for _, c := range s.cells {
		p, err := a.profileToRun(source, overrides{servers: &f.servers, sets: f.sets, flags: append(axes[:len(axes):len(axes)], c.Sets(s.axes)...)})
		if err != nil {
			return nil, usageError(fmt.Errorf("no run was made, since one combination cannot be run, %s: %w", c.Name(s.axes), err))
		}
		p.Sweep = profile.Sweep{Repeat: 1} // a cell is one of these, and its folder must not depend on the others
		s.profiles = append(s.profiles, p)
	}
	s.untried = a.untried(base, s)
	err = s.check(f.seed)
	return s, err
}

// untried returns the keys that somebody can choose, and whose value in the profile is not among those that a sweep tries.
func (a *app) untried(base *profile.Profile, s *sweepRun) (keys []string) {
	for i, axis := range s.axes {
		tried, seen := sweep.IsGiven(axis), map[int]bool{}
		for k, cell := range s.cells {
			if !tried && !seen[cell[i]] {
				seen[cell[i]] = true
				tried = !slices.ContainsFunc(a.differences(base, s.profiles[k]), func(d compare.Difference) bool { return strings.HasPrefix(d.Path+".", axis.Key+".") })
			}
		}
		if !tried {
			keys = append(keys, axis.Key)
		}
	}
	return keys
}

var errNothingToVary = errors.New("nothing to vary: give --vary KEY=VALUE,VALUE, or a profile with a section sweep")

// settings turns --vary and --repeat into settings of the profile, which judges them like its own section.
func (f *sweepFlags) settings() (sets []profile.Set, err error) {
	if len(f.vary) > 0 {
		sets = append(sets, profile.Set{Path: "sweep.vary", Value: "[]", Words: "--vary"})
	}
	for i, text := range f.vary {
		key, values, ok := strings.Cut(text, "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("%w: --vary %s: want key=value,value, such as workers.prefetch=8,32,128", errFlag, text)
		}
		axis := profile.Axis{Key: key, Values: splitList(values)}
		if len(axis.Values) == 1 { // in brackets, as the environment needs it
			axis.Values = splitList(strings.TrimSuffix(strings.TrimPrefix(values, "["), "]"))
		}
		value, err := json.Marshal(axis)
		if err != nil {
			return nil, err
		}
		sets = append(sets, profile.Set{Path: "sweep.vary." + strconv.Itoa(i), Value: string(value), Words: "--vary " + text})
	}
	if f.repeat > 0 {
		sets = append(sets, profile.Set{Path: "sweep.repeat", Value: strconv.Itoa(f.repeat), Words: "--repeat " + strconv.Itoa(f.repeat)})
	}
	return sets, nil
}

// The report of a sweep for programs and for spreadsheets, in its folder.
const (
	fileSweep = "sweep.json"
	fileCells = "sweep.csv"
)

// notOurs refuses a folder in which the report would be written over files that no sweep has left: those lie beside its cells.
func notOurs(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "cells")); err == nil {
		return nil
	}
	for _, name := range []string{fileSweep, fileCells, result.FileReport} {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return environmentError(fmt.Errorf("results folder %s: its %s is not from a sweep; it is left alone, so give another folder with -o", dir, name))
		}
	}
	return nil
}

// printSweep prints the report, and writes it into the folder as JSON, as CSV and as a page.
func (a *app) printSweep(r *sweep.Report, dir string, asJSON bool) error {
	written := errors.Join(
		writeFile(filepath.Join(dir, fileSweep), r.JSON),
		writeFile(filepath.Join(dir, fileCells), r.CSV),
		writeFile(filepath.Join(dir, result.FileReport), func(w io.Writer) error { return report.Sweep(w, r) }))
	if asJSON {
		return errors.Join(r.JSON(a.stdout), written)
	}
	err := r.Text(a.stdout)
	fmt.Fprintf(a.stdout, "\nFiles\n  %s\n  %s  %s  %s  cells\n", dir, result.FileReport, fileSweep, fileCells)
	return errors.Join(err, written)
}

func sweepExit(r *sweep.Report) error {
	switch outcome, _ := r.Outcome(); {
	case r.Broken():
		return exitWith(result.ExitBroken)
	case outcome == sweep.Recommended:
		return nil
	case outcome == sweep.Undecided || r.Unmeasured() > 0:
		return exitWith(result.ExitInvalid)
	case r.Refused() > 0:
		return exitWith(result.ExitMissed)
	default:
		return nil
	}
}
