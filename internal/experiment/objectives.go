package experiment

import (
	"slices"

	"spillway/internal/analysis/search"
	"spillway/internal/loader"
	"spillway/internal/profile"
)

// FitToObjectives changes the profile of a search or a sweep so that its runs test the limits on latency and age. Arrivals
// become random, since even ones hide the waits in a queue, and the drain becomes long enough to decide each limit.
// What sets state stays, as do the arrivals that source states.
func FitToObjectives(p *profile.Profile, objectives []profile.Threshold, source profile.Source, sets []profile.Set) {
	if !slices.ContainsFunc(objectives, search.LimitsWait) {
		return
	}

	statesArrivals := loader.States(sets, "load.arrivals") || slices.Contains(profile.ExplicitKeys(source), "load.arrivals")
	if !statesArrivals && p.Load.ArrivalProcess() == profile.ArrivalsConstant {
		p.Load.Arrivals = profile.ArrivalsPoisson
	}
	if !loader.States(sets, "drain.timeout") {
		p.Drain.Timeout = max(p.Drain.Timeout, search.DrainToDecide(objectives))
	}
}
