package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result"
)

type gateFlags struct {
	pairs     pairFlags
	baseline  string
	against   string
	results   string
	sets      []string
	metrics   []string
	policy    gate.Policy
	undecided string
	stopEarly bool
	more      bool // pairs may follow those that are there

	accept    string
	accepting bool // --accept was given, whatever it says
	validDays int

	markdown, junit, runner, csv string
}

// Values of --undecided.
const (
	undecidedFails  = "fail"
	undecidedPasses = "pass"
)

// maxPairs are worth their time where ten do not decide: a gate that needs no more ends after four to ten.
const maxPairs = 15

// baselineDays is long enough to be no burden, and short enough that somebody remembers why.
const baselineDays = 90

func (a *app) newGate() *cobra.Command {
	f := gateFlags{policy: gate.Default()}
	cmd := &cobra.Command{
		Use:   "gate --baseline FOLDER [PROFILE] | --against FOLDER --results FOLDER",
		Short: "Fail when a change made things slower, more costly or unsafe",
		Long: `Decide whether a change may be merged. The baseline's profile and the changed one run in pairs on the same servers, so it does not matter
which machine the job got. The changed one is PROFILE, or the baseline's with --set. Without either, the baseline runs against itself:
this shows whether the machine is quiet enough for a gate.

The gate fails if a metric is worse by more than --min-effect, by more than twice its noise, and in nearly all pairs; and if the change broke
a guarantee. The time from due to done must also be longer by more than --min-wait-effect. Too few or too noisy pairs are undecided, which is no
pass unless --undecided says so. The gate stops as soon as more pairs would hardly change the answer.

Tail latency, oldest-message age, retry storm size and recovery time are always shown. They fail the gate when they are clearly worse: by
more than --min-tail-effect plus 50 ms, 250 ms, 10 returns/s and 1 s, in that order. spillway's own CPU time and allocations are shown, and
judged only with --own-cost.

Both sides are run by this build of spillway. To compare two builds or two programs of yours, make the runs with each, in the order A B, B A, A B, and
give both folders with --against and --results. With --results alone, the runs are compared with those that were recorded with the baseline.

--accept REASON writes PROFILE as the new baseline into the folder, with --results also the runs, and runs nothing. A baseline expires.

Exit codes: 0 pass, 2 usage or profile, 3 worse, 4 a guarantee broken, 5 undecided or nothing to decide by, 6 environment, 130
interrupted.`,
		Example: `  spillway gate --baseline results/baselines/ci --accept "first measure" gate
  spillway gate --baseline results/baselines/ci --pairs 10 --min-effect 5% --junit gate.xml
  spillway gate --baseline results/baselines/ci --set workers.prefetch=16
  spillway gate --baseline results/baselines/ci candidate.yaml --markdown summary.md
  spillway gate --against results/builds/before --results results/builds/after --more-to-come`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeProfiles,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.gate(cmd, args, &f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.baseline, "baseline", "", "folder of the baseline")
	flags.StringVar(&f.results, "results", "", "folder of runs that were made before, in place of running any")
	flags.StringVar(&f.against, "against", "", "in place of a baseline: folder of runs that were made in turn with those of --results, pair by pair")
	addSetFlag(cmd, &f.sets)
	flags.StringArrayVar(&f.metrics, "metric", nil, "gate by this path into result.json, repeatable (default: goodput, handler time, what a message costs, and the four tails)")
	flags.Var((*share)(&f.policy.MinEffect), "min-effect", "by how much a time or a rate may be worse")
	flags.Var((*share)(&f.policy.MinCountedEffect), "min-counted-effect", "by how much a count for each message may be: bytes of WAL, commits, deliveries; with --own-cost, CPU and allocations")
	flags.Var((*share)(&f.policy.MinTailEffect), "min-tail-effect", "by how much tail latency, oldest age, storm size and recovery may be worse, on top of their floors")
	flags.BoolVar(&f.policy.OwnCost, "own-cost", false, "also judge spillway's own CPU time and allocations, as between two builds of it")
	durationVar(flags, &f.policy.MinWaitEffect, "min-wait-effect", f.policy.MinWaitEffect, "by how much longer a message may take from due to done, whatever the share")
	flags.Var((*share)(&f.policy.MaxNoise), "max-noise", "run-to-run noise above which a metric is undecided")
	flags.StringVar(&f.undecided, "undecided", undecidedFails, "what an undecided gate does: fail (exit 5) or pass")
	flags.BoolVar(&f.stopEarly, "stop-early", true, "end as soon as more pairs would hardly change the answer")
	flags.BoolVar(&f.more, "more-to-come", false, "for a script that makes the runs of --against and --results itself: exit 5 as long as more pairs could change the answer")
	flags.StringVar(&f.accept, "accept", "", "make this the baseline, for this reason")
	flags.IntVar(&f.validDays, "valid-days", baselineDays, "after how many days a baseline that is accepted expires")
	flags.StringVar(&f.markdown, "markdown", "", "write the report as Markdown to a file")
	flags.StringVar(&f.junit, "junit", "", "write the report as JUnit XML to a file")
	flags.StringVar(&f.runner, "bench", "", "write every run in the Go benchmark format to a file, for benchstat -col side")
	flags.StringVar(&f.csv, "csv", "", "add a row to this history, a CSV file")
	f.pairs.register(flags, a.getenv, maxPairs, "pairs of runs, at most")
	return cmd
}

func (f *gateFlags) check() error {
	switch {
	case f.accepting && f.baseline == "":
		return usageError(fmt.Errorf("%w: --accept: into which folder? name it with --baseline", errFlag))
	case f.accepting && strings.TrimSpace(f.accept) == "":
		return usageError(fmt.Errorf("%w: --accept: %w: say why", errFlag, gate.ErrNoReason))
	case f.undecided != undecidedFails && f.undecided != undecidedPasses:
		return usageError(fmt.Errorf("%w: --undecided %q: want %s or %s", errFlag, f.undecided, undecidedFails, undecidedPasses))
	case f.policy.MinWaitEffect < 0:
		return usageError(fmt.Errorf("%w: --min-wait-effect %v: want 0 or more", errFlag, f.policy.MinWaitEffect))
	case f.validDays < 1:
		return usageError(fmt.Errorf("%w: --valid-days %d: want 1 or more", errFlag, f.validDays))
	default:
		return errors.Join(f.checkFolders(), f.pairs.check())
	}
}

// checkFolders finds out whether it is said what to hold against what.
func (f *gateFlags) checkFolders() error {
	switch {
	case f.against != "" && (f.baseline != "" || f.results == ""):
		return usageError(fmt.Errorf("%w: --against: it takes the place of --baseline, and goes with --results", errFlag))
	case f.more && f.against == "":
		return usageError(fmt.Errorf("%w: --more-to-come: it goes with --against and --results", errFlag))
	case f.baseline == "" && f.against == "":
		return usageError(fmt.Errorf("%w: --baseline: which folder? make one with --accept REASON", errFlag))
	default:
		return nil
	}
}

func (a *app) gate(cmd *cobra.Command, args []string, f *gateFlags) error {
	f.accepting = cmd.Flags().Changed("accept")
	if err := f.check(); err != nil {
		return err
	}
	outside, err := reading(a, func() (bool, error) { return f.ofUserService(), nil })
	if err != nil {
		return err
	}
	metrics, err := gatedMetrics(f.metrics, outside)
	if err != nil {
		return err
	}
	if f.accepting {
		return a.acceptBaseline(cmd, args, f)
	}
	if err := f.checkFiles(metrics); err != nil {
		return err
	}
	g := gate.Gate{Policy: f.policy, StopEarly: f.stopEarly}
	if len(f.metrics) > 0 {
		g.Metrics = metrics
	}
	var report *gate.Report
	if f.results == "" {
		report, err = a.gatePairs(cmd, args, f, g)
	} else {
		report, err = reading(a, func() (*gate.Report, error) { return gateRecorded(args, f, g) })
	}
	if err != nil {
		return err
	}
	return withWriteError(gateExit(report.Status, f.undecided), a.printGate(cmd.Context(), report, f.next(cmd, args, report), f))
}

// next returns the command to go on with.
func (f *gateFlags) next(cmd *cobra.Command, args []string, r *gate.Report) followUp {
	const morePairsBy = 10
	switch {
	case r.Status == gate.Undecided && f.results == "":
		return morePairs(cmd, args, f.pairs.out, len(r.Comparison.A.Runs)+morePairsBy)
	case r.Status == gate.Fail && f.baseline != "":
		words := []string{"gate", "--baseline", f.baseline, "--accept", "REASON"}
		switch {
		case f.results != "":
			words = append(words, "--results", f.results)
		case len(args) == 0:
			words = append(words, filepath.Join(f.baseline, result.FileProfile))
		}
		words = append(words, args...)
		for _, set := range f.sets {
			words = append(words, "--set", set)
		}
		return newFollowUp("if the change is intended", words...)
	default:
		return inspect(r.Comparison)
	}
}

// checkFiles finds before any run what could not be written after it.
func (f *gateFlags) checkFiles(metrics []compare.Metric) error {
	if f.csv != "" {
		if err := gate.CheckHistory(f.csv, metrics, len(f.metrics) > 0); err != nil {
			return usageError(fmt.Errorf("--csv: %w", err))
		}
	}
	return canWrite(f.markdown, f.junit, f.runner, f.csv)
}

// ofUserService reports whether the baseline is one of a service of the user's own, for a history that must have its columns.
func (f *gateFlags) ofUserService() bool {
	if f.csv == "" || f.baseline == "" {
		return false
	}
	b, err := gate.Open(f.baseline)
	if err != nil {
		return false // what is wrong with it is said when it is used
	}
	p, err := readProfile(b.Profile(), nil)
	return err == nil && p.Service.Given()
}

func gatedMetrics(paths []string, outside bool) ([]compare.Metric, error) {
	if len(paths) == 0 {
		return gate.Gated(outside), nil
	}
	metrics, err := compare.Parse(paths)
	if err != nil {
		return nil, usageError(fmt.Errorf("--metric: %w", err))
	}
	for _, m := range metrics {
		if m.Direction() == compare.Neither {
			return nil, usageError(fmt.Errorf("%w: --metric %s: whether more of it is worse is not known", errFlag, m.Path))
		}
	}
	return metrics, nil
}

// printGate prints the report and writes it to where it was asked for.
func (a *app) printGate(ctx context.Context, r *gate.Report, next followUp, f *gateFlags) (err error) {
	if !f.pairs.json {
		err = r.Text(a.stdout)
	}
	answer := r.Answer(f.pairs.out)
	answer.Next, answer.NextWhy = next.command, next.why
	err = errors.Join(err, a.endAnswer(ctx, f.pairs.out, answer, next, f.pairs.json), writeFile(f.markdown, r.Markdown), writeFile(f.junit, r.JUnit), writeFile(f.runner, r.Benchmarks))
	if f.csv != "" {
		if csvErr := r.AppendHistory(f.csv, revision()); csvErr != nil {
			err = errors.Join(err, usageError(fmt.Errorf("--csv: %w", csvErr)))
		}
	}
	return err
}

// gateExit returns the exit code of a status. Only what was measured and is not clear can be waved through.
func gateExit(s gate.Status, undecided string) error {
	switch {
	case s == gate.Pass, s == gate.Undecided && undecided == undecidedPasses:
		return nil
	case s == gate.Fail:
		return exitWith(result.ExitMissed)
	case s == gate.Broken:
		return exitWith(result.ExitBroken)
	default:
		return exitWith(result.ExitInvalid)
	}
}

// share is a flag such as 5% or 0.05.
type share float64

func (s *share) String() string { return strconv.FormatFloat(100*float64(*s), 'f', -1, 64) + "%" }
func (s *share) Type() string   { return "share" }

var errShare = errors.New("want a share such as 5%")

func (s *share) Set(text string) error {
	number, percent := strings.CutSuffix(strings.TrimSpace(text), "%")
	x, err := strconv.ParseFloat(number, 64)
	if percent {
		x /= 100
	}
	if err != nil || !(x >= 0 && x <= 1) {
		return errShare
	}
	*s = share(x)
	return nil
}
