package builtin

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// simulated is a model with its forecast, which is nil if the workers do not keep up.
type simulated struct {
	Model    *workermodel.Model
	forecast *workermodel.Forecast
}

// addBaseline predicts the user's profile without the given settings. It returns nil if there is nothing else to chart.
func (pl *planner) addBaseline() (_ *simulated, err error) {
	before := pl.req.Before
	if before == nil {
		return nil, nil //nolint:nilnil // the request asks for no comparison
	}
	pl.addValuesBefore(before)

	// No model has fewer brokers than the load needs, and a given setting may be what makes the question valid.
	pl.plan.Before = &plan.Baseline{}
	isValid := CheckRequest(&pl.req, before) == nil
	if pl.planned.Stacks > pl.req.Stacks || !isValid {
		return nil, nil //nolint:nilnil // the baseline is unknown
	}

	s := &simulated{Model: pl.current}
	switch {
	case slices.ContainsFunc(pl.plan.Given, pl.plan.Changes):
		var q *question
		if q, err = pl.withProfile(before); err != nil {
			return nil, err
		}
		s.Model = q.current
		s.forecast, err = workermodel.SimulateIfKeepsUp(s.Model)
	case pl.changesCurrent():
		s.forecast, err = pl.forecastOfCurrent()
	default:
		pl.plan.Before = baselineOf(pl.planned, pl.forecast)
		return nil, nil //nolint:nilnil // its line is that of the plan
	}
	pl.plan.Before = baselineOf(s.Model, s.forecast)
	return s, err
}

func baselineOf(m *workermodel.Model, f *workermodel.Forecast) *plan.Baseline {
	b := &plan.Baseline{RetryRow: retryRow("current", m, f), FallsBehind: f == nil}
	if f != nil {
		b.Objectives = workermodel.VerdictOf(m, f).Outcomes
	}
	return b
}

// addValuesBefore gives each setting its value in the baseline, if a given setting has changed that.
func (pl *planner) addValuesBefore(before *profile.Profile) {
	if len(pl.plan.Given) == 0 {
		return
	}
	for i := range pl.plan.Settings {
		s := &pl.plan.Settings[i]
		if value := effectiveValue(before, s); s.Path != "" && value != effectiveValue(pl.original, s) {
			s.Before = &value
		}
	}
}

// effectiveValue returns a profile's value for the key of a setting. An item of topology.queues inherits what it leaves out.
// The value is "" if the profile has no such item.
func effectiveValue(p *profile.Profile, s *plan.Setting) string {
	if s.Queue == "" {
		return p.TextAt(s.Path)
	}

	item := slices.Index(p.Topology.QueueNames(), s.Queue)
	if item < 0 {
		return ""
	}
	key := s.Path[strings.Index(s.Path, ".workers.")+len("."):]
	return cmp.Or(p.TextAt(workermodel.KeyOfItem(p, item, key)), p.TextAt(key))
}
