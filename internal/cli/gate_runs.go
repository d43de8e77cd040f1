package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"spillway/internal/compare"
	"spillway/internal/gate"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// sides returns the runs of the baseline and of the candidate, made now in pairs or read.
func (a *app) sides(cmd *cobra.Command, args []string, f *gateFlags) (was, now compare.Side, err error) {
	if f.results == "" {
		return a.gatePairs(cmd, args, f)
	}
	both, err := reading(a, func() ([2]compare.Side, error) { return recorded(args, f) })
	return both[0], both[1], err
}

// recorded reads the runs of both sides, those of the baseline first.
func recorded(args []string, f *gateFlags) (both [2]compare.Side, err error) {
	if len(args)+len(f.sets) > 0 {
		return both, usageError(fmt.Errorf("%w: --results holds runs that were made; a profile or --set cannot change them", errFlag))
	}
	if f.against != "" {
		both[0], err = loadSide(f.against)
	} else {
		both[0], err = runsOfBaseline(f.baseline)
	}
	if err != nil {
		return both, err
	}
	both[1], err = loadSide(f.results)
	return both, err
}

func (a *app) gatePairs(cmd *cobra.Command, args []string, f *gateFlags) (was, now compare.Side, err error) {
	b, err := openBaseline(f.baseline)
	if err != nil {
		return was, now, err
	}
	both := map[string]*profile.Profile{}
	if both[compare.A], err = a.profileOf(cmd, b.Profile(), overrides{servers: &f.pairs.servers}); err != nil {
		return was, now, err
	}
	candidate := b.Profile()
	if len(args) > 0 {
		candidate = args[0]
	}
	if both[compare.B], err = a.profileOf(cmd, candidate, overrides{servers: &f.pairs.servers, sets: f.sets}); err != nil {
		return was, now, err
	}
	both[compare.A] = both[compare.A].WithSecretsOf(both[compare.B])
	a.matchEarlierBuiltIn(both)
	if d := a.otherLoad(both); d != nil {
		return was, now, invalidError(fmt.Errorf("%w, %s: accept a new one with --accept REASON", errOtherSettings, d))
	}
	if len(f.metrics) == 0 && (both[compare.A].Service.Unchecked() || both[compare.B].Service.Unchecked()) {
		return was, now, invalidError(fmt.Errorf("%w, or choose with --metric what to judge", gate.ErrUntold))
	}
	var settled func(was, now compare.Side) bool
	if f.stopEarly {
		settled = func(was, now compare.Side) bool {
			report, err := f.judge(was, now)
			return err == nil && report.Settled()
		}
	}
	s, err := a.runPairs(cmd.Context(), &f.pairs, "gate", both, map[string]string{compare.A: "baseline", compare.B: "candidate"}, settled)
	if err != nil {
		return was, now, err
	}
	return sidesOf(s)
}

var errOtherSettings = errors.New("the baseline is from other settings")

// otherLoad finds before any run what would make it worthless.
func (a *app) otherLoad(both map[string]*profile.Profile) *compare.Difference {
	return gate.OtherLoad(a.differences(both[compare.A], both[compare.B]))
}

func (a *app) differences(was, now *profile.Profile) []compare.Difference {
	sides := make([][]*result.Result, 2)
	for i, p := range []*profile.Profile{was, now} {
		text, err := json.Marshal(p)
		if err != nil {
			return nil // those who ask find it in the results
		}
		sides[i] = []*result.Result{{Profile: text, Run: result.Run{Replays: a.files.Of(p)}}}
	}
	return compare.Settings(sides[0], sides[1])
}

func (a *app) profileOf(cmd *cobra.Command, arg string, o overrides) (*profile.Profile, error) {
	source, err := a.profileSource(arg, cmd.InOrStdin())
	if err != nil {
		return nil, err
	}
	return a.profileToRun(source, o)
}

// openBaseline refuses a baseline that is not there as a mistake, and one that says nothing any more as no measurement.
func openBaseline(dir string) (*gate.Baseline, error) {
	b, err := gate.Open(dir)
	if err == nil {
		err = b.Check(time.Now())
	}
	switch {
	case err == nil:
		return b, nil
	case errors.Is(err, gate.ErrSchema), errors.Is(err, gate.ErrExpired):
		return nil, invalidError(err)
	default:
		return nil, usageError(err)
	}
}

func runsOfBaseline(dir string) (compare.Side, error) {
	b, err := openBaseline(dir)
	if err != nil {
		return compare.Side{}, err
	}
	side, err := b.Runs()
	if err != nil {
		return side, invalidError(err)
	}
	return side, nil
}

// acceptBaseline writes a new baseline. The profile is the one that is named, or that of the recorded runs.
func (a *app) acceptBaseline(cmd *cobra.Command, args []string, f *gateFlags) error {
	now := time.Now().UTC()
	as := gate.Acceptance{At: now, Until: now.AddDate(0, 0, f.validDays), Reason: f.accept, Version: version, Revision: revision()}
	var side compare.Side
	var err error
	if f.results != "" {
		if side, err = reading(a, func() (compare.Side, error) { return loadSide(f.results) }); err != nil {
			return err
		}
		args = []string{filepath.Join(side.Runs[0].Dir, result.FileProfile)}
	}
	if len(args) == 0 {
		return usageError(fmt.Errorf("%w: --accept: accept what? name a profile, or runs with --results", errFlag))
	}
	p, err := a.profileOf(cmd, args[0], overrides{servers: &f.pairs.servers, sets: f.sets})
	if err != nil {
		return err
	}
	as.Name = p.Name
	switch err := gate.Accept(f.baseline, profile.Marshal(p), side.Runs, as); {
	case errors.Is(err, gate.ErrSchema):
		return invalidError(fmt.Errorf("%w; to begin anew, without its history, remove that folder", err))
	case errors.Is(err, gate.ErrUnfit), errors.Is(err, gate.ErrNotOurs):
		return usageError(err)
	case err != nil:
		return environmentError(err)
	}
	if err := a.keepArrivals(f.baseline, p); err != nil {
		return environmentError(err)
	}
	fmt.Fprintf(a.stdout, "%s is the baseline until %s: %s, with %d recorded runs\n", f.baseline, as.Until.Format(time.DateOnly), p.Name, len(side.Runs))
	return nil
}

// keepArrivals copies the files that a profile names beside it, without which it cannot be run again.
func (a *app) keepArrivals(dir string, p *profile.Profile) error {
	kept, err := a.files.Keep(dir, p)
	if err != nil || kept == p {
		return err
	}
	return os.WriteFile(filepath.Join(dir, result.FileProfile), profile.Marshal(kept), 0o644)
}
