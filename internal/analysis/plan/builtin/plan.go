// Package builtin plans the built-in workers: how many a load needs, how long a backlog takes to
// drain, what an outage does, and which limit is reached first.
//
// Calibrate extracts handler and server times from runs, Predict simulates any profile with those
// times, and Build searches for the settings that meet the objectives. Each figure comes from both
// the simulation in package sim and the formulas in package queueing, and disagreements are
// reported. docs/reference/plan.md lists what the model ignores.
//
// Build has three parts. A model predicts one choice of settings, a sizer searches for the workers
// with which a model meets the objectives, and the planner chooses the rest and writes the plan.
//
// Terms, besides those of package plan:
//   - A handler does its work (workers.service), which stands for a call to a dependency, and then spends database time
//     on its commit. A chance failure is an attempt that fails at random, outside an outage (workers.fail.transient).
//   - A stack is a broker with its database. All work queues of all stacks get the same load, so a model's profile
//     describes one queue, whereas the request and the plan have the totals.
//   - The ceiling is the rate at which a stack is saturated. It is measured only if a run saturated a server.
//   - The pessimistic case has handlers and servers slower than measured, by the safety margin.
//   - A forecast is the median result of several simulated runs. A parameter named events limits the simulator's events
//     in one run, and so its cost; a larger system is scaled down to fit.
//   - A campaign is the backlog of one class, which waits at the start.
//   - The breaker is the workers' circuit breaker. While it is open, messages wait without using up attempts.
//
// Invariant: only a run that saturated a server shows that server's limit.
package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// planner chooses the settings, and writes them to a plan with their reasons and predictions.
type planner struct {
	req      plan.Request
	original *profile.Profile // the profile before the plan's changes
	current  *profile.Profile // the user's present workers and retries under the requested load, for comparison
	model    *model           // has the settings chosen so far
	plan     *plan.Plan

	size          sizing    // the chosen workers
	forecast      *Forecast // forecast for the chosen settings
	skippedDelays bool      // findSettings gave up before it had tried all promising retry delays
	// tooShortRetries may meet the objectives, but were rejected because of givesUpOutage. They are nil if there are none.
	tooShortRetries *profile.Profile
}

// Build returns the plan for a request. p holds the initial settings, usually those of a measured
// run. Errors wrap ErrRequest, ErrNoMetric or a simulation error. Objectives that cannot be met are
// not an error.
func Build(req plan.Request, p *profile.Profile, c *Calibration) (*plan.Plan, error) {
	if err := CheckRequest(&req, p); err != nil {
		return nil, err
	}
	if c.MaxRate == 0 {
		return nil, fmt.Errorf("every result %w: rates.applied_per_second", plan.ErrNoMetric)
	}
	pl, throughputProven, err := chooseWithOrWithoutRateLimit(req, p, c.forNetwork(p))
	if err != nil {
		return nil, err
	}
	if err := pl.fillPlan(); err != nil {
		return nil, err
	}
	reason := cmp.Or(pl.rareClassReason(), c.untriedDesignReason(p))
	if reason == "" && !throughputProven {
		reason = c.untestedReason()
	}
	if pl.plan.Met && reason != "" {
		pl.plan.MarkUndecided(reason)
	}
	return pl.plan, nil
}

// chooseWithOrWithoutRateLimit is chooseSettings, but does without the rate limit of a quota if only that meets the
// objectives. A quota lets a short burst pass that a rate limit would delay.
func chooseWithOrWithoutRateLimit(req plan.Request, p *profile.Profile, c *Calibration) (pl *planner, throughputProven bool, err error) {
	pl, throughputProven, err = chooseSettings(req, p, c)
	if err != nil || pl.plan.Met || !needsRateLimit(&req, &p.Workers) || pl.model.simulatesWholeBacklog() || req.Backlog > 0 {
		return pl, throughputProven, err
	}
	req.KeysSetByUser = append(slices.Clone(req.KeysSetByUser), rateLimitKey)
	unlimited, isProven, err := chooseSettings(req, p, c)
	if err != nil || !unlimited.plan.Met {
		return pl, throughputProven, err
	}
	unlimited.plan.Notes = append(unlimited.plan.Notes, rateLimitKey+" would delay bursts beyond an objective; without it, a backlog exceeds the quota")
	return unlimited, isProven, nil
}

