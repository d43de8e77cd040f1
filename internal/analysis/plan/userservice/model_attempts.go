package userservice

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// attemptModel says how long an attempt takes, and how often one fails outside an outage.
type attemptModel struct {
	success, failure time.Duration // the shortest in any run; 0 if no run timed them
	latency          float64       // seconds for which the service holds a message that has not waited

	failShare           float64
	failShareKnown      bool // otherwise 0 is assumed
	failShareIsMeasured bool // the runs contradict the profile, and decide
}

func calibrateAttempts(req *plan.Request, p *profile.Profile, runs []plan.Throughput) attemptModel {
	var m attemptModel
	var latencies []float64
	for _, t := range runs {
		m.success = shorterTime(m.success, attemptsOf(t.Run).SuccessSeconds)
		m.failure = shorterTime(m.failure, attemptsOf(t.Run).FailureSeconds)
		if u := t.Result.Utilization; u != nil && u.FastestAckSeconds != nil {
			latencies = append(latencies, *u.FastestAckSeconds)
		}
	}
	m.failure = cmp.Or(m.failure, m.success)
	m.latency = m.success.Seconds()
	if len(latencies) > 0 {
		m.latency = slices.Min(latencies)
	}
	m.failShare = p.Service.Dependency.Refused()
	m.failShareKnown = m.failShare > 0 || slices.ContainsFunc(runs, showsFailShare)
	if share, differs := shownFailShare(runs); differs && !req.SetByUser("service.dependency") {
		m.failShare = share
		m.failShareIsMeasured = true
	}
	return m
}

// shorterTime returns the shorter of a time, which may be 0 for none, and one that a run may have measured.
func shorterTime(d time.Duration, measuredSeconds *float64) time.Duration {
	if measuredSeconds == nil {
		return d
	}
	return min(cmp.Or(d, math.MaxInt64), max(plan.MinCallTime, seconds(*measuredSeconds)))
}

// failCost returns the time of a failed attempt as a multiple of a successful one's. Even the
// quickest failure is delivered and published again.
func (m *attemptModel) failCost() float64 {
	const minCost, maxCost = 0.05, 1000
	if m.success == 0 {
		return 1
	}
	return max(minCost, min(maxCost, m.failure.Seconds()/m.success.Seconds()))
}

// attemptsOf returns what a run saw of its service's attempts, which may be nothing.
func attemptsOf(r plan.Run) *result.ServiceAttempts {
	if s := r.Result.Service; s != nil && s.Attempts != nil {
		return s.Attempts
	}
	return &result.ServiceAttempts{}
}

// showsFailShare reports whether a run counted retries that no fault caused.
func showsFailShare(t plan.Throughput) bool {
	return len(t.Result.Faults) == 0 && attemptsOf(t.Run).Retries != nil
}

// shownFailShare returns the share of first attempts that failed in the runs without faults, and
// whether that differs from the share which their dependency refused by more than chance. A service
// may fail by itself, call twice, or repeat a call.
func shownFailShare(runs []plan.Throughput) (share float64, differs bool) {
	var messages, failed, expected float64
	for _, t := range runs {
		if !showsFailShare(t) {
			continue
		}
		offered := float64(t.Result.Messages.Offered)
		messages += offered
		expected += offered * t.Profile.Service.Dependency.Refused()
		if seen := attemptsOf(t.Run).Retries; len(seen) > 0 {
			failed += float64(seen[0].Messages)
		}
	}
	const deviations = 4
	return failed / max(1, messages), math.Abs(failed-expected) > deviations*math.Sqrt(expected)
}
