package experiment

import (
	"spillway/internal/analysis/search"
	"spillway/internal/result"
	"spillway/internal/run"
)

// EarlyEnd says how a run may end early. The zero value lets it take its time.
type EarlyEnd struct {
	SkipDrain func(dir string) bool // see run.Options
	Objective string                // what a clear overload misses, which then ends the load; "" if it must not
}

func (s EarlyEnd) applyTo(o *run.Options) {
	o.SkipDrain = s.SkipDrain
	if s.Objective == "" {
		return
	}
	o.Shorten = func(dir string) *result.Shortened {
		series, err := result.ReadSeries(dir)
		if err != nil {
			return nil
		}
		if why := search.Overload(o.Profile, series); why != "" {
			return &result.Shortened{Objective: s.Objective, Reason: why}
		}
		return nil
	}
}
