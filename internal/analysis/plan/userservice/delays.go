package userservice

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// This file plans the retry settings for an outage at a constant rate.

func (a *Answer) planRetries() error {
	m := a.model
	a.addRetryCaveats()
	if !m.attempts.wereTimed() || m.outage.behaviour != returnsAfterDelays {
		a.requestOutage(whyRetriesAreUnknown(m))
		return nil
	}

	best, err := searchCountsAndRetries(m, &a.req)
	if err != nil {
		return err
	}
	if err := a.addCurrentRow(); err != nil {
		return err
	}

	if best.mayMeetObjectives() {
		err = a.recommendRetries(&best)
	} else {
		err = a.explainMissedRetries(&best.Median)
	}

	if err != nil {
		return err
	}

	if !m.curve.anySaturated() {
		a.Certainty.AddCaveat("no run saturated the service, so it may drain sooner, with a larger storm; add a run with load.backlog")
	}

	difference, err := a.compareWithOutageRuns()
	if difference != "" {
		a.distrustModel(difference)
	}
	if delays := m.retries.current.Delays; m.queues.blocksDelays(delays) {
		a.distrustModel(blockedDelaysText(delays) + ", and no run has had a single delay")
	}
	return err
}

// outageScenario returns an outage at the request's rate, for n instances with their current retry
// settings.
func outageScenario(m *Model, req *plan.Request, n int, outage time.Duration) Scenario {
	length := plan.BeforeOutage + (1+plan.LoadAfterFactor)*outage + plan.ExtraLoadTime
	s := m.newScenario(n, plan.ConstantTraffic(req.Rate, length), req.Arrivals)
	s.Outage = Outage{From: plan.BeforeOutage.Seconds(), For: outage.Seconds()}
	s.Retries = m.retries.currentWithKnownAttempts()
	return s
}

// candidate is the prediction for one choice of instances and retry settings, with its verdict. The
// zero value means that there is no such choice, and has the verdict missedThroughout.
type candidate struct {
	Range

	verdict rangeVerdict // ordered: missedThroughout < metAtGoodEnd < metUsually < metThroughout

	hasMargin bool // the instances were sized to be enough even if they are slower by the margin
}

// mayMeetObjectives reports whether the objectives hold in some part of the range.
func (c *candidate) mayMeetObjectives() bool { return c.verdict > missedThroughout }

// retriesToTry returns the current settings, and then every alternative that the service can have. If
// the current delays block each other, it returns only the alternatives, those with the longest first delay first.
func retriesToTry(m *Model, req *plan.Request) (settings []plan.Retries) {
	current := m.retries.currentWithKnownAttempts()
	lists := plan.AlternativeDelays(current.Delays)
	if m.queues.blocksDelays(current.Delays) {
		slices.SortStableFunc(lists, func(a, b []time.Duration) int { return cmp.Compare(b[0], a[0]) })
	} else {
		settings = append(settings, current)
	}

	// A service that retries by rejecting has one dead-letter route, and so cannot add a delay.
	oneDelay := m.queues.onlyRejects && len(plan.DistinctDelays(current.Delays)) == 1
	for _, delays := range lists {
		allowsSeveral := !oneDelay && !m.queues.blocksDelays(delays)
		if len(delays) == 1 || allowsSeveral {
			settings = append(settings, withEnoughAttempts(m, req, delays))
		}
	}
	return slices.CompactFunc(settings, plan.Retries.Equal)
}

// searchRetries tries each of retriesToTry in a scenario, and returns the first with the best
// verdict. If all miss throughout, it returns the closest miss.
func searchRetries(m *Model, req *plan.Request, scenario Scenario) (best candidate, err error) {
	for i, retries := range retriesToTry(m, req) {
		req.ReportStep(retries.String())
		scenario.Retries = retries
		tried, err := judgeCandidate(m, req, scenario)
		if err != nil {
			return candidate{}, err
		}
		if tried.verdict == metThroughout {
			return tried, nil
		}

		if i == 0 || tried.isBetterThan(&best) {
			best = tried
		}
	}

	return best, nil
}

