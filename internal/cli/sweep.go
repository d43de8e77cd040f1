package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/stats"
	"spillway/internal/analysis/sweep"
	"spillway/internal/experiment"
	"spillway/internal/experiment/sweeprun"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/sweepdoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
)

type sweepFlags struct {
	seriesFlags

	vary      []string
	sets      []string
	slos      []string
	repeat    int
	sample    int
	pairs     int
	seed      uint64
	budget    time.Duration
	stopEarly bool
	verbose   bool

	instances instanceFlags
}

// extraFinalPairs is how many pairs of runs a sweep's final round gets beyond the fewest that can
// give a significant result. Without them, one pair disturbed by a noisy neighbour would leave the
// round undecided.
const extraFinalPairs = 2

func defaultFinalPairs() int { return stats.MinPairs(1) + extraFinalPairs }

func newSweep(a *app) *cobra.Command {
	var f sweepFlags
	cmd := &cobra.Command{
		Use:   "sweep PROFILE [--vary KEY=VALUE,VALUE...]",
		Short: "Try combinations of settings and recommend one",
		Long: `Run a profile with every combination of some settings, in random order, and recommend one. The
settings come from --vary, or from the profile's sweep section.

Each combination is scored by throughput, p99 latency, deliveries and commits per message, and
memory; your own service also by its CPU time. Throughput has the most weight: losing 3 % of it
costs as much as tripling the latency. A combination that loses or parks a valid message in any run
ranks last, and is never recommended. One run on a noisy machine rules out no combination, unless
it loses a message: the combination runs up to two more times, and the majority decides.

Keys of the load, the network and the faults are test conditions. If you vary one, the recommended
settings must do well under each of its values. load.publishers, load.confirm_window and
load.catch_up are not conditions: they are tuned like any other setting.

In a final round, the best combination runs in pairs against the second best, or against the
cheapest one with an equal score. There is no final if all runs of the two were already alike. A tie
goes to the cheaper one: fewer workers, handlers or prefetched messages, or else fewer deliveries,
fewer commits or less memory. A tie in prefetch or concurrency is followed by a run of each finalist
at 3 times the rate, or at --max-rate, which a remote host needs. The cheaper one wins only if its
capacity is at least 1.5 times the rate.

With a threshold on latency or age, arrivals are random unless load.arrivals is stated.

A key whose feature is off in every combination is refused. No value is recommended for a key that
never acted in the runs, such as retry delays without a failure.

To resume, repeat the command with the same --out.

Exit codes:
  0    a combination is recommended
  2    invalid flags or profile
  3    each combination misses a threshold or an expectation, or gives up on valid messages
  4    a guarantee was broken
  5    undecided, no varied key acted, or nothing was measured
  6    environment error
  130  interrupted`,
		Example: `  spillway sweep tune-prefetch
  spillway sweep steady --vary workers.prefetch=64,128,256 --vary inbox.strategy=statement,batch
  spillway sweep mine.yaml --vary topology.tiers=[1s],[5s,30s] --vary network.broker_delay=0s,5ms
  spillway sweep mine.yaml --vary workers.count=1,2,4,8 --vary workers.concurrency=1,4,16,64 \
    --sample 8 --repeat 3 --budget 20m`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeProfiles,
		RunE:              func(cmd *cobra.Command, args []string) error { return runSweep(a, cmd, args[0], &f) },
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&f.vary, "vary", nil, "vary a profile key, as `key=v1,v2`; repeatable (default: the profile's sweep section)")
	flags.IntVar(&f.repeat, "repeat", 0, "number of runs per combination (default: the profile's sweep.repeat, or 2)")
	flags.IntVar(&f.sample, "sample", 0, "try only this many combinations, chosen by Latin hypercube sampling; 0 tries all")
	flags.IntVar(&f.pairs, "pairs", defaultFinalPairs(), "maximum number of pairs in the final between the two best combinations")
	flags.Uint64Var(&f.seed, "seed", 1, "seed for the run order and the sample")
	flags.BoolVar(&f.stopEarly, "stop-early", true, "shorten or skip the runs of combinations that are far behind, and stop the final once it is decided")
	durationVar(flags, &f.budget, "budget", 0, "time limit for all runs, of which up to half is kept for the final; runs that do not fit are skipped and reported")
	f.addMaxRateFlag(cmd, "capacity is not checked without it")
	addVerboseFlag(cmd, &f.verbose)
	addSetFlag(cmd, &f.sets)
	addBusyMachineFlag(cmd, &f.sets)
	addThresholdFlag(cmd, &f.slos)
	addRateFlag(cmd, &f.sets, "total offered `rate`")
	f.instances.addFlags(flags)
	f.addSharedFlags(flags, a.getenv, "`directory` for the runs; its runs are reused if nothing has changed (default results/sweep-<id>)")
	return cmd
}

func runSweep(a *app, cmd *cobra.Command, arg string, f *sweepFlags) error {
	if err := f.instances.check(a.getenv); err != nil {
		return err
	}
	s, err := prepareSweep(a, cmd, arg, f)
	if err != nil {
		return err
	}
	if err := a.ceiling(&f.seriesFlags, s.Profiles[0]).Check(s.Profiles...); err != nil {
		return err
	}
	rn, err := a.newRunner(cmd.Context(), &f.seriesFlags, "sweep", s.Profiles...)
	if err != nil {
		return err
	}
	rn.ShareRuns(f.instances.runConfig(a.getenv))
	r, err := sweeprun.Run(cmd.Context(), rn, s)
	if err = errors.Join(experiment.SeriesError(cmd.Context(), err, s.Dir), rn.Close()); err != nil {
		return err
	}
	typed := captureCommandLine(arg, cmd.Flags(), s.Profiles...)
	r.Reused = a.reuse.Reused()
	r.Next = suggestAfterSweep(s, r, typed, rn.Ceiling)
	return exit.WithWriteError(sweepExit(r), printSweep(cmd.Context(), a, r, s.Dir, typed, f))
}

