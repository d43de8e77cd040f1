package sweep

import (
	"slices"
	"strings"

	"spillway/internal/profile"
)

// Shorter retries win a sweep whose runs have no long outage. This file says what they give up.

// SurvivedOutage is the longest outage that the retries of a setting outlast, as a plan gives it.
type SurvivedOutage struct {
	Seconds float64 `json:"survives_seconds"` // in production time
	Breaker bool    `json:"breaker"`          // it makes Seconds a lower bound
}

func survivedOutageOf(p *profile.Profile) *SurvivedOutage {
	return &SurvivedOutage{Seconds: p.SurvivedOutage().Seconds() / p.Topology.TimeScale, Breaker: p.HasBreaker()}
}

// outageKeys are the keys on which a SurvivedOutage depends.
var outageKeys = []string{keyTiers, "topology.strategy", "retry.attempts", "retry.max_age", "workers.breaker.enabled"}

// setsOutageKey reports whether a key, or an argument of --set, is one of outageKeys or a section with one.
func setsOutageKey(set string) bool {
	key, _, _ := strings.Cut(set, "=")
	return slices.ContainsFunc(outageKeys, func(other string) bool {
		return strings.HasPrefix(other+".", key+".") || strings.HasPrefix(key, other+".")
	})
}

// addSurvivedOutages sets Row.Outage and Report.CurrentOutage. base may be nil.
func (r *Report) addSurvivedOutages(base *profile.Profile, cells []*profile.Profile) {
	if !slices.ContainsFunc(r.settingKeys(), setsOutageKey) {
		return
	}
	for i, p := range cells {
		r.Rows[i].Outage = survivedOutageOf(p)
	}
	if base != nil {
		r.CurrentOutage = survivedOutageOf(base)
	}
}

// ChangesOutage reports whether a cell's settings decide its Row.Outage.
func (r *Report) ChangesOutage(cell int) bool {
	return r.Rows[cell].Outage != nil && slices.ContainsFunc(r.Settings(cell), setsOutageKey)
}
