package experiment

import (
	"spillway/internal/analysis/search"
	"spillway/internal/result"
	"spillway/internal/run"
)

// EarlyEnd says how a run may end early. With the zero value, it runs to its end.
type EarlyEnd struct {
	SkipDrain    func(dir string) bool // see run.Options
	Saturate     bool                  // the same
	ExpectedRate float64               // the same
	Objective    string                // if not "", a clear overload ends the load, and is recorded as a miss of this objective
}

func (e EarlyEnd) applyTo(o *run.Options) {
	o.SkipDrain = e.SkipDrain
	o.Saturate = e.Saturate
	o.ExpectedRate = e.ExpectedRate
	if e.Objective == "" {
		return
	}
	o.Shorten = func(dir string) *result.Shortened {
		series, err := result.ReadSeries(dir)
		if err != nil {
			return nil
		}
		if why := search.Overload(o.Profile, series); why != "" {
			return &result.Shortened{Objective: e.Objective, Reason: why}
		}
		return nil
	}
}
