package gaterun

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sut/process"
	"spillway/internal/traffic"
	"spillway/internal/upgrade"
)

// OpenBaseline opens a baseline. A missing one is a usage error; an expired or incompatible one is
// an invalid measurement.
func OpenBaseline(dir string) (*gate.Baseline, error) {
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

// RecordedRuns returns the runs that the baseline in dir has recorded.
func RecordedRuns(dir string) (compare.Side, error) {
	b, err := OpenBaseline(dir)
	if err != nil {
		return compare.Side{}, err
	}
	side, err := b.Runs()
	if err != nil {
		return side, exit.Invalid(err)
	}
	return side, nil
}

// BaselineProfile returns the profile of the baseline in dir, or an empty one if none is readable.
func BaselineProfile(dir string) *profile.Profile {
	if b, err := gate.Open(dir); err == nil { // the error is reported when the baseline is used
		if p, err := loader.Read(b.Profile(), nil); err == nil {
			return p
		}
	}
	return &profile.Profile{}
}

// BaselineGate is a gate whose side A is the profile of a stored baseline.
type BaselineGate struct {
	Input
	Sides // set by ReadProfiles

	Baseline *gate.Baseline
	Log      io.Writer // receives remarks

	unknownKeys []string // whose values in the baseline are masked, and could not be recovered
}

// ReadProfiles reads the profiles of baseline and candidate, and checks that a gate can compare them.
func (g *BaselineGate) ReadProfiles() error {
	baselineOverrides := g.Overrides
	baselineOverrides.Sets = g.baselineSets()
	baseline, err := g.Loader.Load(g.Baseline.Profile(), g.Stdin, baselineOverrides)
	if err != nil {
		return err
	}
	candidate, setsDrain, err := g.loadCandidate(g.Profile == g.Baseline.Profile())
	if err != nil {
		return err
	}
	baseline, g.unknownKeys = baseline.CompletedBy(candidate)
	if upgraded := upgrade.CandidateFor(baseline, candidate); upgraded != candidate && g.loadDifference(baseline, upgraded) == nil {
		candidate = upgraded
		fmt.Fprintf(g.Log, "both sides run with the baseline's load.duration, %v\n", candidate.Load.Duration)
	}
	// The baseline may be from runs on a PostgreSQL that was given by address.
	if reset, err := candidate.ForExternalDatabase(process.CheckTemplates); err == nil && reset != candidate && g.loadDifference(baseline, reset) == nil {
		candidate = reset
		fmt.Fprintf(g.Log, "the baseline has %s in place of %s: both sides run with it\n", profile.FaultReset, profile.FaultPostgresStop)
	}
	if d := g.loadDifference(baseline, candidate); d != nil {
		return exit.Invalid(fmt.Errorf("%w, %s; accept a new one with --accept REASON", ErrOtherSettings, d))
	}
	profiles := map[string]*profile.Profile{compare.A: baseline, compare.B: candidate}
	g.Sides = Sides{Profiles: profiles, written: profiles, setsDrain: setsDrain}
	return nil
}

// CheckLoadSize returns an error if the load of the baseline's profile is too small to judge.
func (g *BaselineGate) CheckLoadSize() error {
	return checkLoadSize(&g.Profiles[compare.A].Load, g.Loader.Files, raiseBaselineLoad)
}

// Annotate adds to a report what a stored baseline cannot show about the code of the two sides.
func (g *BaselineGate) Annotate(report *gate.Report) {
	c := report.Comparison
	report.Caveat = sameProgram(g.Profiles[compare.A], g.Profiles[compare.B])
	report.NoteMasked(g.unknownKeys)
	c.Warnings = append(adviseBaseFlag(c.Settings, g.Profiles[compare.B]), c.Warnings...)
}

// baselineSets returns the --set flags that apply to the baseline too: those of expect.busy_machine,
// which describes the machine that both sides share.
func (g *BaselineGate) baselineSets() []string {
	return slices.DeleteFunc(slices.Clone(g.Overrides.Sets), func(set string) bool { return !loader.SetsKey(set, "expect.busy_machine") })
}

// ErrOtherSettings is returned if the candidate has another load than the baseline.
var ErrOtherSettings = errors.New("the baseline has different load settings")

// loadDifference returns a difference in load that would make the profiles incomparable, or nil.
func (g *BaselineGate) loadDifference(baseline, candidate *profile.Profile) *compare.Difference {
	return gate.WorkloadDifference(settingDifferences(baseline, candidate, g.Loader.Files))
}

// settingDifferences compares two profiles as their results would be. files has the replays that they use, or is nil.
func settingDifferences(baseline, candidate *profile.Profile, files traffic.Files) []compare.Difference {
	sides := make([][]*result.Result, 2)
	for i, p := range []*profile.Profile{baseline, candidate} {
		text, err := json.Marshal(p)
		if err != nil {
			return nil // the comparison of the results reports any difference
		}
		sides[i] = []*result.Result{{Profile: text, Run: result.Run{Replays: files.UsedBy(p)}}}
	}
	return compare.SettingDifferences(sides[0], sides[1])
}
