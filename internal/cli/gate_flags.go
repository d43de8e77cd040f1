package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/history"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
)

type gateFlags struct {
	pairs      pairFlags
	base       string
	baseline   string
	against    string
	results    string
	sets       []string
	metrics    []string
	drills     []string
	parallel   int
	policy     gate.Policy
	undecided  string
	stopEarly  bool
	moreToCome bool
	verbose    bool

	acceptReason string
	accepting    bool // --accept was given, even if empty
	validDays    int

	markdown, junit, bench, csv string
}

// Values of --undecided.
const (
	undecidedFails  = "fail"
	undecidedPasses = "pass"
)

// defaultGatePairs is the default of --pairs. Most gates stop early, after four to ten pairs; the higher
// limit helps those that are still undecided.
const defaultGatePairs = 15

// defaultValidDays is the default of --valid-days. It is long enough to make renewals rare, and short
// enough that people still remember why the baseline was accepted.
const defaultValidDays = 90

func addGateFlags(a *app, cmd *cobra.Command, f *gateFlags) {
	flags := cmd.Flags()
	flags.StringVar(&f.base, "base", "", "compare the working tree with its merge base with this Git `revision`")
	flags.StringSliceVar(&f.drills, "drills", nil,
		"with --base, run the drills with these comma-separated `names`, or all, or none (default: the few that find most defects)")
	flags.IntVar(&f.parallel, "parallel", 1, "with --base, "+parallelUsage)
	flags.StringVar(&f.baseline, "baseline", "", "`directory` of the baseline")
	flags.StringVar(&f.results, "results", "", "judge the existing runs in this `directory` instead of running any")
	flags.StringVar(&f.against, "against", "",
		"use the runs in this `directory` as the baseline; they must have alternated with those of --results, pair by pair")
	addSetFlag(cmd, &f.sets)
	addBusyMachineFlag(cmd, &f.sets)
	addRateFlag(cmd, &f.sets, "total offered `rate`")
	f.pairs.addMaxRateFlag(cmd, "capacity is not checked without it")
	flags.StringArrayVar(&f.metrics, "metric", nil,
		"judge this `measure`, a short name such as p99 or a path in result.json; repeatable (default: throughput, service time, cost per message and the four tail metrics)")
	flags.Var((*ratioFlag)(&f.policy.MinEffect), "min-effect", "tolerated regression of a time or a rate")
	flags.Var((*ratioFlag)(&f.policy.MinCountedEffect), "min-counted-effect",
		"tolerated regression of a per-message count: WAL bytes, commits, deliveries and, with --own-cost, CPU time and allocations")
	flags.Var((*ratioFlag)(&f.policy.MinTailEffect), "min-tail-effect", "tolerated regression of the tail metrics, on top of their fixed margins")
	flags.BoolVar(&f.policy.OwnCost, "own-cost", false, "also judge spillway's own CPU time and allocations, to compare two builds of it")
	durationVar(flags, &f.policy.MinWaitEffect, "min-wait-effect", f.policy.MinWaitEffect,
		"tolerated absolute increase of the median latency, whatever the percentage")
	flags.Var((*ratioFlag)(&f.policy.MaxNoise), "max-noise", "run-to-run noise above which a metric is undecided")
	flags.StringVar(&f.undecided, "undecided", undecidedFails, "`outcome` of an undecided gate: fail (exit code 5), or pass unless it measured a clear loss")
	flags.BoolVar(&f.stopEarly, "stop-early", true, "stop when more pairs are unlikely to change the result")
	flags.BoolVar(&f.moreToCome, "more-to-come", false,
		"exit with code 5 while more pairs could change the result; for scripts that produce the runs of --against and --results")
	flags.StringVar(&f.acceptReason, "accept", "", "write a new baseline, recording this `reason`")
	flags.IntVar(&f.validDays, "valid-days", defaultValidDays, "number of days until a new baseline expires")
	flags.StringVar(&f.markdown, "markdown", "", "write the report as Markdown to this `file`")
	flags.StringVar(&f.junit, "junit", "", "write the report as JUnit XML to this `file`")
	flags.StringVar(&f.bench, "bench", "", "write all runs in Go benchmark format to this `file`, for \"benchstat -col side\"")
	flags.StringVar(&f.csv, "csv", "", "append a row to this CSV history `file`, which \"spillway report\" charts")
	addVerboseFlag(cmd, &f.verbose)
	f.pairs.addFlags(flags, a.getenv, defaultGatePairs, "maximum number of pairs to run")
}