// chooseSettings finds the settings, and reports whether the runs show that the servers can deliver the
// throughput that those settings need.
func chooseSettings(req plan.Request, p *profile.Profile, c *Calibration) (pl *planner, throughputProven bool, err error) {
	if c.hasMeasuredCeiling() { // the search itself stays within the servers' limit
		pl, err = findSettings(req, p, c)
		return pl, true, err
	}
	isDatabaseOutage := req.Outage > 0 && req.OutageOf != plan.OfDependency
	if isDatabaseOutage && !trafficVaries(&req) {
		return chooseWithinMeasuredRate(req, p, c)
	}
	// The workers of other plans are often far faster than any run was, so search without a limit, and check afterwards.
	pl, err = findSettings(req, p, c)
	if err != nil {
		return nil, false, err
	}
	throughputProven, err = pl.holdsAtMeasuredRate(c)
	return pl, throughputProven, err
}

// chooseWithinMeasuredRate is chooseSettings for a database outage on servers whose limit is unknown. The backlog
// drains as fast as the servers allow, so it first assumes that they are no faster than in the fastest run. Only if
// that misses an objective does it plan without a limit, which leaves the throughput unproven.
func chooseWithinMeasuredRate(req plan.Request, p *profile.Profile, c *Calibration) (pl *planner, throughputProven bool, err error) {
	pl, err = findSettings(req, p, c.cappedAtMaxRate())
	if err != nil {
		return nil, false, err
	}
	if pl.plan.Met {
		return pl, true, nil
	}
	pl, err = findSettings(req, p, c)
	return pl, false, err
}

// holdsAtMeasuredRate reports whether the chosen settings work on servers that are no faster than in the fastest run.
func (pl *planner) holdsAtMeasuredRate(c *Calibration) (bool, error) {
	ratePerStack := pl.model.peakRate() * float64(pl.req.Queues)
	if c.isUntestedRate(ratePerStack) {
		return false, nil
	}
	if pl.req.Outage == 0 {
		return true, nil
	}
	// Catching up after an outage takes more throughput than the load itself, so simulate it.
	capped := pl.model.copyWith(c.cappedAtMaxRate().sharedBy(pl.req.Queues), pl.model.profile)
	misses, err := capped.simulateMisses(plan.SearchEvents)
	return len(misses) == 0, err
}

// maxSearches limits the retry choices for which findSettings searches the workers, since a search is costly. Choices
// that add the breaker come last, and have a limit of their own.
const maxSearches = 4

// findSettings searches for settings within the calibration's server limit. Without a limit, the
// servers keep up with any rate.
//
// It returns the first of retryChoices that meets every objective. If none does, it returns a missed plan with the
// current delays, since other delays would only add retries.
func findSettings(req plan.Request, p *profile.Profile, c *Calibration) (*planner, error) {
	searchesByBreaker := map[bool]int{}
	skippedDelays := false
	base := newPlanner(req, p, c)
	fallback := base.withRetries(retryChoice{outlastsOutage: true})
	for _, choice := range retryChoices(&req, p) {
		pl := fallback // the fallback is one of the choices, and need not be searched twice
		if !choice.isFallback() {
			pl = base.withRetries(choice)
		}
		req.ReportStep(retriesOf(pl.model.profile).String())
		promising, err := pl.isPromising(choice)
		if err != nil {
			return nil, err
		}
		if !promising {
			continue
		}
		if pl.givesUpOutage() {
			fallback.tooShortRetries = cmp.Or(fallback.tooShortRetries, pl.model.profile)
			continue
		}
		if searchesByBreaker[choice.addsBreaker] == maxSearches {
			skippedDelays = true
			continue
		}
		searchesByBreaker[choice.addsBreaker]++
		if err := pl.search(); err != nil {
			return nil, err
		}
		if pl.plan.Met {
			return pl, nil
		}
	}
	fallback.skippedDelays = skippedDelays
	if alreadySearched := fallback.forecast != nil; alreadySearched {
		return fallback, nil
	}
	err := fallback.search()
	return fallback, err
}

