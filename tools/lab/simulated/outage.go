package simulated

import (
	"math/rand/v2"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
)

// survivor is a simulated system for which the longest outage that it survives is known.
type survivor struct {
	utilisation float64 // offered load as a share of the handlers' capacity
	attempts    int
	survives    time.Duration // longest survivable outage; longestOutage if all are survived, 0 if none is
}

// The range of outages that is searched, and the retry tier that decides how soon a message
// exhausts its attempts.
const (
	longestOutage = 24 * time.Second
	tier          = 2 * time.Second
)

func outages() []Question {
	ask := func(known string, s survivor) Question {
		return Question{Command: "`search --for outage`", Truth: known, Cost: 20, MinRight: 0.95, MaxWrong: 0.05, answer: s.find}
	}
	return []Question{
		ask("a message is parked after 8 s of failures", survivor{0.1, 5, 4 * tier}),
		ask("handlers are 90 % busy without it", survivor{0.9, 100, longestOutage}),
		ask("handlers get 5 % too little done without it", survivor{1.05, 100, 0}),
	}
}

// find searches for the longest outage, from a random starting length.
func (s survivor) find(source *rand.Rand) (Verdict, int, error) {
	system := searchedSystem{handlers: 16, serviceTime: 20 * time.Millisecond, distribution: "lognormal", tiers: "[" + tier.String() + "]"}
	p, err := system.profile()
	if err != nil {
		return Undecided, 0, err
	}
	p.Load.Rate = s.utilisation * system.limit(p)
	p.Load.Warmup = 0
	p.Retry.Attempts = s.attempts
	p.Retry.MaxAge = time.Hour
	p.Topology.Jitter = false
	fault := profile.Fault{Kind: profile.FaultPostgresStop, For: search.ShortestOutage + time.Duration(source.Int64N(int64(longestOutage-search.ShortestOutage)))}
	asked := search.ForOutage(search.Outage{Profile: p, Fault: fault}, longestOutage)
	if err := runSearch(asked, nil, source); err != nil {
		return Undecided, 0, err
	}
	low, high := asked.Answer()
	if truth := s.survives.Seconds(); low > truth*tolerance || high < truth/tolerance || low < truth/tolerance {
		return Wrong, len(asked.Probes), nil
	}
	return Right, len(asked.Probes), nil
}
