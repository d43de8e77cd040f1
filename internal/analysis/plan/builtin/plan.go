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
	current  *profile.Profile // original under the planned load
	model    *model           // has the settings chosen so far
	plan     *plan.Plan

	size          sizing    // the chosen workers
	forecast      *Forecast // forecast for the chosen settings
	skippedDelays bool      // findSettings gave up before it had tried all promising retry delays
}

// Build returns the plan for a request. p holds the initial settings, usually those of a measured
// run. Errors wrap ErrRequest, ErrNoMetric or a simulation error. Objectives that cannot be met are
// not an error.
func Build(req plan.Request, p *profile.Profile, c *Calibration) (*plan.Plan, error) {
	if err := CheckRequest(&req); err != nil {
		return nil, err
	}
	if c.MaxRate == 0 {
		return nil, fmt.Errorf("every result %w: rates.applied_per_second", plan.ErrNoMetric)
	}
	pl, throughputProven, err := chooseSettings(req, p, c.forNetwork(p))
	if err != nil {
		return nil, err
	}
	if err := pl.fillPlan(); err != nil {
		return nil, err
	}
	if pl.plan.Met && !throughputProven {
		pl.plan.MarkUndecided(c.untestedReason())
	}
	return pl.plan, nil
}

// chooseSettings finds the settings, and reports whether the runs show that the servers can deliver the
// throughput that those settings need.
//
// The backlog of an outage drains as fast as the servers allow. If no run showed their limit, an
// outage of the database at a constant rate is therefore planned with the highest measured rate as the
// limit, and with no limit only if that plan misses an objective. Other outages are planned without a
// limit, since their workers are often far faster than any run was. The resulting settings are then checked against
// the highest measured rate.
func chooseSettings(req plan.Request, p *profile.Profile, c *Calibration) (pl *planner, throughputProven bool, err error) {
	cappedFirst := req.Outage > 0 && req.OutageOf != plan.OfDependency && !trafficVaries(&req)
	if cappedFirst && !c.hasMeasuredCeiling() {
		if pl, err = findSettings(req, p, c.cappedAtMaxRate()); err != nil || pl.plan.Met {
			return pl, true, err
		}
	}
	pl, err = findSettings(req, p, c)
	switch {
	case err != nil, c.hasMeasuredCeiling():
		return pl, true, err
	case cappedFirst, c.isUntestedRate(pl.model.peakRate() * float64(req.Queues)):
		return pl, false, nil // the capped plan has missed, or no run has reached this rate
	case req.Outage == 0:
		return pl, true, nil
	}
	// The settings are proven only if they also hold at the highest measured rate.
	misses, err := pl.model.copyWith(c.cappedAtMaxRate().sharedBy(req.Queues), pl.model.profile).simulateMisses(plan.SearchEvents)
	return pl, len(misses) == 0, err
}

// findSettings searches for settings within the calibration's server limit. Without a limit, the
// servers keep up with any rate.
//
// It returns the first of retryChoices that meets every objective. If none does, other delays would
// only add retries, so it keeps the current ones.
func findSettings(req plan.Request, p *profile.Profile, c *Calibration) (*planner, error) {
	const maxSearches = 4      // counted separately with and without the breaker, since a search is costly
	searches := map[bool]int{} // by retryChoice.addsBreaker
	skipped := false
	base := newPlanner(req, p, c)
	plain := base.withRetries(retryChoice{})
	for _, choice := range retryChoices(&req, p) {
		pl := plain
		if !choice.isPlain() {
			pl = base.withRetries(choice)
		}
		req.ReportStep(retriesOf(pl.model.profile).String())
		promising, err := pl.isPromising(choice)
		if promising && searches[choice.addsBreaker] == maxSearches {
			skipped = true
		} else if promising {
			searches[choice.addsBreaker]++
			err = pl.search()
		}
		if err != nil || pl.plan.Met {
			return pl, err
		}
	}
	plain.skippedDelays = skipped
	if plain.forecast != nil { // the loop has already searched its workers
		return plain, nil
	}
	err := plain.search()
	return plain, err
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
	pl.planStacks(rate)
	m.calibration = m.calibration.sharedBy(req.Queues)
	m.slowCalibration = m.slowCalibration.sharedBy(req.Queues)
	pl.planLoad(rate)
	return pl
}

// withRetries returns a copy of the planner with a retry choice applied. The copy has its own profile and plan.
func (pl *planner) withRetries(choice retryChoice) *planner {
	other := new(*pl)
	other.model = pl.model.withProfile(new(*pl.model.profile))
	other.plan = new(*pl.plan)
	other.plan.Settings = slices.Clone(pl.plan.Settings)
	other.planRetries(choice)
	return other
}

// search chooses the workers, and judges the settings.
func (pl *planner) search() error {
	if err := pl.planWorkers(); err != nil {
		return err
	}
	pl.plan.Misses = append(pl.model.findMisses(pl.forecast), validationErrors(pl.original, pl.plan)...)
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
		pl.addSetting("", strconv.Itoa(need)+" brokers, each with a database", "one was saturated at "+format.Rate(pl.model.calibration.Ceiling))
	}
}

// planLoad sets the profile to one queue's share of the load, including the outage.
func (pl *planner) planLoad(rate float64) {
	m := pl.model
	if m.profile.Topology.TimeScale != 1 && !pl.req.SetByUser("topology.time_scale") {
		m.profile.Topology.TimeScale = 1
		pl.addSetting("topology.time_scale", "1", "the measured run had shortened retry delays")
	}
	load := &m.profile.Load
	load.Mode = "open"
	load.Shape = nil
	load.Backlog = 0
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

// A simulated load needs minLoadMessages messages, and must last minLoadHandlerTimes times the mean
// service time, to give a stable 99th percentile. maxLoadDuration limits both.
const (
	minLoadMessages     = 5000
	minLoadHandlerTimes = 100
	maxLoadDuration     = 7 * 24 * time.Hour
)

func (m *model) loadDuration() time.Duration {
	minDuration := outageFault(&m.req).From + (1+plan.LoadAfterFactor)*m.req.Outage + plan.ExtraLoadTime
	if m.req.Outage > 0 || m.req.Backlog > 0 {
		return minDuration
	}
	needed := max(minLoadMessages/m.profile.Load.Rate, minLoadHandlerTimes*m.handlerSeconds())
	return max(minDuration, seconds(min(maxLoadDuration.Seconds(), needed)))
}

func (pl *planner) addSetting(path, value, reason string) {
	setting := plan.Setting{Path: path, Value: value, Reason: reason}
	if path != "" {
		setting.Current = pl.original.ValueText(path)
	}
	pl.plan.Settings = append(pl.plan.Settings, setting)
}
