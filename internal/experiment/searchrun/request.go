package searchrun

import (
	"cmp"
	"strconv"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/broker/topology"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/settings"
	"spillway/internal/traffic"
)

// Request is what a user asks of search.
type Request struct {
	Goal    string        // search.ForRates or search.ForOutages
	Fault   string        // the kind of the outage; "" chooses one
	Longest time.Duration // the longest outage to test
	Rates   []float64     // at which to search for the outage; nil is the profile's own
	MaxRate float64       // the highest rate to test; 0 means none
	Sets    []profile.Set // of --set; a search keeps the lengths and the arrivals that they state
	SLOs    []profile.Threshold
	Source  profile.Source

	// Load returns the user's profile with further settings, and adds its files to Files.
	Load  func(sets ...profile.Set) (*profile.Profile, error)
	Files traffic.Files
}

// Series returns the requested searches with their objectives: one search, or one per value of --rates.
func (r *Request) Series() (*search.Series, error) {
	if r.Goal == search.ForRates {
		return r.rateSeries()
	}

	loads := [][]profile.Set{nil} // one search, at the profile's own rate
	if len(r.Rates) > 0 {
		loads = nil
	}
	for _, rate := range r.Rates {
		text := strconv.FormatFloat(rate, 'f', -1, 64)
		loads = append(loads, []profile.Set{{Path: "load.rate", Value: text, Origin: "--rates " + text}})
	}
	var searches []*search.Search
	for _, load := range loads {
		p, err := r.searchProfile(load...)
		if err != nil {
			return nil, err
		}
		if err := (experiment.Ceiling{MaxRate: r.MaxRate}).Check(p); err != nil {
			return nil, err
		}
		fault, err := r.outageFault(p)
		if err != nil {
			return nil, err
		}
		r.fitToObjectives(p, r.SLOs)
		searches = append(searches, search.ForOutage(search.Outage{Profile: p, Fault: fault, Delays: r.retryDelays(p), SLOs: r.SLOs}, r.Longest))
	}
	return &search.Series{Searches: searches, SLOs: r.SLOs}, nil
}

func (r *Request) rateSeries() (*search.Series, error) {
	p, err := r.searchProfile()
	if err != nil {
		return nil, err
	}

	objectives, ignored := search.Objectives(p.ParsedThresholds(), r.SLOs)
	r.fitToObjectives(p, objectives)
	s, err := r.rateSearch(p, objectives)
	if err != nil {
		return nil, err
	}
	return &search.Series{Searches: []*search.Search{s}, SLOs: objectives, Ignored: ignored}, nil
}

// fitToObjectives keeps no other thresholds than the allowances, since the search judges its runs itself.
func (r *Request) fitToObjectives(p *profile.Profile, objectives []profile.Threshold) {
	experiment.FitToObjectives(p, objectives, r.Source, r.Sets)
	p.Thresholds = search.Allowances(objectives, p)
}

func (r *Request) rateSearch(p *profile.Profile, objectives []profile.Threshold) (*search.Search, error) {
	fixed := search.Fixed{Duration: loader.States(r.Sets, "load.duration"), Warmup: loader.States(r.Sets, "load.warmup")}
	if fixed.Duration && p.Load.Duration < search.MinDuration {
		return nil, exit.InvalidUsagef("--set load.duration=%v: a search needs %v or more to detect a growing backlog; omit it to let the search choose",
			p.Load.Duration, search.MinDuration)
	}

	s := search.ForRate(p, fixed, objectives...)
	if r.MaxRate == 0 {
		return s, nil
	}

	level := p.Load.PeakLevel() // the peaks of a shape must stay below the limit, too
	if r.MaxRate < level*s.Min {
		return nil, exit.InvalidUsagef("--max-rate %v: a run needs at least %s to have enough messages; raise it, or set a longer load.duration",
			r.MaxRate, s.ValueText(level*s.Min))
	}
	s.LimitRate(r.MaxRate / level)
	return s, nil
}

// searchProfile returns the profile to search with.
func (r *Request) searchProfile(sets ...profile.Set) (*profile.Profile, error) {
	p, err := r.Load(sets...)
	if err != nil {
		return nil, err
	}
	if p.Load.Closed() || p.Load.ReplaysOnly() {
		return nil, exit.InvalidUsagef("profile %s has no rate to vary", p.Name)
	}
	if p.PublishesOnly() {
		return nil, exit.InvalidUsagef("a search finds what the workers sustain, and workers.count is 0; for the highest rate of confirms, run with --set load.mode=closed")
	}
	for _, slo := range r.SLOs {
		if err := result.CheckNamesIn(slo.Path, p); err != nil {
			return nil, exit.InvalidUsagef("--slo %s: %v", slo.Text, err)
		}
	}
	return p, nil
}

// outageFault returns the fault whose length is searched: the profile's own of that kind, or else a
// default one.
func (r *Request) outageFault(p *profile.Profile) (profile.Fault, error) {
	for _, declared := range p.Disruptions() {
		if r.Fault == "" || declared.Kind == r.Fault {
			return declared, nil
		}
	}
	kind := cmp.Or(r.Fault, profile.FaultPostgresStop)
	failOption := ""
	if kind == profile.FaultWorkersFail {
		failOption = ", fail: {transient: 1}" // every attempt fails; a partial outage must be defined in the profile
	}
	value := "[{kind: " + strconv.Quote(kind) + ", from: 0s, for: 1ms" + failOption + "}]" // 1ms is a placeholder that fits into any load
	withFault, err := r.searchProfile(profile.Set{Path: "faults", Value: value, Origin: "--fault " + kind})
	if err != nil {
		return profile.Fault{}, err
	}
	fault := withFault.Faults[0]
	fault.For = 0
	return fault, nil
}

// retryDelays returns the delays of the retry queues of a user's service.
func (r *Request) retryDelays(p *profile.Profile) (delays []time.Duration) {
	if !p.Service.Configured() {
		return nil
	}
	plan, err := topology.FromDefinitions(r.Files.Text(p.Setup.Definitions), settings.Path(p))
	if err != nil {
		return nil // validated when the profile was read
	}
	for _, tier := range plan.Tiers {
		delays = append(delays, tier.Nominal)
	}
	return delays
}