// newPlanner returns a planner for the request's load, with the current workers and retries.
func newPlanner(req plan.Request, p *profile.Profile, c *Calibration) *planner {
	m := &model{
		req:             req,
		workload:        plan.WorkloadOf(&req),
		stacks:          req.Stacks,
		calibration:     c,
		slowCalibration: c.slowedBy(1 + c.safetyMargin()),
		profile:         new(*p),
	}
	pl := &planner{req: req, original: p, current: m.profile, model: m, plan: plan.New(req)}
	rate := neededRate(&req, m.workload)
	pl.planStacks(rate) // needs the ceiling of a whole stack, before that is divided among its queues
	m.calibration = m.calibration.sharedBy(req.Queues)
	m.slowCalibration = m.slowCalibration.sharedBy(req.Queues)
	pl.planLoad(rate)
	return pl
}

// withRetries returns a copy of the planner with a retry choice applied. The copy has its own profile and plan.
func (pl *planner) withRetries(choice retryChoice) *planner {
	other := new(*pl)
	other.model = pl.model.clone()
	other.plan = new(*pl.plan)
	other.plan.Settings = slices.Clone(pl.plan.Settings)
	other.plan.Notes = slices.Clone(pl.plan.Notes)
	other.planRetries(choice)
	return other
}

// search chooses the workers, and judges the settings.
func (pl *planner) search() error {
	if err := pl.planWorkers(); err != nil {
		return err
	}
	judged := pl.model.clone()
	judged.req.SLOs = slices.DeleteFunc(slices.Clone(pl.req.SLOs), func(t profile.Threshold) bool { // Build leaves these undecided
		return plan.HasTooFewSamples(t, pl.forecast.Result)
	})
	pl.plan.Misses = append(judged.findMisses(pl.forecast), validationErrors(pl.original, pl.plan)...)
	pl.plan.Met = len(pl.plan.Misses) == 0
	return nil
}

// planStacks determines how many broker and database pairs the load needs. It adds stacks only if a run
// saturated a server.
func (pl *planner) planStacks(rate float64) {
	if !pl.model.calibration.hasMeasuredCeiling() {
		return
	}
	need := int(math.Ceil(pl.model.attemptRate(rate) / (plan.MaxUtilisation * pl.model.slowCalibration.Ceiling)))
	if need > pl.req.Stacks && pl.req.Backlog == 0 { // a backlog stays on the broker that has it
		pl.model.stacks = need
		pl.plan.Asked.Stacks = need
		pl.addSetting(noProfileKey, strconv.Itoa(need)+" brokers, each with a database", "one was saturated at "+format.Rate(pl.model.calibration.Ceiling))
	}
}

