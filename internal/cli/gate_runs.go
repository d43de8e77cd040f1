package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/drill"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/buildinfo"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/interrupt"
	"spillway/internal/traffic"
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
	case f.more && !report.CanStop():
		return nil, exit.Invalid(report.Comparison.Busy().Explain(fmt.Errorf("%w after %s: more pairs may change the result", errUndecided, result.Plural(len(sides[0].Runs), "pair"))))
	default:
		return report, nil
	}
}

// loadRecorded reads the runs of the baseline and of the candidate, in that order.
func loadRecorded(args []string, f *gateFlags) (sides [2]compare.Side, err error) {
	if len(args)+len(f.sets) > 0 {
		return sides, exit.Usage(fmt.Errorf("%w: --results names finished runs, so it cannot be combined with a profile or --set", exit.ErrUsage))
	}
	if f.against != "" {
		sides[0], err = loadSide(f.against)
	} else {
		sides[0], err = runsOfBaseline(f.baseline)
	}
	if err != nil {
		return sides, err
	}
	sides[1], err = loadSide(f.results)
	return sides, err
}

// gatePairs runs baseline and candidate in pairs, and judges them.
func (a *app) gatePairs(cmd *cobra.Command, args []string, f *gateFlags, g gate.Gate) (report *gate.Report, err error) {
	profiles, err := a.gateProfiles(cmd, args, f)
	if err != nil {
		return nil, err
	}
	if err := checkLoadSize(&profiles[compare.A].Load, a.files, raiseBaselineLoad); err != nil {
		return nil, err
	}
	report, err = a.judgePairs(cmd.Context(), f, g, profiles)
	if report != nil {
		c := report.Comparison
		report.Caveat = sameProgram(profiles[compare.A], profiles[compare.B])
		c.Warnings = append(pointToBase(c.Settings, profiles[compare.B]), c.Warnings...)
	}
	return report, err
}

func (a *app) judgePairs(ctx context.Context, f *gateFlags, g gate.Gate, profiles map[string]*profile.Profile) (report *gate.Report, err error) {
	if g.Drills.Names, err = f.drillNames(profiles[compare.B]); err != nil {
		return nil, err
	}
	var notComparable error
	err = a.runPairs(ctx, &f.pairs, "gate", profiles, gateSideNames, func(rn *runner, s *compare.Series) (err error) {
		drills := &gateDrills{
			app: a, flags: f, runner: rn, profiles: profiles, seed: uint64(time.Now().UnixMicro()),
			suites: map[string]*drill.Suite{}, series: map[string]int{},
		}
		g.Drills.Run = drills.run
		if f.base != "" {
			blameFailedStarts(s)
		}
		if report, err = g.RunSeries(ctx, s); errors.Is(err, gate.ErrNotComparable) {
			notComparable = exit.Invalid(err)
			err = nil
		}
		return err
	})
	return report, cmp.Or(err, notComparable)
}

// gateProfiles returns the profiles of baseline and candidate, if a gate can compare them.
func (a *app) gateProfiles(cmd *cobra.Command, args []string, f *gateFlags) (map[string]*profile.Profile, error) {
	b, err := openBaseline(f.baseline)
	if err != nil {
		return nil, err
	}
	profiles := map[string]*profile.Profile{}
	if profiles[compare.A], err = a.loader().Load(b.Profile(), cmd.InOrStdin(), f.pairs.servers.overrides(f.baselineSets())); err != nil {
		return nil, err
	}
	candidate := b.Profile()
	if len(args) > 0 {
		candidate = args[0]
	}
	if profiles[compare.B], err = a.loader().Load(candidate, cmd.InOrStdin(), f.pairs.servers.overrides(f.sets)); err != nil {
		return nil, err
	}
	profiles[compare.A] = profiles[compare.A].WithSecretsOf(profiles[compare.B])
	a.matchEarlierBuiltIn(profiles)
	if d := a.loadDifference(profiles); d != nil {
		return nil, exit.Invalid(fmt.Errorf("%w, %s; accept a new one with --accept REASON", errOtherSettings, d))
	}
	return profiles, checkDoneSignal(f, profiles)
}

// checkDoneSignal returns an error if the runs would have none of the default metrics.
func checkDoneSignal(f *gateFlags, profiles map[string]*profile.Profile) error {
	blind := func(p *profile.Profile) bool {
		return p.Unchecked() && !p.ReadsCommits() && !p.Service.HasSources()
	}
	if len(f.metrics) == 0 && (blind(profiles[compare.A]) || blind(profiles[compare.B])) {
		return exit.Invalid(fmt.Errorf("%w, or choose the metrics to judge with --metric", gate.ErrNoDoneSignal))
	}
	return nil
}

// baselineSets returns the --set flags that apply to the baseline too: those of expect.busy_machine,
// which describes the machine that both sides share. Earlier releases gave it only to the
// candidate, and a directory that they began continues that way.
func (f *gateFlags) baselineSets() []string {
	if f.pairs.out != "" {
		if stored, err := loader.Read(filepath.Join(f.pairs.out, compare.A, result.FileProfile), nil); err == nil &&
			stored.Expect.BusyMachine == baselineProfile(f.baseline).Expect.BusyMachine {
			return nil
		}
	}
	return slices.DeleteFunc(slices.Clone(f.sets), func(set string) bool { return !loader.SetsKey(set, "expect.busy_machine") })
}

var errOtherSettings = errors.New("the baseline has different load settings")

