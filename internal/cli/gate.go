package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/history"
	"spillway/internal/analysis/series"
	"spillway/internal/experiment/gaterun"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/gatedoc"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
	"spillway/internal/sut/process"
	"spillway/internal/sys/interrupt"
)

const gateHelp = `Decide whether a change may be merged. A baseline and the candidate run in pairs on the same
servers, so the result does not depend on which machine runs the job.

It also judges the scenarios in the base's section plan, and those that the change adds. The
built-in workers are simulated from one short run, before the pairs. Where no scenario covers it, a
loss of a tenth of their capacity, or of the longest outage that parks no message, fails too.

With --base, the candidate is the working tree, and the baseline is the commit at which HEAD left
REF. Each side is built by service.build, and runs with its own schema and settings. Both get the
load, messages, faults and thresholds of the base, and every --set. A failure prints the commit
trailers that accept it, such as "Spillway-Allow: work.rows_per_message by 1.5; REASON". The trailer
"Spillway-Accept: REASON" accepts every slowdown.

Both runs of a pair get the same messages. The gate fails if more of them are parked or vanish, or
if some no longer write a table, have an effect or publish an event. With --base, it also fails if a
value in a row or an event changes, or if a backlog drains more than a tenth slower.

A service is then drilled with duplicates, a crash and failed commits. A consumer whose queue has a
dead-letter route also gets invalid messages, and a producer meets an unreachable broker. A drill
that the candidate does not pass is repeated on both sides. It fails the gate if only the candidate
fails it, or if the candidate parks, loses or doubles clearly more messages. If the baseline fails
it alike, it is shown as known.

With --baseline, the baseline is a stored profile. The candidate is PROFILE, or the baseline's
profile with --set. With neither, the baseline runs against itself, which shows whether the machine
is quiet enough for a gate.

The gate fails if the candidate breaks a guarantee, or if a metric is worse by more than
--min-effect, by more than twice its noise, and in nearly all pairs. The median latency (from
due to done) never fails for an increase below --min-wait-effect. Too few or too noisy pairs leave
the gate undecided, which fails unless you give --undecided pass. Even that accepts no metric or
capacity that was beyond its limit in each of three or more pairs, or whose median is beyond twice
its limit. The gate stops when more pairs are unlikely to change the result.

There are also four tail metrics. Each fails the gate if it is worse by more than
--min-tail-effect plus a fixed margin:

  tail latency         50 ms
  oldest-message age   250 ms
  retry storm size     10 returns/s (messages coming back from the retry tiers)
  recovery time        1 s

With --base, a service is also judged by its statements, rows, blocks, commits, publishes, CPU time
and memory, as soon as they repeat, and by the first percentile of its latency. A busy machine then
invalidates no run, and a pass names what noise left open. See docs/reference/gate.md.

spillway's own CPU time and allocations are shown with --verbose, and judged only with --own-cost.

A busy machine invalidates other runs. --busy-machine accepts their timings. With
--baseline, it is the only --set that applies to both sides.

This build of spillway runs both sides. To compare two builds of it, or of a running service,
produce the runs yourself in the order A B, B A, A B, and pass the two directories as --against and
--results. With --results alone, the runs are compared with those recorded in the baseline.

--accept REASON writes PROFILE as the new baseline, with the runs of --results if given, and runs
nothing. It keeps the previous baseline's service.command and effect.command, which name the build
to compare with, unless --set changes them. A baseline expires after --valid-days.

Exit codes:
  0    pass
  2    invalid flags or profile
  3    a metric regressed, or the candidate has another new defect
  4    a guarantee was broken
  5    undecided, or no usable runs or baseline
  6    environment error
  130  interrupted`

func newGate(a *app) *cobra.Command {
	f := gateFlags{policy: gate.Default()}
	cmd := &cobra.Command{
		Use:   "gate PROFILE --base REF | --baseline DIR [PROFILE] | --against DIR --results DIR",
		Short: "Fail on a performance or correctness regression",
		Long:  gateHelp,
		Example: `  spillway gate load/spillway.yaml --base origin/main
  spillway gate --baseline results/baselines/ci --accept "initial baseline" gate
  spillway gate --baseline results/baselines/ci --pairs 10 --min-effect 5% --junit gate.xml
  spillway gate --baseline results/baselines/ci --set workers.prefetch=16
  spillway gate --baseline results/baselines/ci candidate.yaml --markdown summary.md
  spillway gate --against results/builds/before --results results/builds/after --more-to-come`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeProfiles,
		RunE:              func(cmd *cobra.Command, args []string) error { return runGate(a, cmd, args, &f) },
	}
	addGateFlags(a, cmd, &f)
	return cmd
}

func runGate(a *app, cmd *cobra.Command, args []string, f *gateFlags) error {
	f.accepting = cmd.Flags().Changed("accept")
	if err := f.check(); err != nil {
		return err
	}
	if f.base != "" && len(args) == 0 {
		return exit.InvalidUsagef("--base requires a profile, such as load/spillway.yaml")
	}
	metrics, err := chosenMetrics(f.metrics)
	if err != nil {
		return err
	}
	if f.accepting {
		return acceptBaseline(a, cmd, args, f)
	}
	if err := f.checkFiles(); err != nil {
		return err
	}
	g := gate.Gate{Policy: f.policy, Metrics: metrics, StopEarly: f.stopEarly}
	g.LoggedError = func(r *result.Result) string { return process.LoggedError(r.Dir).Text }
	report, err := judgeSides(a, cmd, args, f, g)
	if err != nil {
		return err
	}
	if runs := report.Comparison.B.Runs; len(runs) > 0 {
		report.NoteOutOfScope(allDrillNames(profile.Recorded(runs[0].Profile)))
	}
	report.UndecidedPasses = f.undecided == undecidedPasses
	return exit.WithWriteError(gateExit(report), printGate(cmd.Context(), a, report, f.suggestNext(cmd, args, report), f))
}

