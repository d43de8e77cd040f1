package builtin

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// missKind says which requirement a miss breaks. All but missedObjective and slowDrain are implied in every plan.
type missKind uint8

const (
	missedObjective missKind = iota + 1
	slowDrain
	overloaded
	highUtilisation // only a search minds it
	publishersBehind
	consumerTimeout
	tooManyConnections
	parksValid
	parksHopeless // messages of a class that can never succeed
	leavesQueued
	neverRecovers
)

// missKey is the same for the misses of one requirement.
type missKey struct {
	kind      missKind
	objective profile.Threshold // for missedObjective
}

// miss is a requirement that settings do not meet.
type miss struct {
	missKey

	class       string  // of the objective; "" for the total
	figure      float64 // infinite if there is none, such as the time of a drain that never ends
	limit       float64
	isUncertain bool    // the simulation has too few messages of the class
	causes      []cause // one for each class or item that has a part in it
	text        string  // for the reader only
}

func impliedMiss(kind missKind, figure, limit float64, text string, causes ...cause) miss {
	return miss{missKey: missKey{kind: kind}, figure: figure, limit: limit, text: text, causes: causes}
}

// concern is the sort of figure that a miss is about.
type concern uint8

const (
	aboutNothingToChange concern = iota
	aboutAge                     // how long a message takes
	aboutProgress                // how fast many messages are finished
	aboutRetries
	aboutParking
)

func (m *miss) concern() concern {
	switch m.kind {
	case missedObjective:
		return concernOf(m.objective)
	case parksValid:
		return aboutParking
	case parksHopeless, publishersBehind, 0:
		return aboutNothingToChange
	default:
		return aboutProgress
	}
}

func concernOf(t profile.Threshold) concern {
	_, path := result.SplitClass(t.Path)
	startsWith := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(path, prefix) })
	}

	switch isLowerLimit := t.Op == ">" || t.Op == ">="; {
	case isLowerLimit && startsWith("rates.applied", "messages.applied"):
		return aboutProgress
	case isLowerLimit:
		return aboutNothingToChange
	case startsWith("latency_seconds.", plan.OldestPath):
		return aboutAge
	case startsWith("oldest_age_seconds.", plan.DrainPath, plan.RecoveryPath, "retry_storm.outcome", "retry_storm.area", "retry_storm.debt", "messages.queued_at_end"):
		return aboutProgress
	case startsWith("retry_storm.", "messages.retries_scheduled", "messages.delivered"):
		return aboutRetries
	case startsWith(plan.ParkedPath):
		return aboutParking
	default:
		return aboutNothingToChange
	}
}

// findMisses returns the requirements that a forecast misses. Besides the explicit objectives, the settings
// must keep up with the load, recover from the outage, and park no message for lack of retries.
func findMisses(m *model, f *Forecast) []miss {
	return append(missesByFormula(m), missesBySimulation(m, f)...)
}

func missesBySimulation(m *model, f *Forecast) []miss {
	misses := missedObjectives(m, f)
	isOverloaded := m.utilisationAt(m.profile.Load.Rate) >= 1
	if m.req.Backlog > 0 && !isOverloaded {
		misses = append(misses, missedDrain(m.drainTime(f), m.req.Within)...)
	}
	if m.req.Within > 0 && m.req.Outage > 0 {
		misses = append(misses, missedDrain(m.outageDrain(f), m.req.Within)...)
	}
	misses = append(misses, missesByParking(m, f)...)
	misses = append(misses, missedByOverdue(m, f)...)

	end := levelsAt(f.FirstRun, f.loadEnd())
	switch queued := f.Result.Messages.QueuedAtEnd; {
	case isOverloaded: // missesByFormula has reported that, and the cases below would only be its symptoms
	case queued > 0:
		text := fmt.Sprintf("messages are still queued %s after the load has ended", result.DurationText(m.profile.Drain.Timeout.Seconds()))
		misses = append(misses, impliedMiss(leavesQueued, float64(queued), 0, text))
	// With few messages, a low throughput may be noise, so there must be a backlog too.
	case f.Result.RetryStorm.Outcome == result.StormMetastable && end.Ready+end.Unacked > int64(m.profile.TotalHandlers()):
		misses = append(misses, impliedMiss(neverRecovers, math.Inf(1), 0, "throughput does not recover after the outage while the load lasts"))
	}
	return misses
}

// judgeObjectives evaluates the objectives against a forecast, which a plan gives the parked messages of a day.
func judgeObjectives(m *model, f *Forecast) []result.ThresholdOutcome {
	judged := f.Result
	if m.run == nil {
		judged = withParkedOfADay(m, judged)
	}

	outcomes := evaluatePredicted(m.req.SLOs, judged)
	plan.SpareAbsentClasses(outcomes, f.Result)
	return outcomes
}