// loadDifference returns a difference in load that would make the profiles incomparable, or nil.
func (a *app) loadDifference(profiles map[string]*profile.Profile) *compare.Difference {
	return gate.WorkloadDifference(a.differences(profiles[compare.A], profiles[compare.B]))
}

func (a *app) differences(baseline, candidate *profile.Profile) []compare.Difference {
	sides := make([][]*result.Result, 2)
	for i, p := range []*profile.Profile{baseline, candidate} {
		text, err := json.Marshal(p)
		if err != nil {
			return nil // the comparison of the results reports any difference
		}
		sides[i] = []*result.Result{{Profile: text, Run: result.Run{Replays: a.files.UsedBy(p)}}}
	}
	return compare.SettingDifferences(sides[0], sides[1])
}

// openBaseline opens a baseline. A missing one is a usage error; an expired or incompatible one is
// an invalid measurement.
func openBaseline(dir string) (*gate.Baseline, error) {
	b, err := gate.Open(dir)
	if err == nil {
		err = b.Check(time.Now())
	}
	switch {
	case err == nil:
		return b, nil
	case errors.Is(err, gate.ErrSchema), errors.Is(err, gate.ErrExpired):
		return nil, exit.Invalid(err)
	default:
		return nil, exit.Usage(err)
	}
}

func runsOfBaseline(dir string) (compare.Side, error) {
	b, err := openBaseline(dir)
	if err != nil {
		return compare.Side{}, err
	}
	side, err := b.Runs()
	if err != nil {
		return side, exit.Invalid(err)
	}
	return side, nil
}

// acceptBaseline writes a new baseline from the named profile, or from the runs of --results.
func (a *app) acceptBaseline(cmd *cobra.Command, args []string, f *gateFlags) error {
	now := time.Now().UTC()
	acceptance := gate.Acceptance{At: now, Until: now.AddDate(0, 0, f.validDays), Reason: f.acceptReason, Version: buildinfo.Version(), Revision: buildinfo.Revision()}
	var side compare.Side
	var err error
	if f.results != "" {
		if side, err = interrupt.Call(a.interrupted, func() (compare.Side, error) { return loadSide(f.results) }); err != nil {
			return err
		}
		args = []string{filepath.Join(side.Runs[0].Dir, result.FileProfile)}
	}
	if len(args) == 0 {
		return exit.Usage(fmt.Errorf("%w: --accept requires a profile, or runs with --results", exit.ErrUsage))
	}
	p, err := a.loader().Load(args[0], cmd.InOrStdin(), f.pairs.servers.overrides(f.sets))
	if err != nil {
		return err
	}
	acceptance.Name = p.Name
	previous := baselineProfile(f.baseline)
	notes := keepCommands(p, previous, f.sets)
	unlisted := unlistedCopies(previous)
	switch err := gate.Accept(f.baseline, profile.Marshal(p), side.Runs, acceptance); {
	case errors.Is(err, gate.ErrSchema):
		return exit.Invalid(fmt.Errorf("%w; to start a new baseline without its history, remove that directory", err))
	case errors.Is(err, gate.ErrInvalidBaseline), errors.Is(err, gate.ErrNotBaselineDir):
		return exit.Usage(err)
	case err != nil:
		return exit.Environment(err)
	}
	if err := a.copyFiles(f.baseline, p, unlisted); err != nil {
		return exit.Environment(err)
	}
	fmt.Fprintf(a.stdout, "wrote baseline %s: profile %q with %d recorded runs, valid until %s\n", f.baseline, p.Name, len(side.Runs), acceptance.Until.Format(time.DateOnly))
	for _, line := range notes {
		fmt.Fprintln(a.stdout, result.Plain(line))
	}
	if len(side.Runs) == 0 {
		fmt.Fprintln(a.stdout, "No recorded runs are needed: each gate runs this profile in pairs with the candidate.")
	}
	return nil
}

// baselineProfile returns the profile of the baseline in dir, or an empty one if none is readable.
func baselineProfile(dir string) *profile.Profile {
	if b, err := gate.Open(dir); err == nil { // the error is reported when the baseline is used
		if p, err := loader.Read(b.Profile(), nil); err == nil {
			return p
		}
	}
	return &profile.Profile{}
}

// unlistedCopies returns the files of a baseline's profile whose names show that spillway copied
// them there. A baseline lists such copies so that obsolete ones can be removed, but those of
// earlier releases have no list.
func unlistedCopies(p *profile.Profile) []string {
	return slices.DeleteFunc(traffic.FileNames(p), func(name string) bool { return !gate.IsCopyName(name) })
}

// copyFiles copies the files that a profile refers to into the baseline in dir, which needs them to
// run, and removes obsolete copies. copies names the earlier copies that the baseline does not
// list.
func (a *app) copyFiles(dir string, p *profile.Profile, copies []string) error {
	existing := slices.DeleteFunc(traffic.FileNames(p), func(name string) bool { return !fspath.Exists(filepath.Join(dir, name)) }) // these may be the user's own, so they are not listed as copies
	kept, err := a.files.Keep(dir, p)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, result.FileProfile), profile.Marshal(kept), 0o644); err != nil {
		return err
	}
	b, err := gate.Open(dir)
	if err != nil {
		return err
	}
	for _, name := range traffic.FileNames(kept) {
		if !slices.Contains(existing, name) {
			copies = append(copies, name)
		}
	}
	return b.UpdateCopies(copies, traffic.FileNames(kept))
}
