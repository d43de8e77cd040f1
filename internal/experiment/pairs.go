package experiment

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/series"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sut/process"
	"spillway/internal/sys/git"
	"spillway/internal/traffic"
)

// Base is the other revision that side A of a series runs.
type Base struct {
	Files    traffic.Files
	Checkout *process.Checkout
	Change   *git.State // how the working tree differs from it
	// Watch makes a run of the base by calling run, and may reject it.
	Watch func(p *profile.Profile, run func() (*result.Result, error)) (*result.Result, error)
}

// Pairs returns a series that runs two profiles in n pairs below dir. The keys of both maps are
// the sides, compare.A and compare.B.
func (rn *Runner) Pairs(ctx context.Context, dir string, n int, profiles map[string]*profile.Profile, settingsLabels map[string]string) (*compare.Series, error) {
	s := &compare.Series{Dir: dir, Pairs: n, Profiles: map[string][]byte{}}
	for _, side := range []string{compare.A, compare.B} {
		p := profiles[side]
		if err := rn.ForSide(side).Claim(ctx, s.SideDir(side), p); err != nil {
			return nil, err
		}
		s.Profiles[side] = rn.ForSide(side).storedProfile(s.SideDir(side), p)
		s.Expected = max(s.Expected, series.LoadTime(p)+time.Second)
	}
	s.Run = func(ctx context.Context, step compare.Step, dir string) (*result.Result, error) {
		rn.counts = s.Counts
		rn.PairSeed = step.Seed
		rn.isGatePair = step.Seed != 0
		p := profiles[step.Side]
		run := func() (*result.Result, error) {
			return rn.ForSide(step.Side).Run(ctx, p, settingsLabels[step.Side], dir, EarlyEnd{})
		}
		if rn.Base != nil && step.Side == compare.A {
			return rn.Base.Watch(p, run)
		}
		return run()
	}
	s.Progress = func(step compare.Step, done int, timeLeft time.Duration) {
		of := "of"
		if s.CanStop != nil {
			of = "of at most"
		}
		rn.Panel.BeginStep(fmt.Sprintf("pair %d %s %d: %s", step.Pair, of, n, cmp.Or(settingsLabels[step.Side], step.Side)), done, 2*n, timeLeft)
	}
	return s, nil
}

// ForSide returns the runner for one side of a series. That of a Base has the files and the checkout of its revision.
func (rn *Runner) ForSide(side string) *Runner {
	if rn.Base == nil || side != compare.A {
		return rn
	}
	base := *rn
	base.Files = rn.Base.Files
	base.Checkout = rn.Base.Checkout
	return &base
}