func (f *gateFlags) check() error {
	switch {
	case f.accepting && f.baseline == "":
		return exit.InvalidUsagef("--accept requires --baseline DIR; with --base, end a commit message with \"%s: REASON\"", gate.AcceptTrailer)
	case f.accepting && strings.TrimSpace(f.acceptReason) == "":
		return exit.InvalidUsagef("--accept: %w; state why the baseline changes", gate.ErrNoReason)
	case f.undecided != undecidedFails && f.undecided != undecidedPasses:
		return exit.InvalidUsagef("--undecided %q: want %s or %s", f.undecided, undecidedFails, undecidedPasses)
	case f.policy.MinWaitEffect < 0:
		return exit.InvalidUsagef("--min-wait-effect %v: want 0 or more", f.policy.MinWaitEffect)
	case f.base == "" && f.pairs.servers.onCommandLine("parallel"):
		return exit.InvalidUsagef("--parallel requires --base, since it applies only to drills")
	case f.validDays < 1:
		return exit.InvalidUsagef("--valid-days %d: want 1 or more", f.validDays)
	default:
		return errors.Join(f.checkDirs(), f.pairs.check())
	}
}

// checkDirs checks that the flags select exactly one baseline.
func (f *gateFlags) checkDirs() error {
	switch {
	case f.base != "" && f.baseline+f.against+f.results != "":
		return exit.InvalidUsagef("--base cannot be combined with --baseline, --against or --results")
	case f.against != "" && (f.baseline != "" || f.results == ""):
		return exit.InvalidUsagef("--against requires --results and cannot be combined with --baseline")
	case f.base == "" && f.pairs.servers.onCommandLine("drills"):
		return exit.InvalidUsagef("--drills requires --base; otherwise run spillway drill")
	case f.moreToCome && f.against == "":
		return exit.InvalidUsagef("--more-to-come requires --against and --results")
	case f.base+f.baseline+f.against == "":
		return exit.InvalidUsagef("--base REF or --baseline DIR is required; create a baseline with --accept REASON")
	default:
		return nil
	}
}

// checkFiles verifies before the first run that the output files can be written.
func (f *gateFlags) checkFiles() error {
	if f.csv != "" {
		if err := history.Check(f.csv); err != nil {
			return exit.Usage(fmt.Errorf("--csv: %w", err))
		}
	}
	return checkWritable(f.markdown, f.junit, f.bench, f.csv)
}

// chosenMetrics returns those of --metric, which may be none.
func chosenMetrics(paths []string) ([]compare.Metric, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	metrics, err := compare.Parse(paths)
	if err != nil {
		return nil, exit.Usage(fmt.Errorf("--metric: %w", err))
	}
	for _, m := range metrics {
		if m.Direction() == compare.Neither {
			return nil, exit.InvalidUsagef("--metric %s: cannot tell whether higher or lower is better", m.Path)
		}
	}
	return metrics, nil
}

// checkMetricNames returns an error if a value of --metric names a class or a queue that a side lacks.
func (f *gateFlags) checkMetricNames(profiles map[string]*profile.Profile) error {
	for _, name := range f.metrics {
		path := profile.ExpandPath(name)
		if err := cmp.Or(result.CheckNamesIn(path, profiles[compare.B]), result.CheckNamesIn(path, profiles[compare.A])); err != nil {
			return exit.Usage(fmt.Errorf("--metric %s: %w", name, err))
		}
	}
	return nil
}
