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

	"github.com/spf13/cobra"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/drill"
	"spillway/internal/experiment"
	"spillway/internal/experiment/gaterun"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/buildinfo"
	"spillway/internal/sys/interrupt"
)

// gateRecorded judges existing runs.
func gateRecorded(args []string, f *gateFlags, g gate.Gate) (*gate.Report, error) {
	sides, err := loadRecorded(args, f)
	if err != nil {
		return nil, err
	}
	report, err := g.Judge(sides[0], sides[1], f.against != "")
	switch {
	case err != nil:
		return nil, exit.Invalid(err)
	case f.moreToCome && !report.CanStop():
		err := fmt.Errorf("%w after %s: more pairs may change the result", errUndecided, result.Plural(len(sides[0].Runs), "pair"))
		return nil, exit.Invalid(report.Comparison.Busy().Explain(err))
	default:
		report.NoteScenarios(profile.Recorded(sides[0].Runs[0].Profile).Plan.ScenarioNames())
		return report, nil
	}
}

// loadRecorded reads the runs of the baseline and of the candidate, in that order.
func loadRecorded(args []string, f *gateFlags) (sides [2]compare.Side, err error) {
	changesRuns := func(set string) bool { return set != compare.SetBusyMachine } // a CI job may have its variable for every step
	if len(args) > 0 || slices.ContainsFunc(f.sets, changesRuns) {
		return sides, exit.InvalidUsagef("--results names finished runs, so it cannot be combined with a profile or --set")
	}
	if f.against != "" {
		sides[0], err = loadSide(f.against)
	} else {
		sides[0], err = gaterun.RecordedRuns(f.baseline)
	}
	if err != nil {
		return sides, err
	}
	sides[1], err = loadSide(f.results)
	return sides, err
}

// gateBaseline runs the gate of --baseline.
func gateBaseline(a *app, cmd *cobra.Command, args []string, f *gateFlags, g gate.Gate) (*gate.Report, error) {
	sides, err := openBaselineGate(a, cmd, args, f)
	if err != nil {
		return nil, err
	}
	if err := sides.CheckLoadSize(); err != nil {
		return nil, err
	}
	report, err := judgePairs(cmd.Context(), a, f, g, sides.Sides)
	if report != nil {
		sides.Annotate(report)
	}
	return report, err
}

// openBaselineGate reads the profiles of both sides. Without an argument, the candidate is the baseline's
// profile with --set.
func openBaselineGate(a *app, cmd *cobra.Command, args []string, f *gateFlags) (*gaterun.BaselineGate, error) {
	baseline, err := gaterun.OpenBaseline(f.baseline)
	if err != nil {
		return nil, err
	}
	candidate := baseline.Profile()
	if len(args) > 0 {
		candidate = args[0]
	}
	sides := &gaterun.BaselineGate{Input: gateInput(a, cmd, candidate, f), Baseline: baseline, Log: a.stderr}
	if err := sides.ReadProfiles(); err != nil {
		return nil, err
	}
	return sides, checkSides(f, sides.Profiles)
}

func gateInput(a *app, cmd *cobra.Command, candidate string, f *gateFlags) gaterun.Input {
	return gaterun.Input{Loader: a.profileLoader(), Profile: candidate, Stdin: cmd.InOrStdin(), Overrides: f.pairs.servers.overridesWith(f.sets)}
}

// gateBase runs the gate of --base.
func gateBase(a *app, cmd *cobra.Command, arg string, f *gateFlags, g gate.Gate) (*gate.Report, error) {
	ctx := cmd.Context()
	f.pairs.out = outputDir(f.pairs.out, "gate")
	if err := a.checkAnswerFiles(f.pairs.out); err != nil { // before the builds
		return nil, err
	}
	change, err := gaterun.OpenChange(ctx, gaterun.ChangeOptions{
		Input: gateInput(a, cmd, arg, f), Ref: f.base, Getenv: a.getenv, Warnf: a.warn,
		Outputs: []string{"results", f.pairs.out, f.markdown, f.junit, f.bench, f.csv},
	})
	if err != nil {
		return nil, err
	}
	defer change.Close()
	if err := checkChange(ctx, a, change, f); err != nil {
		return nil, err
	}
	if err := buildChange(ctx, a, change, f); err != nil {
		return nil, err
	}
	f.pairs.base = change.Base()
	g.Counts = true
	g.Allowances = change.Allowances
	g.AcceptFor = change.AcceptFor
	report, err := judgePairs(ctx, a, f, g, change.Sides)
	change.Annotate(ctx, report)
	return report, change.ExplainRoute(err)
}

// checkChange refuses what would otherwise fail only after the builds, or the pairs.
func checkChange(ctx context.Context, a *app, change *gaterun.Change, f *gateFlags) error {
	if err := checkSides(f, change.Profiles); err != nil {
		return err
	}
	if err := change.CheckLoadSize(); err != nil {
		return err
	}
	return checkParallel(ctx, a, f.parallel, f.pairs.servers, &f.pairs.export, change.Profiles[compare.B]) // the baseline runs one drill at a time
}

// buildChange builds both sides. It takes the machine's lock first, so that it disturbs no other comparison.
func buildChange(ctx context.Context, a *app, change *gaterun.Change, f *gateFlags) error {
	panel := a.newPanel(f.pairs.hidesProgress())
	defer panel.Close()
	if err := a.machineLock.Acquire(ctx, panel, "gate"); err != nil {
		return err
	}
	return change.Build(ctx, &a.builder, panel)
}

