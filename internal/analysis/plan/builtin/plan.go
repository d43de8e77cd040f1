// Package builtin plans the built-in workers: how many a load needs, how long a backlog takes to
// drain, what an outage does, and which limit is reached first.
//
// Calibrate extracts handler and server times from runs, Predict simulates any profile with those
// times, and Build searches for the settings that meet the objectives. Each figure comes from both
// the simulation in package sim and the formulas in package queueing, and disagreements are
// reported. docs/reference/plan.md lists what the model ignores.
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

// planner holds the state for building one plan.
type planner struct {
	req             plan.Request
	workload        *plan.Workload
	calibration     *Calibration
	slowCalibration *Calibration     // calibration, slowed by its safetyMargin
	original        *profile.Profile // the profile before the plan's changes
	current         *profile.Profile // original under the planned load
	planned         *profile.Profile // the planned profile of one queue
	plan            *plan.Plan

	forecast *Forecast // forecast for the chosen settings
	// prefetchHeadroom is the prefetch beyond one message per handler. Its unit is the number of
	// messages that a worker finishes during the round trip of an ack.
	prefetchHeadroom int
	skippedDelays    bool // the search gave up before it had tried all that were promising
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
// limit, since their workers are often far faster than any run was, and are then tried with it.
func chooseSettings(req plan.Request, p *profile.Profile, c *Calibration) (pl *planner, throughputProven bool, err error) {
	cappedFirst := req.Outage > 0 && req.OutageOf != plan.OfDependency && !varies(&req)
	if cappedFirst && !c.hasMeasuredCeiling() {
		if pl, err = findSettings(req, p, c.cappedAtMaxRate()); err != nil || pl.plan.Met {
			return pl, true, err
		}
	}
	pl, err = findSettings(req, p, c)
	switch {
	case err != nil, c.hasMeasuredCeiling():
		return pl, true, err
	case cappedFirst, c.isUntestedRate(pl.peakRate() * float64(req.Queues)):
		return pl, false, nil
	case req.Outage == 0:
		return pl, true, nil
	}
	misses, err := pl.copyWith(c.cappedAtMaxRate().sharedBy(req.Queues), pl.planned).simulateMisses(plan.SearchEvents)
	return pl, len(misses) == 0, err
}

// peakRate returns the highest rate, in messages per second, that the plan needs from one queue. A
// backlog drains at the queue's full capacity.
func (pl *planner) peakRate() float64 {
	if pl.req.Backlog > 0 {
		return pl.attemptCapacity() / pl.attemptRate(1)
	}
	if varies(&pl.req) {
		return min(pl.highestRate(), pl.capacity()) / pl.totalQueues()
	}
	return pl.planned.Load.Rate * slices.Max(append([]float64{1}, pl.req.Day...))
}

// findSettings searches for settings within the calibration's server limit. Without a limit, the
// servers keep up with any rate.
//
// It returns the first of retryChoices that meets every objective. If none does, other delays would
// only add retries, so it keeps the current ones.
func findSettings(req plan.Request, p *profile.Profile, c *Calibration) (*planner, error) {
	const maxSearches = 4 // without the breaker, and with it; a promising choice that fails is rare and costly
	searches := map[bool]int{}
	skipped := false
	base := newPlanner(req, p, c)
	plain := base.withRetries(retryChoice{})
	for _, choice := range retryChoices(&req, p) {
		pl := plain
		if !choice.isPlain() {
			pl = base.withRetries(choice)
		}
		req.ReportStep(retriesOf(pl.planned).String())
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
	if plain.forecast != nil {
		return plain, nil
	}
	err := plain.search()
	return plain, err
}

// newPlanner returns a planner for the request's load, with the current workers and retries.
func newPlanner(req plan.Request, p *profile.Profile, c *Calibration) *planner {
	pl := &planner{
		req:             req,
		workload:        plan.WorkloadOf(&req),
		calibration:     c,
		slowCalibration: c.slowedBy(1 + c.safetyMargin()),
		original:        p,
		planned:         new(*p),
		plan:            plan.New(req),
	}
	rate := neededRate(&req, pl.workload)
	pl.planStacks(rate)
	pl.calibration = pl.calibration.sharedBy(req.Queues)
	pl.slowCalibration = pl.slowCalibration.sharedBy(req.Queues)
	pl.planLoad(rate)
	pl.current = pl.planned
	return pl
}

// withRetries returns a planner with a profile and a plan of its own.
func (pl *planner) withRetries(choice retryChoice) *planner {
	other := pl.copyWith(pl.calibration, new(*pl.planned))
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
	pl.plan.Misses = append(pl.findMisses(pl.forecast), validationErrors(pl.original, pl.plan)...)
	pl.plan.Met = len(pl.plan.Misses) == 0
	return nil
}

// copyWith returns a planner for the same request with another calibration or other settings.
func (pl *planner) copyWith(c *Calibration, p *profile.Profile) *planner {
	other := *pl
	other.calibration = c
	other.planned = p
	return &other
}

// pessimisticCase returns the planner with handlers and servers slowed by the margin.
func (pl *planner) pessimisticCase() *planner {
	return pl.copyWith(pl.slowCalibration, slowerWork(pl.planned, 1+pl.calibration.safetyMargin()))
}

// planStacks determines how many broker and database pairs the load needs. It adds stacks only if a run
// saturated a server.
func (pl *planner) planStacks(rate float64) {
	if !pl.calibration.hasMeasuredCeiling() {
		return
	}
	need := int(math.Ceil(pl.attemptRate(rate) / (plan.MaxUtilisation * pl.slowCalibration.Ceiling)))
	if need > pl.req.Stacks && pl.req.Backlog == 0 { // a backlog stays on the broker that has it
		pl.plan.Asked.Stacks = need
		pl.addSetting("", strconv.Itoa(need)+" brokers, each with a database", "one was saturated at "+format.Rate(pl.calibration.Ceiling))
	}
}

// totalQueues returns the number of work queues that share the load.
func (pl *planner) totalQueues() float64 { return float64(pl.plan.Asked.Stacks * pl.plan.Asked.Queues) }

// planLoad sets the profile to one queue's share of the load, including the outage.
func (pl *planner) planLoad(rate float64) {
	if pl.planned.Topology.TimeScale != 1 && !pl.req.SetByUser("topology.time_scale") {
		pl.planned.Topology.TimeScale = 1
		pl.addSetting("topology.time_scale", "1", "the measured run had shortened retry delays")
	}
	load := &pl.planned.Load
	load.Mode = "open"
	load.Shape = nil
	load.Backlog = 0
	pl.plan.Asked.Arrivals = cmp.Or(pl.workload.Arrivals, pl.plan.Asked.Arrivals)
	load.Arrivals = pl.plan.Asked.Arrivals
	load.Rate = rate / pl.totalQueues()
	pl.planned.Faults = nil
	if pl.req.Outage > 0 {
		pl.planned.Faults = []profile.Fault{outageFault(&pl.req)}
	}
	if !pl.req.SetByUser("load.warmup") {
		load.Warmup = 0
	}
	if !pl.req.SetByUser("load.duration") {
		load.Duration = pl.loadDuration()
	}
	if !pl.req.SetByUser("drain.timeout") {
		pl.planned.Drain.Timeout = plan.DrainTimeoutFor(pl.planned.Topology.LongestDelay())
	}
	if !pl.req.SetByUser("seed") {
		// A plan must hold for any messages, so each simulated run gets a seed of its own.
		pl.planned.Seed = 0
	}
}

// A simulated load needs minLoadMessages messages, and must last minLoadHandlerTimes times the mean
// service time, to give a stable 99th percentile. maxLoadDuration limits both.
const (
	minLoadMessages     = 5000
	minLoadHandlerTimes = 100
	maxLoadDuration     = 7 * 24 * time.Hour
)

func (pl *planner) loadDuration() time.Duration {
	aroundOutage := outageFault(&pl.req).From + (1+plan.LoadAfterFactor)*pl.req.Outage + plan.ExtraLoadTime
	if pl.req.Outage > 0 || pl.req.Backlog > 0 {
		return aroundOutage
	}
	return max(aroundOutage, seconds(min(maxLoadDuration.Seconds(), max(minLoadMessages/pl.planned.Load.Rate, minLoadHandlerTimes*pl.handlerSeconds()))))
}

func (pl *planner) addSetting(path, value, reason string) {
	setting := plan.Setting{Path: path, Value: value, Reason: reason}
	if path != "" {
		setting.Current = pl.original.ValueText(path)
	}
	pl.plan.Settings = append(pl.plan.Settings, setting)
}