// planLoad sets the profile to one queue's share of the load, including the outage. It replaces what suited
// only the measured run, such as its faults and its duration.
func (pl *planner) planLoad(rate float64) {
	m := pl.model
	if m.profile.Topology.TimeScale != 1 && !pl.req.SetByUser("topology.time_scale") {
		m.profile.Topology.TimeScale = 1
		pl.addSetting("topology.time_scale", "1", "the measured run had shortened retry delays")
	}
	load := &m.profile.Load
	*load = plannedLoad(&pl.req, load, 1/m.totalQueues())
	pl.noteDesign()
	load.Mode = "open"
	load.Shape = nil
	pl.plan.Asked.Arrivals = cmp.Or(m.workload.Arrivals, pl.plan.Asked.Arrivals)
	load.Arrivals = pl.plan.Asked.Arrivals
	load.Rate = rate / m.totalQueues()
	m.profile.Faults = nil
	if pl.req.Outage > 0 {
		m.profile.Faults = []profile.Fault{outageFault(&pl.req)}
	}
	if !pl.req.SetByUser("load.warmup") {
		load.Warmup = 0
	}
	if !pl.req.SetByUser("load.duration") {
		load.Duration = m.loadDuration()
	}
	if !pl.req.SetByUser("drain.timeout") {
		m.profile.Drain.Timeout = plan.DrainTimeoutFor(m.profile.Topology.LongestDelay())
	}
	if !pl.req.SetByUser("seed") {
		// A plan must hold for any messages, so each simulated run gets a seed of its own.
		m.profile.Seed = 0
	}
}

// noteDesign adds the campaigns to the question, and notes the classes and queues that the plan does not cover.
func (pl *planner) noteDesign() {
	load := &pl.model.profile.Load
	for i, c := range load.Classes {
		switch {
		case c.Backlog > 0:
			pl.plan.Asked.Campaigns = append(pl.plan.Asked.Campaigns, plan.Campaign{Class: c.Name, Messages: pl.original.Load.Classes[i].Backlog})
		case c.Share == 0:
			pl.plan.Notes = append(pl.plan.Notes, idleClassText(load, i))
		}
	}
	if topology := &pl.original.Topology; topology.TotalQueues() > len(topology.Queues) {
		pl.plan.Notes = append(pl.plan.Notes, "the broker's cost of "+format.Count(topology.TotalQueues())+" queues is not modelled")
	}
}

// A simulated load needs minLoadMessages messages, and must last minLoadHandlerTimes times the mean
// service time, to give a stable 99th percentile. maxLoadDuration limits both.
const (
	minLoadMessages     = 5000
	minLoadHandlerTimes = 100
	maxLoadDuration     = 7 * 24 * time.Hour
)

// loadDuration returns how long the simulated load lasts. It covers the time before an outage, the outage, and the
// recovery. A load without an outage or a backlog is lengthened until its percentiles are stable, and its
// retries have built up.
func (m *model) loadDuration() time.Duration {
	beforeOutage := outageFault(&m.req).From
	afterOutage := plan.LoadAfterFactor*m.req.Outage + plan.ExtraLoadTime
	minDuration := beforeOutage + m.req.Outage + afterOutage
	if m.req.Outage > 0 || m.req.Backlog > 0 {
		return minDuration
	}
	needed := max(minLoadMessages/m.profile.Load.Rate, minLoadHandlerTimes*m.handlerSeconds())
	affordable := plan.SearchEvents / 2 / plan.EventsPerMessage / m.profile.Load.Rate // a longer load would be scaled down
	needed = max(needed, min(affordable, timeToSample(&m.req, &m.profile.Load, m.profile.Load.Rate, minLoadMessages).Seconds()))
	if _, buildUp := m.steadyState(); !trafficVaries(&m.req) {
		needed = max(needed, steadyStateFactor*buildUp.Seconds())
	}
	return max(minDuration, seconds(min(maxLoadDuration.Seconds(), needed)))
}

// noProfileKey is the path of a recommendation that no --set can apply, such as more brokers.
const noProfileKey = ""

// addSetting recommends a value, in place of an earlier one for the same key.
func (pl *planner) addSetting(path, value, reason string) {
	setting := plan.Setting{Path: path, Value: value, Reason: reason}
	if path != noProfileKey {
		setting.Current = pl.original.ValueText(path)
	}
	pl.plan.Settings = slices.DeleteFunc(pl.plan.Settings, func(s plan.Setting) bool { return s.Path == path })
	pl.plan.Settings = append(pl.plan.Settings, setting)
}
