package unfinished

import (
	"spillway/internal/profile"
	"spillway/internal/result"
)

// The limits of a run's answer. They are wider than those of a search, which repeats its runs.
const (
	maxRunGrowth    = 0.03
	maxGrownSeconds = 1 // the wait that the whole load may add
)

// Report sets the unfinished growth of a run and of its classes. It stays null unless the load was constant, and long
// enough.
func Report(res *result.Result, p *profile.Profile, s *result.Series) {
	rate := result.OrZero(res.Rates.Offered)
	if !p.HasConstantLoad() || !IsCounted(s) || rate == 0 {
		return
	}

	g := GrowthOf(p, s, rate, 0)
	res.Signals.UnfinishedGrowth = g.Of("").beyondRunLimit()
	for name, class := range res.Classes {
		if class != nil {
			class.UnfinishedGrowth = g.Of(name).beyondRunLimit()
		}
	}
}

// beyondRunLimit returns the growth if it exceeds the limits of a run's answer, otherwise 0, and nil if it is unknown.
func (g Growth) beyondRunLimit() *float64 {
	if len(g.Trends) == 0 || g.Seconds < MinSamples {
		return nil
	}

	if t, grows := g.Beyond(maxRunGrowth); grows && t.Mid*float64(g.Seconds) > maxGrownSeconds {
		return &t.Mid
	}
	return new(0.0)
}
