package userservice

import (
	"slices"
	"time"

	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
)

// question is a service as the search sees it. A size is a rung on a ladder of capacities, since the measured curve may end
// below the capacity that a scenario needs, or level off.
type question struct {
	model     *servicemodel.Model
	scenarios []model.Scenario
	ladder    []float64 // the capacity of each size from 1, in messages per second and without the margin

	// choosesRetries is set for an outage at a constant rate. Otherwise the service keeps its retries.
	choosesRetries bool
	keepsCount     bool // size 1 stands for the profile's instances, which need no margin

	verdicts model.Memo[verdictKey, *model.Verdict]
	ends     model.Memo[verdictKey, servicemodel.Prediction] // by count instead of size
	ranges   model.Memo[verdictKey, servicemodel.Range]      // likewise
}

type verdictKey struct {
	retries  string
	size     int
	scenario int
	in       model.Case
}

// ladderOf returns capacities from low to high. It has that of each count, so that the search finds the fewest instances.
func ladderOf(curve *servicemodel.Curve, low, high float64) []float64 {
	const ratio = 1.002
	const roundingError = 1e-12

	ladder := []float64{low}
	for capacity := high; capacity > low; capacity /= ratio {
		ladder = append(ladder, capacity)
	}
	for n := 1; n <= servicemodel.MaxInstances && curve.CapacityOf(n) < (1+curve.Margin)*high; n++ {
		if capacity := curve.CapacityOf(n) / (1 + curve.Margin + roundingError); capacity > low {
			ladder = append(ladder, capacity)
		}
	}
	slices.Sort(ladder)
	return slices.Compact(ladder)
}

// search searches from the service's current retries.
func (q *question) search(onStep func(string)) (*solve.Search, error) {
	current := q.model.Retries.CurrentWithKnownAttempts()
	first := solve.Design{OutlastsOutage: q.choosesRetries && q.model.Queues.BlocksDelays(current.Delays)}
	return solve.Run(q, solve.Question{
		Scenarios: len(q.scenarios),
		Designs:   []solve.Design{first},
		Fallbacks: q.otherDelays(),
		Survives:  current.LongestSurvivedOutage(),
		OnDesign: func(d solve.Design) {
			if q.choosesRetries {
				onStep(q.retriesOf(d).String())
			}
		},
	})
}

// otherDelays returns all that the service may have. Its runs do not show which delay causes a miss, and a step towards
// the right ones may look worse.
func (q *question) otherDelays() []solve.Design {
	if !q.choosesRetries {
		return nil
	}
	current := q.usableDelays()
	hasOneDelay := len(model.DistinctDelays(current)) == 1
	return slices.DeleteFunc(solve.EveryDelays(current), func(d solve.Design) bool {
		return q.model.Queues.BlocksDelays(d.Delays) || (hasOneDelay && len(d.Delays) > 1)
	})
}

// Sizes implements solve.Model.
func (q *question) Sizes(solve.Design) []solve.Range {
	return []solve.Range{{Least: 1, Most: len(q.ladder), Current: 1}}
}

// Handlers implements solve.Model. It returns instances.
func (q *question) Handlers(_ solve.Design, _, size int) int { return q.sizing(size).count }

// sizing returns the instances of a size.
func (q *question) sizing(size int) sizing {
	current := q.model.Profile.Service.Count
	if q.keepsCount && size == 1 {
		return sizing{count: current}
	}

	found := sizeFor(&q.model.Curve, q.ladder[size-1])
	if q.choosesRetries {
		found.count = max(found.count, current)
	}
	return found
}

// IsFixed implements solve.Model.
func (q *question) IsFixed(int, string) bool { return !q.choosesRetries }

// Steps implements solve.Model.
func (q *question) Steps(r solve.Remedy, at *solve.Obstacle) []solve.Design {
	if r == solve.MoreAttempts && at.Delays == nil {
		return at.With(func(d *solve.Design) { d.OutlastsOutage = true })
	}
	if r.Key() != model.TiersKey {
		return nil
	}

	// A service with one delay may have no way to add another, as with a single dead-letter route.
	current := q.usableDelays()
	if r == solve.LongerLastDelay && len(model.DistinctDelays(current)) == 1 {
		r = solve.SingleDelay
	}
	const hasOutage = true
	return solve.NextDelays(r, at, current, hasOutage, func(d solve.Design) bool { return !q.model.Queues.BlocksDelays(d.Delays) })
}

// usableDelays returns the current delays or, if there are none or they block each other, a single one.
func (q *question) usableDelays() []time.Duration {
	switch current := q.model.Retries.Current.Delays; {
	case len(current) == 0:
		return solve.RoundDelays[:1]
	case q.model.Queues.BlocksDelays(current):
		return []time.Duration{slices.Max(current)}
	default:
		return current
	}
}

// retriesOf returns the retries of a design. Any but the current ones have enough attempts to outlast every outage.
func (q *question) retriesOf(d solve.Design) model.Retries {
	m := q.model
	r := m.Retries.CurrentWithKnownAttempts()
	if d.Delays == nil && !d.OutlastsOutage {
		return r
	}

	r.Delays = d.Delays
	if d.Delays == nil {
		r.Delays = q.usableDelays()
	}
	failShare := m.WorstCaseOf(servicemodel.Episode{FailShare: m.Attempts.FailShare}).FailShare
	for _, s := range q.scenarios {
		r.Attempts = min(model.MaxAttempts, max(r.Attempts, model.EnoughAttempts(r.Delays, s.Outage, s.Rate, failShare)))
	}
	return r
}