func missedObjectives(m *model, f *Forecast) (misses []miss) {
	for i, outcome := range judgeObjectives(m, f) {
		t := m.req.SLOs[i]
		for _, text := range plan.MissedObjectives([]result.ThresholdOutcome{outcome}, "expected") {
			class, _ := result.SplitClass(t.Path)
			misses = append(misses, miss{
				missKey: missKey{missedObjective, t}, class: class, figure: orInfinite(outcome.Observed), limit: t.Value,
				isUncertain: plan.HasTooFewSamples(t, f.Result), text: text,
			})
		}
	}
	return misses
}

func missedDrain(drain *float64, within time.Duration) (misses []miss) {
	for _, text := range plan.MissedDrain(drain, within) {
		misses = append(misses, impliedMiss(slowDrain, orInfinite(drain), within.Seconds(), text))
	}
	return misses
}

func orInfinite(x *float64) float64 {
	if x == nil {
		return math.Inf(1)
	}
	return *x
}

// missesByParking returns the misses for messages that run out of retries.
func missesByParking(m *model, f *Forecast) (misses []miss) {
	if m.run != nil && m.run.allowsParked {
		return nil
	}

	parked := m.req.WronglyParked(f.Result)
	parksOthers := !slices.Contains(m.hopeless, true)
	for i, class := range f.FirstRun.ByClass() {
		switch exhausted := exhaustedIn(class); {
		case exhausted == 0 || parked == 0:
		case m.hopeless[i]:
			misses = append(misses, impliedMiss(parksHopeless, float64(exhausted), 0, hopelessText(m.profile, i)))
		default:
			parksOthers = true
		}
	}

	if parked > 0 && parksOthers {
		return append(misses, impliedMiss(parksValid, float64(parked), 0, parkedText(m, f)))
	}
	if perDay := innocentParkedPerDay(m, f); perDay >= 1 && m.run == nil {
		text := fmt.Sprintf("about %s valid messages a day are parked after their last retry: %s", format.Count(perDay), poisonCause)
		return append(misses, impliedMiss(parksValid, perDay, 0, text))
	}
	return misses
}

// exhaustedIn is plan.Exhausted for one simulated run.
func exhaustedIn(o *sim.Result) int64 {
	r := &result.Result{}
	r.Messages.ParkedByReason = parkedByReason(o)
	return plan.Exhausted(r)
}

// screen returns the misses for which a search need not simulate.
func screen(m *model) []miss {
	b := m.workerBound()
	if u := m.attemptRate(m.profile.Load.Rate) / b.rate; u > plan.MaxUtilisation {
		text := fmt.Sprintf("utilization is %s, above %s", format.Percent(u), format.Percent(plan.MaxUtilisation))
		return []miss{impliedMiss(highUtilisation, u, plan.MaxUtilisation, text, causeAt(b.stage, b.item))}
	}
	return missesByFormula(m)
}

// missesByFormula returns the misses that need no simulation.
func missesByFormula(m *model) (misses []miss) {
	load := &m.profile.Load
	if b := m.tightestBound(); m.attemptRate(m.backlogFactor*load.Rate) >= b.rate {
		how := "without bound"
		if trafficVaries(&m.req) {
			how = "too fast in the peak"
		}
		text := fmt.Sprintf("the queue grows %s: the limit of %s is %s", how, b.name, format.Rate(m.totalQueues()*b.rate/m.attemptRate(1)))
		misses = append(misses, impliedMiss(overloaded, m.attemptRate(load.Rate)/b.rate, 1, text, b.cause()))
	}

	if limit := m.calibration.maxPublishRate(m.profile); load.Rate >= limit {
		text := fmt.Sprintf("the publishers fall behind: the limit of load.confirm_window=%d is %s; raise it, or load.publishers",
			load.ConfirmWindow, format.Rate(m.totalQueues()*limit))
		misses = append(misses, impliedMiss(publishersBehind, load.Rate, limit, text, causeAt(sim.InPublisher, 0)))
	}

	misses = append(misses, missedHoldLimit(m)...)

	if free := m.calibration.freeConnections(); m.profile.NeedsDatabase() && free > 0 && m.databaseConnections() > free {
		text := fmt.Sprintf("handlers open %d database connections, too many for max_connections=%d: lower workers.pool_size",
			m.databaseConnections(), m.calibration.maxConnections)
		misses = append(misses, impliedMiss(tooManyConnections, float64(m.databaseConnections()), float64(free), text, causeAt(sim.AtPool, 0)))
	}
	return misses
}
