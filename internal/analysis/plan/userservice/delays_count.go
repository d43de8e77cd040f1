package userservice

import (
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// This file finds the instances for an outage at a constant rate, together with their retry settings. The first of
// three stages that succeeds gives the answer:
//
//  1. The profile's own count, if some retry settings meet the objectives with it.
//  2. The fewest instances that meet them with the margin, which is spare capacity in case they are slower than measured.
//  3. The fewest instances that do as well as the highest count, without a margin.
//
// Candidates are compared by their verdict. From worst to best, the objectives are missed throughout the predicted
// range, met at its good end, met usually, or met throughout.

// searchCountsAndRetries keeps the profile's instances if some retry settings meet the objectives with them. Otherwise
// it adds the fewest that do so with the margin or, failing that, come closest. It returns the zero candidate if no
// count keeps up with the rate.
func searchCountsAndRetries(m *Model, req *plan.Request) (first candidate, err error) {
	counts := slices.DeleteFunc(countsToTry(m, req), func(n int) bool { return req.Rate > plan.MaxUtilisation*m.curve.capacityOf(n) })
	if len(counts) == 0 {
		return candidate{}, nil
	}

	search := func(n int) (candidate, error) { return searchRetries(m, req, outageScenario(m, req, n, req.Outage)) }
	keepsUp := counts[0] == m.profile.Service.Count
	if keepsUp {
		if first, err = search(counts[0]); err != nil || first.verdict == metThroughout || len(counts) == 1 {
			return first, err
		}
	}

	if best, err := searchWithMargin(m, req); err != nil || best.hasMargin {
		return best, err
	}

	if !keepsUp {
		if first, err = search(counts[0]); err != nil {
			return candidate{}, err
		}
	}
	return searchWithoutMargin(first, counts, search)
}

// searchWithMargin sizes a fleet for each of retriesToTry. It uses the search for varying traffic, on a day of constant
// load, so that a user gets the same count with and without `--day 1`. That search simulates messages in bundles. So the
// result is the smallest fleet that also meets the objectives in a simulation of each message, or the zero candidate.
//
// Later settings are further from the current ones, and often cause a far larger storm for a few instances less. So
// they win only if they save more capacity than two runs differ by.
func searchWithMargin(m *Model, req *plan.Request) (best candidate, err error) {
	day := constantDay(req)
	toBeat := day.plentyCapacity()
	for _, retries := range retriesToTry(m, req) {
		req.ReportStep(retries.String())
		size, err := searchFleetBelow(m.withRetries(retries), day, toBeat)
		if err != nil {
			return candidate{}, err
		}
		if !size.hasMargin {
			continue
		}

		scenario := outageScenario(m, req, size.count, req.Outage)
		scenario.Retries = retries
		tried, err := judgeCandidate(m, req, scenario)
		if err != nil {
			return candidate{}, err
		}
		if tried.verdict != metThroughout {
			continue
		}

		toBeat = size.neededCapacity / (1 + plan.MinMargin)
		if !best.hasMargin || size.count < best.Median.Scenario.Instances {
			best = tried
			best.hasMargin = true
		}
	}

	return best, nil
}

// searchFleetBelow is searchFleet if a capacity is enough in the worst case. Otherwise it returns the zero sizing, at
// the cost of at most one simulation for each moment of the outage.
func searchFleetBelow(m *Model, w *workload, capacity float64) (sizing, error) {
	if w.RateAfter > plan.MaxUtilisation*capacity {
		return sizing{}, nil
	}
	outage := w.req.Outage.Seconds()
	if isEnough, err := allMeet(m, w.req, w.worstCaseScenarios(m, capacity, outage)); err != nil || !isEnough {
		return sizing{}, err
	}
	return searchFleet(m, w, outage)
}

// searchWithoutMargin returns the lowest count that does as well as the last of counts. first is the candidate for
// the first of them. If both miss throughout, it returns the closest miss of the last.
func searchWithoutMargin(first candidate, counts []int, search func(instances int) (candidate, error)) (candidate, error) {
	if first.verdict == metThroughout || len(counts) == 1 {
		return first, nil
	}

	most := slices.Max(counts)
	best, err := search(most)
	switch {
	case err != nil:
		return candidate{}, err
	case first.mayMeetObjectives() && first.verdict >= best.verdict:
		return first, nil
	case !best.mayMeetObjectives():
		return best, nil
	}

	// doesAsWell also keeps the candidate in best. Counts only fall from the first success, so best ends as the lowest.
	doesAsWell := func(n int) (bool, error) {
		tried, err := search(n)
		if err != nil || tried.verdict < best.verdict {
			return false, err
		}
		best = tried
		return true, nil
	}

	for i, n := range counts[1:] {
		ok, err := doesAsWell(n)
		if ok {
			_, err = narrowCount(counts[i], n, doesAsWell)
		}
		if ok || err != nil {
			return best, err
		}
	}
	return best, nil
}

// countReason says why the candidate's count is recommended.
func (c *candidate) countReason(m *Model) string {
	if c.hasMargin {
		return m.curve.sizingReason(sizing{hasMargin: true}, "meets every objective with these delays")
	}
	return "the minimum that keeps up, and with which some delays meet every objective"
}

// constantDay returns the workload of a request for a constant rate, as if it had --day 1.
func constantDay(req *plan.Request) *workload {
	day := withoutStormObjective(req)
	day.Day = []float64{1}
	return &workload{plan.WorkloadOf(day), day}
}

// withoutStormObjective returns a copy of a request for judging a margin. Slower instances do not raise the storm, and
// only a simulation of each message predicts it.
func withoutStormObjective(req *plan.Request) *plan.Request {
	other := *req
	other.SLOs = slices.DeleteFunc(slices.Clone(req.SLOs), func(t profile.Threshold) bool { return t.Path == plan.StormPath })
	return &other
}

// withRetries returns a copy of the model whose scenarios have other retry settings.
func (m *Model) withRetries(retries plan.Retries) *Model {
	other := *m
	other.outage.retries = retries
	return &other
}

// countsToTry returns instance counts in ascending order. The first is the profile's service.count, raised if it does
// not keep up. Each further count is twice the previous one, as long as that adds capacity. Instances are added only
// if a run saturated the service, and the user has not set the count.
func countsToTry(m *Model, req *plan.Request) []int {
	n := m.profile.Service.Count
	mayAdd := m.curve.anySaturated() && !req.SetByUser(countKey)
	if needed := req.Rate / plan.MaxUtilisation; mayAdd && m.curve.capacityOf(n) < needed {
		n = max(n, m.curve.sizeFor(needed).count)
	}

	counts := []int{n}
	for mayAdd && m.curve.capacityOf(min(maxInstances, 2*n)) > m.curve.capacityOf(n) {
		n = min(maxInstances, 2*n)
		counts = append(counts, n)
	}
	return counts
}