// judgePairs runs the pairs and the drills of both sides, and judges them.
func judgePairs(ctx context.Context, a *app, f *gateFlags, g gate.Gate, sides gaterun.Sides) (report *gate.Report, err error) {
	if g.Drills.Names, err = f.drillNames(sides.Profiles[compare.B]); err != nil {
		return nil, err
	}
	g.Drills.AddsPoison = len(f.drills) == 0
	a.reuse.Outputs = []string{f.markdown, f.junit, f.bench, f.csv}
	var notComparable error // kept from runPairs, which would report it as an interrupt after Ctrl-C
	err = a.runPairs(ctx, &f.pairs, "gate", sides.Profiles, gaterun.SideNames, func(rn *experiment.Runner, s *compare.Series) (err error) {
		drills := gaterun.DrillOptions{Sides: sides, Dir: f.pairs.out, MaxLanes: f.parallel, Servers: a.serverAccess(f.pairs.servers), Ask: askOfProfile, Warnf: a.warn}
		if report, err = gaterun.RunSeries(ctx, g, rn, s, drills); errors.Is(err, gate.ErrNotComparable) {
			notComparable = exit.Invalid(err)
			err = nil
		}
		return err
	})
	if report != nil {
		a.reuse.Count(slices.Concat(report.Comparison.AllA, report.Comparison.AllB)...)
		a.reuse.IsUndecided = needsMorePairs(report)
	}
	return report, cmp.Or(err, notComparable)
}

// checkSides returns an error if the runs would lack a chosen metric or all default ones, or would exceed --max-rate.
func checkSides(f *gateFlags, profiles map[string]*profile.Profile) error {
	if err := f.checkMetricNames(profiles); err != nil {
		return err
	}
	blind := func(p *profile.Profile) bool {
		return p.Unchecked() && !p.ReadsCommits() && !p.Service.HasSources()
	}
	if len(f.metrics) == 0 && (blind(profiles[compare.A]) || blind(profiles[compare.B])) {
		return exit.Invalid(fmt.Errorf("%w, or choose the metrics to judge with --metric", gate.ErrNoDoneSignal))
	}
	return experiment.Ceiling{MaxRate: f.pairs.maxRate}.Check(profiles[compare.A], profiles[compare.B])
}

// acceptBaseline writes a new baseline from the named profile, or from the runs of --results.
func acceptBaseline(a *app, cmd *cobra.Command, args []string, f *gateFlags) error {
	now := time.Now().UTC()
	acceptance := gate.Acceptance{
		At: now, Until: now.AddDate(0, 0, f.validDays), Reason: f.acceptReason, Version: buildinfo.Version(), Revision: buildinfo.Revision(),
	}
	var side compare.Side
	var err error
	if f.results != "" {
		if side, err = interrupt.Call(a.interrupted, func() (compare.Side, error) { return loadSide(f.results) }); err != nil {
			return err
		}
		args = []string{filepath.Join(side.Runs[0].Dir, result.FileProfile)}
	}
	if len(args) == 0 {
		return exit.InvalidUsagef("--accept requires a profile, or runs with --results")
	}
	p, err := a.profileLoader().Load(args[0], cmd.InOrStdin(), f.pairs.servers.overridesWith(f.sets))
	if err != nil {
		return err
	}
	notes, err := gaterun.Accept(a.ownedDir(f.baseline), gaterun.NewBaseline{Profile: p, Files: a.files, Sets: f.sets, Runs: side.Runs, Acceptance: acceptance})
	if err != nil {
		return err
	}
	fmt.Fprintf(a.stdout, "wrote baseline %s: profile %q with %d recorded runs, valid until %s\n",
		f.baseline, p.Name, len(side.Runs), acceptance.Until.Format(time.DateOnly))
	for _, line := range notes {
		fmt.Fprintln(a.stdout, result.Plain(line))
	}
	if len(side.Runs) == 0 {
		fmt.Fprintln(a.stdout, "No recorded runs are needed: each gate runs this profile in pairs with the candidate.")
	}
	return nil
}

// Values of --drills besides the names of drills.
const (
	drillsNone = "none"
	drillsAll  = "all"
)

// drillNames returns the drills that a gate with --base runs on the candidate p.
func (f *gateFlags) drillNames(p *profile.Profile) ([]string, error) {
	known := allDrillNames(p)
	switch {
	case f.base == "", slices.Equal(f.drills, []string{drillsNone}):
		return nil, nil
	case !p.Service.Configured() && f.pairs.servers.onCommandLine("drills"):
		return nil, exit.InvalidUsagef("--drills needs a profile with a service")
	case !p.Service.Configured():
		return nil, nil
	case len(f.drills) == 0:
		return drill.Essential(p), nil
	case slices.Equal(f.drills, []string{drillsAll}):
		return known, nil
	}
	for _, name := range f.drills {
		if !slices.Contains(known, name) {
			return nil, exit.InvalidUsagef("--drills %q: want %s, %s, or some of %s", name, drillsNone, drillsAll, strings.Join(known, ", "))
		}
	}
	return f.drills, nil
}

func allDrillNames(p *profile.Profile) (names []string) {
	for _, d := range drill.DrillsOf(p) {
		names = append(names, d.Name)
	}
	return names
}
