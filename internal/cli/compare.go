package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/series"
	"spillway/internal/experiment"
	"spillway/internal/profile"
	"spillway/internal/report/gatedoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/interrupt"
)

type compareFlags struct {
	pairs   pairFlags
	metrics []string
	paired  bool
	run     bool
	sets    []string
}

func newCompare(a *app) *cobra.Command {
	var f compareFlags
	cmd := &cobra.Command{
		Use:   "compare RESULT RESULT... | --run PROFILE PROFILE",
		Short: "Compare runs and test whether the differences are significant",
		Long: `Compare the first RESULT with each of the others. A RESULT is a run directory, or a directory of
runs.

The comparison starts with oldest-message age, confirm latency, retry storm size and inbox
throughput, and after a fault also recovery time and parked messages. Latencies and costs follow.
With --metric, only the metrics that you name are tested, and the others are shown as info.

A change is reported as better or worse only if it is statistically significant after correcting for
the number of metrics in its group: those measures, times, counts, or a service's resources. Any
other change is shown as undecided. One or two runs per side are too few to decide; the output
says how many are needed.

With --run, spillway first runs two profiles in pairs on the same servers. The order alternates (A
B, B A, A B), so that a machine that slows down affects both sides equally. To resume, repeat the
command with the same --out.

Exit codes:
  0    the runs were compared
  2    invalid flags or profile
  4    a run broke a guarantee
  5    nothing to compare, or too few runs to decide
  6    environment error
  130  interrupted`,
		Example: `  spillway compare results/before results/after
  spillway compare --run steady mine.yaml --pairs 10 -o results/mine
  spillway compare --paired results/mine/a results/mine/b --metric p99`,
		Args: cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error { return runCompare(a, cmd, args, &f) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.run, "run", false, "treat the arguments as two profiles and run them in pairs")
	flags.BoolVar(&f.paired, "paired", false, "treat the nth runs of both sides as a pair that ran back to back")
	flags.StringArrayVar(&f.metrics, "metric", nil, "compare this `measure`, a short name such as p99 or a path in result.json; repeatable (default: the main measures, latencies and costs)")
	addSetFlag(cmd, &f.sets)
	addBusyMachineFlag(cmd, &f.sets)
	addRateFlag(cmd, &f.sets, "with --run, the total offered `rate`")
	f.pairs.addFlags(flags, a.getenv, 10, "number of pairs to run")
	return cmd
}

func runCompare(a *app, cmd *cobra.Command, args []string, f *compareFlags) error {
	o := compare.Options{Metrics: compare.Default(), OmitAbsent: len(f.metrics) == 0, Paired: f.paired || f.run, Measures: compare.TestMeasures}
	if len(f.metrics) > 0 {
		o.Measures = compare.ShowMeasures
		var err error
		if o.Metrics, err = compare.Parse(f.metrics); err != nil {
			return exit.Usage(fmt.Errorf("--metric: %w", err))
		}
	}
	dirs := args
	if f.run {
		var err error
		if dirs, err = comparePairs(a, cmd, args, f, o.Metrics); err != nil {
			return err
		}
	}
	var comparisons []*compare.Comparison
	verdict := interrupt.Do(a.interrupted, func() (err error) {
		comparisons, err = compareDirs(dirs, f.metrics, o)
		return err
	})
	if errors.Is(verdict, interrupt.ErrAborted) || len(comparisons) == 0 {
		return verdict
	}
	next := suggestInspection(comparisons[len(comparisons)-1])
	if f.run && errors.Is(verdict, errUndecided) {
		next = suggestMorePairs(cmd, args, f.pairs.out, max(f.pairs.pairs+1, compare.MinPairs(o.Metrics)))
	}
	return exit.WithWriteError(verdict, printComparisons(cmd.Context(), a, comparisons, next, &f.pairs))
}

// compareDirs compares the runs in each directory with those in the first. On error it still
// returns the comparisons made so far.
func compareDirs(dirs, metrics []string, o compare.Options) (comparisons []*compare.Comparison, err error) {
	first, err := loadSide(dirs[0])
	if err != nil {
		return nil, err
	}
	brokeGuarantee := false
	var tooFew error
	for _, path := range dirs[1:] {
		other, err := loadSide(path)
		if err != nil {
			return comparisons, err
		}
		if len(metrics) == 0 {
			o.Metrics = compare.DefaultFor(slices.Concat(first.Runs, other.Runs))
		}
		c, err := compare.Of(first, other, o)
		brokeGuarantee = brokeGuarantee || len(c.Broken) > 0
		if err == nil || len(c.Broken) > 0 { // report broken guarantees even if nothing is comparable
			comparisons = append(comparisons, c)
		}
		if errors.Is(err, compare.ErrNoUsableRuns) && c.Busy().Invalid > 0 {
			err = c.Busy().Explain(errTooFewValid)
		}
		if err := cmp.Or(err, checkMetricData(c, metrics)); err != nil {
			return comparisons, compareExit(err, brokeGuarantee)
		}
		if reason := c.TooFewRunsText(); reason != "" {
			tooFew = fmt.Errorf("%w: %s", errUndecided, reason)
		}
	}
	return comparisons, compareExit(tooFew, brokeGuarantee)
}

func printComparisons(ctx context.Context, a *app, comparisons []*compare.Comparison, next series.Next, f *pairFlags) error {
	answer := &compare.Answer{Command: "compare", Next: next.Command, NextWhy: next.Why}
	for _, c := range comparisons {
		answer.Comparisons = append(answer.Comparisons, gatedoc.ComparisonSummary(c, f.out))
		a.reuse.Count(slices.Concat(c.AllA, c.AllB)...)
	}
	answer.Reused = a.reuse.Reused()
	return giveAnswer(ctx, a.stdout, answer, answerOutput{dir: f.out, json: f.json, verbose: true})
}

// compareExit attaches the exit code to the error of a comparison. A broken guarantee takes
// precedence.
func compareExit(err error, brokeGuarantee bool) error {
	switch {
	case brokeGuarantee:
		return exit.New(result.ExitBroken, err)
	case err != nil:
		return exit.Invalid(err)
	default:
		return nil
	}
}

// comparePairs runs two profiles in pairs and returns the directories of both sides.
func comparePairs(a *app, cmd *cobra.Command, args []string, f *compareFlags, metrics []compare.Metric) (dirs []string, err error) {
	if len(args) != 2 {
		return nil, exit.InvalidUsagef("--run takes two profiles, not %d", len(args))
	}
	profiles := map[string]*profile.Profile{}
	for i, side := range []string{compare.A, compare.B} {
		if profiles[side], err = a.profileLoader().Load(args[i], cmd.InOrStdin(), f.pairs.servers.overridesWith(f.sets)); err != nil {
			return nil, err
		}
	}
	var unknownKeys []string
	if profiles[compare.A], unknownKeys = profiles[compare.A].CompletedBy(profiles[compare.B]); len(unknownKeys) > 0 {
		a.warn("%s: masked in %s, so it is unknown whether the profiles differ there", result.Plain(strings.Join(unknownKeys, ", ")), args[0])
	}
	if need := compare.MinPairs(metrics); f.pairs.pairs > 0 && f.pairs.pairs < need {
		a.warn("--pairs %d is too few for a significant result; use %d, or choose fewer metrics with --metric", f.pairs.pairs, need)
	}
	settingsLabels := map[string]string{compare.A: "a: " + args[0], compare.B: "b: " + args[1]}
	err = a.runPairs(cmd.Context(), &f.pairs, "compare", profiles, settingsLabels, func(_ *experiment.Runner, s *compare.Series) error {
		dirs = []string{s.SideDir(compare.A), s.SideDir(compare.B)}
		return s.Go(cmd.Context())
	})
	return dirs, err
}

// loadSide loads the runs in a directory. A missing or empty directory is a usage error; unreadable
// results are an invalid measurement.
func loadSide(path string) (compare.Side, error) {
	side, err := compare.Load(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return side, exit.Usage(fmt.Errorf("cannot read results: %w; specify the directory of a run, or of several runs", err))
	case errors.Is(err, compare.ErrNoRuns):
		return side, exit.Usage(err)
	case err != nil:
		return side, exit.Invalid(err)
	default:
		return side, nil
	}
}

var (
	errNoData      = errors.New("cannot be compared")
	errUndecided   = errors.New("undecided")
	errTooFewValid = errors.New("too few runs are valid")
)

// checkMetricData returns an error if a run lacks an explicitly requested metric.
func checkMetricData(c *compare.Comparison, requested []string) error {
	for _, row := range c.Rows {
		if len(requested) > 0 && row.NoData != "" {
			return fmt.Errorf("%s %w: %s", row.Metric.Path, errNoData, row.NoData)
		}
	}
	return nil
}