// judgeCandidate predicts and judges a scenario. For a clear miss, it fills in only the Median.
func judgeCandidate(m *Model, req *plan.Request, scenario Scenario) (candidate, error) {
	usual, err := Predict(m, scenario)
	if err != nil {
		return candidate{}, err
	}
	if !nearlyMeets(req, usual) {
		return candidate{Range: Range{Median: usual}, verdict: missedThroughout}, nil
	}
	predicted, err := PredictRange(m, scenario)
	return candidate{Range: predicted, verdict: judgeRange(req, &predicted)}, err
}

// withEnoughAttempts returns retry settings with the given delays, and enough attempts to outlast
// the outage.
func withEnoughAttempts(m *Model, req *plan.Request, delays []time.Duration) plan.Retries {
	failShare := m.worstCaseOf(Scenario{FailShare: m.attempts.failShare}).FailShare
	current := min(plan.MaxAttempts, m.retries.currentWithKnownAttempts().Attempts)
	return plan.Retries{Delays: delays, Attempts: max(current, plan.EnoughAttempts(delays, req.Outage, req.Rate, failShare))}
}

// nearlyMeets reports whether a prediction meets the objectives, or would if its figures were a
// quarter lower. Only then is it worth predicting the whole range, since another seed may meet
// them.
func nearlyMeets(req *plan.Request, p Prediction) bool {
	const share = 0.75
	better := p
	better.OldestAgeMaxSeconds = result.Number(share * *p.OldestAgeMaxSeconds)
	better.PeakReturnsPerSecond = result.Number(share * *p.PeakReturnsPerSecond)
	// Parked gets one more message of slack, since no factor would bring a small count to 0.
	better.Parked = result.Number(max(0, share*(*p.Parked)-1))
	better.queueWait = result.Number(share * *p.queueWait)
	better.queueLength = result.Number(share * *p.queueLength)
	return meetsObjectives(req, &p) || meetsObjectives(req, &better)
}

// isBetterThan reports whether c meets the objectives in more of its range. Of two candidates that
// miss throughout, the better one parks fewer messages, or as many with a lower oldest age.
func (c *candidate) isBetterThan(other *candidate) bool {
	if c.verdict != missedThroughout || other.verdict != missedThroughout {
		return c.verdict > other.verdict
	}
	a := &c.Median
	b := &other.Median
	return cmp.Or(cmp.Compare(*a.Parked, *b.Parked), cmp.Compare(*a.OldestAgeMaxSeconds, *b.OldestAgeMaxSeconds)) < 0
}

// addCurrentRow adds the row for the service's current retry settings.
func (a *Answer) addCurrentRow() error {
	row, predicted, err := a.predictCurrentRetries(a.model.profile.Service.Count)
	for _, limit := range append(predicted.Median.limits.exceededBy(&predicted.Median), predicted.Greatest.unsimulatedLimit) {
		if limit != "" {
			a.Notes = append(a.Notes, "with the current settings, "+limit)
		}
	}
	a.Retries = append(a.Retries, row)
	return err
}

// predictCurrentRetries predicts n instances with the service's current retry settings. The row has no figures if
// the instances do not keep up, or if the delays block each other.
//
// The service's limit of attempts may be unknown. If the runs saw 4 attempts, the row then shows 4 or more, and the
// simulation never gives up on a message. If the outage uses up those 4, the row leaves the parked messages unknown.
func (a *Answer) predictCurrentRetries(n int) (row plan.RetryRow, predicted Range, err error) {
	m := a.model
	shown := outageScenario(m, &a.req, n, a.req.Outage)
	simulated := shown
	simulated.Retries = m.outage.retries // the same, but with plan.MaxAttempts for an unknown limit
	if a.req.Rate < shown.Capacity && !m.queues.blocksDelays(shown.Retries.Delays) {
		predicted, err = PredictRange(m, simulated)
	}

	assumesMoreAttempts := shown.Retries.Attempts < simulated.Retries.Attempts
	if assumesMoreAttempts && shown.Retries.FailuresIn(a.req.Outage) >= shown.Retries.Attempts {
		for _, p := range []*Prediction{&predicted.Median, &predicted.Least, &predicted.Greatest} {
			p.Parked = nil
		}
	}
	row = m.retryRow("current", shown, &predicted)
	return row, predicted, err
}