// prepareSweep builds the series and validates everything before the first run.
func prepareSweep(a *app, cmd *cobra.Command, arg string, f *sweepFlags) (*sweep.Series, error) {
	hasNegativeValue := f.repeat < 0 || f.sample < 0 || f.budget < 0
	if hasNegativeValue || f.pairs < 1 {
		return nil, exit.InvalidUsagef("--repeat %d, --sample %d, --pairs %d, --budget %v: want at least 1 pair and no negative value",
			f.repeat, f.sample, f.pairs, f.budget)
	}
	source, err := a.profileLoader().Source(arg, cmd.InOrStdin())
	if err != nil {
		return nil, err
	}
	if f.servers.overriddenBySet("vary", f.sets, "sweep.vary") {
		f.vary = nil
	}
	if f.servers.overriddenBySet("repeat", f.sets, "sweep.repeat=") {
		f.repeat = 0
	}
	axes, err := f.axisSettings()
	if err != nil {
		return nil, exit.Usage(err)
	}
	shared := f.servers.overridesWith(f.sets).WithFlags(append(axes, thresholdSets(f.slos)...)...)
	base, err := a.profileLoader().SweepBase(source, shared)
	if err != nil {
		return nil, err
	}
	s := &sweep.Series{
		Name: base.Name, Axes: base.Sweep.Vary, Repeat: base.Sweep.Repeat, Pairs: f.pairs, Seed: f.seed, Budget: f.budget, StopEarly: f.stopEarly,
		Dir: outputDir(f.out, "sweep"), Base: base,
	}
	s.Given, _ = loader.GivenSettings(base, f.sets, func(sets []string) (*profile.Profile, error) {
		return loader.Parse(source, f.servers.overridesWith(sets))
	})
	if err := sweeprun.CheckDir(s.Dir); err != nil {
		return nil, err
	}
	if len(s.Axes) == 0 {
		return nil, exit.Usage(errNothingToVary)
	}
	if f.instances.work > 0 && slices.ContainsFunc(s.Axes, func(a profile.Axis) bool { return a.Key == "workers.processes" }) {
		return nil, exit.InvalidUsagef("workers.processes cannot vary, since --work-instances sets it; run one sweep per value")
	}
	if s.Cells, err = sweep.Cells(s.Axes, f.sample, f.seed); err != nil {
		return nil, exit.Usage(err)
	}
	return s, sweeprun.AddCellProfiles(s, source, shared, func(o loader.Overrides) (*profile.Profile, error) {
		return a.profileForSeries(source, o, &f.servers, &f.instances)
	})
}

var errNothingToVary = errors.New("nothing to vary: give --vary KEY=VALUE,VALUE, or a profile with a sweep section")

// axisSettings converts --vary and --repeat to profile settings, so that they are validated like the
// sweep section.
func (f *sweepFlags) axisSettings() (sets []profile.Set, err error) {
	if len(f.vary) > 0 {
		sets = append(sets, profile.Set{Path: "sweep.vary", Value: "[]", Origin: "--vary"})
	}
	for i, text := range f.vary {
		key, values, ok := strings.Cut(text, "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("%w: --vary %s: want key=value,value, such as workers.prefetch=8,32,128", exit.ErrUsage, text)
		}
		axis := profile.Axis{Key: key, Values: splitList(values)}
		if len(axis.Values) == 1 { // may be key=[a,b], the form that $SPILLWAY_VARY needs because it is split at commas
			axis.Values = splitList(strings.TrimSuffix(strings.TrimPrefix(values, "["), "]"))
		}
		value, err := json.Marshal(axis)
		if err != nil {
			return nil, err
		}
		sets = append(sets, profile.Set{Path: "sweep.vary." + strconv.Itoa(i), Value: string(value), Origin: "--vary " + maskFlag("vary", text)})
	}
	if f.repeat > 0 {
		sets = append(sets, profile.Set{Path: "sweep.repeat", Value: strconv.Itoa(f.repeat), Origin: "--repeat " + strconv.Itoa(f.repeat)})
	}
	return sets, nil
}

// printSweep prints the answer, and writes it to dir as JSON, CSV and HTML.
func printSweep(ctx context.Context, a *app, r *sweep.Report, dir string, typed commandLine, f *sweepFlags) error {
	sweepdoc.WriteNotes(r)
	writeErr := errors.Join(
		writeOwned(a.ownedDir(dir), sweeprun.FileJSON, r.JSON),
		writeOwned(a.ownedDir(dir), sweeprun.FileCSV, bindRenderer(report.SweepCSV, r)))

	out := answerOutput{dir: dir, json: f.json, verbose: f.verbose}
	if decision, cell := r.Decision(); decision == sweep.Recommended {
		out.save = typed.formatAsSave(r.Settings(cell))
	}
	return errors.Join(giveAnswer(ctx, a.stdout, r.Stored(), out), writeErr)
}

func sweepExit(r *sweep.Report) error {
	switch decision, _ := r.Decision(); {
	case r.Broken():
		return exit.Silent(result.ExitBroken)
	case decision == sweep.Recommended:
		return nil
	case decision == sweep.Undecided || r.Unmeasured() > 0 || r.UndecidedCells() > 0:
		return exit.Silent(result.ExitInvalid)
	case r.Ineligible() > 0:
		return exit.Silent(result.ExitMissed)
	default:
		return nil
	}
}