// judgeSides compares the sides that the flags select.
func judgeSides(a *app, cmd *cobra.Command, args []string, f *gateFlags, g gate.Gate) (*gate.Report, error) {
	if f.results == "" && f.pairs.pairs < compare.MinMeanPairs {
		a.warn("--pairs %d allows no pass, which needs %d pairs or more; this gate can only fail or be invalid", f.pairs.pairs, compare.MinMeanPairs)
	}
	switch {
	case f.base != "":
		return gateBase(a, cmd, args[0], f, g)
	case f.results == "":
		return gateBaseline(a, cmd, args, f, g)
	default:
		return interrupt.Call(a.interrupted, func() (*gate.Report, error) { return gateRecorded(args, f, g) })
	}
}

// suggestNext returns the follow-up command to suggest.
func (f *gateFlags) suggestNext(cmd *cobra.Command, args []string, r *gate.Report) series.Next {
	const extraPairs = 10
	switch explain := r.ExplainCommand(); {
	case explain != "":
		return series.Next{Why: "to see an affected message", Command: explain}
	case r.FailsScenario() && f.baseline == "":
		return series.Next{Why: "to find the smallest change that meets the scenarios", Command: checkCommand(cmd.Context(), args[0], f.sets)}
	case r.FailsPrediction() && f.baseline != "":
		return f.suggestAccept(secret.From(cmd.Context()), args)
	case r.StaysUndecided(), r.HasDefect() && r.Status == gate.Fail:
		return series.Next{}
	case f.results == "" && r.TooBusy():
		return suggestBusyMachine(cmd, args)
	case f.results == "" && needsMorePairs(r):
		return suggestMorePairs(cmd, args, f.pairs.out, len(r.Comparison.AllA)+extraPairs)
	case r.Status == gate.Fail && f.mayAcceptAsBaseline(r):
		return f.suggestAccept(secret.From(cmd.Context()), args)
	default:
		return suggestInspection(r.Comparison)
	}
}

// checkCommand formats plan --check of a profile.
func checkCommand(ctx context.Context, file string, sets []string) string {
	return commandLine{profile: file}.withSets(maskFlags(secret.From(ctx), "set", sets)...).formatAs("plan") + " --check"
}

func needsMorePairs(r *gate.Report) bool {
	return r.Status == gate.Undecided || (r.LacksPairs() && len(r.Comparison.A.Runs) > 0)
}

func (f *gateFlags) mayAcceptAsBaseline(r *gate.Report) bool {
	return f.baseline != "" && (f.results != "" || !gaterun.OnlyCommandsDiffer(r.Comparison.Settings))
}

// suggestAccept returns the command that makes the candidate the baseline.
func (f *gateFlags) suggestAccept(secrets *secret.Set, args []string) series.Next {
	words := []string{"gate", "--baseline", f.baseline, "--accept", "REASON"}
	switch {
	case f.results != "":
		words = append(words, "--results", f.results)
	case len(args) == 0:
		words = append(words, filepath.Join(f.baseline, result.FileProfile))
	}
	words = append(words, args...)
	for _, set := range maskFlags(secrets, "set", f.sets) {
		// With the candidate's command, both sides would start the same build.
		if !gaterun.SetsCommand(set) {
			words = append(words, "--set", set)
		}
	}
	return newFollowUp("if the change is intended", words...)
}

// printGate prints the report and writes the requested files.
func printGate(ctx context.Context, a *app, r *gate.Report, next series.Next, f *gateFlags) error {
	answer := gatedoc.GateAnswer(r, f.pairs.out)
	answer.Next = next.Command
	answer.NextWhy = next.Why
	answer.Reused = a.reuse.Reused()

	examples := document.Note{Importance: document.Important, Label: "Example", Texts: r.ChangedRows()}
	err := errors.Join(
		giveAnswer(ctx, a.stdout, answer, answerOutput{dir: f.pairs.out, json: f.pairs.json, verbose: f.verbose, private: examples}),
		writeFile(f.markdown, markdownOf(ctx, answer, f.pairs.out)),
		writeFile(f.junit, bindRenderer(report.GateJUnit, r)),
		writeFile(f.bench, bindRenderer(report.GateBenchmarks, r)),
	)
	if f.csv != "" {
		err = errors.Join(err, appendHistory(a, r, f.csv))
	}
	return err
}

// appendHistory adds the gate's row. A gate without one keeps its verdict.
func appendHistory(a *app, r *gate.Report, path string) error {
	entry, err := r.HistoryEntry()
	if err != nil {
		fmt.Fprintln(a.stderr, result.Plain("--csv: "+path+" was not updated: "+err.Error()))
		return nil //nolint:nilerr // It is only a notice.
	}
	if err := history.Append(path, entry); err != nil {
		return exit.Usage(fmt.Errorf("--csv: %w", err))
	}
	return nil
}

// gateExit returns the exit code for a report.
func gateExit(r *gate.Report) error {
	switch s := r.Status; {
	case r.AllowsMerge():
		return nil
	case s == gate.Fail:
		return exit.Silent(result.ExitMissed)
	case s == gate.Broken:
		return exit.Silent(result.ExitBroken)
	default:
		return exit.Silent(result.ExitInvalid)
	}
}