func (m *Model) retryRow(name string, s Scenario, r *Range) plan.RetryRow {
	row := s.Retries.Row(name, s.Instances)
	row.OrMoreAttempts = m.retries.attemptsAreUnknown()
	row.Simulated = r.Median.Figures
	row.Least = r.Least.Figures
	row.Greatest = r.Greatest.Figures
	return row
}

// recommendRetries recommends the instances and the retry settings of the best candidate.
func (a *Answer) recommendRetries(best *candidate) error {
	m := a.model
	scenario := best.Median.Scenario
	current := m.retries.currentWithKnownAttempts()
	moreInstances := scenario.Instances != m.profile.Service.Count
	a.setPrediction(&best.Range)

	if scenario.Retries.Equal(current) {
		a.doubtUnseenDelays()
	}
	if moreInstances || !scenario.Retries.Equal(current) {
		a.Retries = append(a.Retries, a.model.retryRow("recommended", scenario, &best.Range))
	}

	reason := func(changed bool, why string) string {
		if changed {
			return why
		}
		return "unchanged"
	}

	if len(scenario.Retries.Delays) > 0 {
		a.addSetting(tiersKey, scenario.Retries.TiersValue(),
			reason(!slices.Equal(scenario.Retries.Delays, current.Delays), "the closest to the current delays that meet every objective"))
	}

	a.addSetting(attemptsKey, strconv.Itoa(scenario.Retries.Attempts),
		reason(scenario.Retries.Attempts != current.Attempts, "with fewer, the outage or a chance failure after it parks messages"))
	if moreInstances {
		a.recommendCount(scenario.Instances, best.countReason(m))
	}
	a.addDemand(scenario.Instances, a.req.Rate)
	a.noteStorm(&best.Median)

	if a.doubt == "" && m.curve.isUntested(scenario.Instances) {
		a.noteExtrapolation(scenario.Instances)
	}

	predict := func(n int, speed, outage float64) (Prediction, error) {
		other := outageScenario(m, &a.req, n, seconds(outage))
		other.Retries = scenario.Retries
		return Predict(m, m.worstCaseOf(other.withSpeed(speed)))
	}
	return a.addHeadroom(scenario.Instances, predict, constantDay(&a.req).predictor(m.withRetries(scenario.Retries)))
}

// noteStorm adds a note if the retries clearly outnumber the new messages.
func (a *Answer) noteStorm(p *Prediction) {
	const minRatio = 1.5
	if storm := *p.PeakReturnsPerSecond; storm > minRatio*a.req.Rate {
		a.Notes = append(a.Notes, fmt.Sprintf("%s retries/s multiply the load on the %s by %.0f",
			format.Count(storm), cmp.Or(a.req.OutageOf, plan.OfDatabase), 1+storm/a.req.Rate))
	}
}

// explainMissedRetries says why no retry settings meet the objectives. If no run has saturated the
// service, it may be faster than measured. If settings exist at that speed, the plan asks for a run
// that measures the capacity instead.
func (a *Answer) explainMissedRetries(closest *Prediction) error {
	m := a.model
	if !m.curve.anySaturated() {
		scenario := outageScenario(m, &a.req, m.profile.Service.Count, a.req.Outage)
		scenario.Capacity = m.bestCapacity(scenario.Instances)
		best, err := searchRetries(m, &a.req, scenario)
		if err != nil {
			return err
		}

		if best.mayMeetObjectives() {
			a.requestCapacityRun()
			return nil
		}
	}

	scenario := closest.Scenario
	if scenario.Instances == 0 { // the zero candidate: no count keeps up with the rate
		a.Misses = []string{m.curve.whyTooFew(slices.Max(countsToTry(m, &a.req)), a.req.Rate)}
		return nil
	}

	a.Objectives = judgeObjectives(&a.req, closest)
	a.Misses = []string{fmt.Sprintf("no %s help; at best, with %s and service.count=%d, %s",
		plan.TriedDelaysText(), scenario.Retries, scenario.Instances, strings.Join(findMisses(&a.req, closest), ", and "))}
	return nil
}
