package sweep_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestAFinalIsHeldUnlessAllRunsAreAlike(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		secondP99  float64
		repeat     int
		runsAll    bool
		wantsFinal bool
	}{
		"alike":              {secondP99: 21, repeat: 2},
		"one run differs":    {secondP99: 24, repeat: 2, wantsFinal: true},
		"one run each":       {secondP99: 21, repeat: 1, wantsFinal: true},
		"--stop-early=false": {secondP99: 21, repeat: 2, runsAll: true, wantsFinal: true},
	} {
		s, dirs := sweeptest.SeriesOf(t, profile.Axis{Key: "workers.count", Values: []string{"4", "2"}}, func(job sweep.Job) *result.Result {
			if strings.HasSuffix(filepath.ToSlash(job.Dir), "cells/02/02") {
				return sweeptest.Measured(500, row.secondP99, 1)
			}
			return sweeptest.Measured(500, 20, 1)
		})
		s.Repeat, s.StopEarly = row.repeat, !row.runsAll
		r := must.Get(s.Go(t.Context()))(t)

		text := strings.Join(strings.Fields(doctest.Text(t, r)), " ")
		hadFinal := slices.ContainsFunc(*dirs, func(dir string) bool { return strings.HasPrefix(dir, "final") })
		if decision, cell := r.Decision(); decision != sweep.Recommended || cell != 1 || hadFinal != row.wantsFinal || hadFinal == strings.Contains(text, "were alike") {
			t.Errorf("%s: runs %v, and the answer %s", name, *dirs, text)
		}
	}
}

func TestACellIsRepeatedUnlessItsRunAndTheModelPutItBehind(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		measuredP99 float64
		predicted   *result.Result
		isRepeated  bool
	}{
		"both agree":                {40, sweeptest.Measured(500, 40, 1), false},
		"only the run":              {40, sweeptest.Measured(500, 21, 1), true},
		"only the model":            {22, sweeptest.Measured(500, 40, 1), true},
		"no model":                  {40, nil, true},
		"the model sees a gain too": {40, sweeptest.Measured(550, 40, 1), true},
	} {
		s, dirs := sweeptest.SeriesOf(t, profile.Axis{Key: "workers.count", Values: []string{"4", "2"}}, func(job sweep.Job) *result.Result {
			return sweeptest.Measured(500, []float64{20, row.measuredP99}[job.Cell], 1)
		})
		s.Simulate = func(_ model.Run, p *profile.Profile) *result.Result {
			if p == s.Profiles[0] {
				return sweeptest.Measured(500, 20, 1)
			}
			return row.predicted
		}
		must.Get(s.Go(t.Context()))(t)
		if !slices.Contains(*dirs, "cells/02/01") || slices.Contains(*dirs, "cells/02/02") != row.isRepeated {
			t.Errorf("%s: the runs are %v", name, *dirs)
		}
	}
}
