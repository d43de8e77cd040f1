package userservice

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// This file plans the retry settings for an outage at a constant rate.

func (a *Answer) planRetries() error {
	m := a.model
	a.addRetryCaveats()
	if m.attempts.success == 0 || !m.retries.current.known() {
		a.requestOutage(whyRetriesAreUnknown(m))
		return nil
	}
	best, found, err := searchCountsAndRetries(m, &a.req)
	if err != nil {
		return err
	}
	if err := a.addCurrentRow(); err != nil {
		return err
	}
	if found {
		a.recommendRetries(&best)
	} else if err := a.explainMissedRetries(&best.Median); err != nil {
		return err
	}
	difference, err := a.compareWithOutageRuns()
	if difference != "" {
		a.distrustModel(difference)
	}
	if !m.curve.anySaturated() {
		a.Certainty.AddCaveat("no run saturated the service, so it may drain sooner, with a larger storm; add a run with load.backlog")
	}
	if a.Met && !meets(&a.req, &best.Greatest) {
		a.Certainty.AddCaveat("the objectives hold in some simulated runs and not in others")
	}
	return err
}

// outageScenario returns the request's outage for n instances with their current retry settings.
func outageScenario(m *Model, req *plan.Request, n int) Scenario {
	length := plan.BeforeOutage + (1+plan.LoadAfterFactor)*req.Outage + plan.ExtraLoadTime
	s := m.scenario(n, plan.ConstantTraffic(req.Rate, length), req.Arrivals)
	s.Outage = Outage{From: plan.BeforeOutage.Seconds(), For: req.Outage.Seconds()}
	return s
}

// searchCountsAndRetries searches with the fewest instances that suffice. If none do, best is the
// closest miss with the most. It is zero if no count keeps up with the rate.
func searchCountsAndRetries(m *Model, req *plan.Request) (best Range, found bool, err error) {
	counts := slices.DeleteFunc(countsToTry(m, req), func(n int) bool { return req.Rate > plan.MaxUtilisation*m.curve.capacity(n) })
	for i, n := range counts {
		if i == 1 && len(counts) > 2 { // if the most do not suffice, no others need a search
			if best, found, err = searchRetries(m, req, outageScenario(m, req, slices.Max(counts))); err != nil || !found {
				break
			}
		}
		if best, found, err = searchRetries(m, req, outageScenario(m, req, n)); err != nil || found {
			break
		}
	}
	return best, found, err
}

// countsToTry returns the profile's service.count, and doubles it as long as that adds capacity.
func countsToTry(m *Model, req *plan.Request) []int {
	n := m.profile.Service.Count
	counts := []int{n}
	for m.curve.anySaturated() && !req.SetByUser(countKey) && m.curve.capacity(min(maxInstances, 2*n)) > m.curve.capacity(n) {
		n = min(maxInstances, 2*n)
		counts = append(counts, n)
	}
	return counts
}

// searchRetries tries the scenario's retry settings and then every alternative. It returns the
// first that meet the objectives in every simulated run, or else the first that do in most, or else
// the closest miss.
func searchRetries(m *Model, req *plan.Request, s Scenario) (best Range, found bool, err error) {
	candidates := []Retries{s.Retries}
	for _, delays := range alternatives(s.Retries.Delays) {
		candidates = append(candidates, withEnoughAttempts(m, req, delays))
	}
	for i, candidate := range slices.CompactFunc(candidates, Retries.equal) {
		s.Retries = candidate
		var r Range
		if r.Median, err = Predict(m, s); err == nil && nearlyMeets(req, r.Median) {
			r, err = PredictRange(m, s)
		}
		if err != nil {
			return Range{}, false, err
		}
		met := meets(req, &r.Median)
		if met && meets(req, &r.Greatest) {
			return r, true, nil
		}
		if !found && (met || i == 0 || isCloser(&r.Median, &best.Median)) {
			best = r
			found = met
		}
	}
	return best, found, nil
}

// withEnoughAttempts returns settings whose attempts outlast the outage. They have spare attempts,
// so that chance parks a message in fewer than one of a hundred outages.
func withEnoughAttempts(m *Model, req *plan.Request, delays []time.Duration) Retries {
	const slack = 1.05 // an outage does not end on time
	r := Retries{Delays: delays}
	r.Attempts = r.failuresIn(seconds(slack*req.Outage.Seconds())) + 1
	for spare := 1; r.Attempts < plan.MaxAttempts && plan.ParkedIn(req.Outage, req.Rate, m.attempts.failShare, spare) >= 0.01; spare++ {
		r.Attempts++
	}
	r.Attempts = min(plan.MaxAttempts, max(r.Attempts, m.retries.current.Attempts, plan.AttemptsFor(req.Rate, m.attempts.failShare)))
	return r
}

// nearlyMeets reports whether a prediction would meet the objectives if it were a quarter better.
// Another seed may then meet them.
func nearlyMeets(req *plan.Request, p Prediction) bool {
	const share = 0.75
	better := p
	better.OldestAgeMaxSeconds = result.Number(share * *p.OldestAgeMaxSeconds)
	better.PeakReturnsPerSecond = result.Number(share * *p.PeakReturnsPerSecond)
	better.Parked = result.Number(max(0, share**p.Parked-1))
	return meets(req, &p) || meets(req, &better)
}

// isCloser reports whether a parks fewer messages than b, or as many with a lower oldest age.
func isCloser(a, b *Prediction) bool {
	return cmp.Or(cmp.Compare(*a.Parked, *b.Parked), cmp.Compare(*a.OldestAgeMaxSeconds, *b.OldestAgeMaxSeconds)) < 0
}

// addCurrentRow adds the current settings. They have no figures if the instances do not keep up.
func (a *Answer) addCurrentRow() (err error) {
	s := outageScenario(a.model, &a.req, a.model.profile.Service.Count)
	var r Range
	if a.req.Rate < s.Capacity {
		r, err = PredictRange(a.model, s)
	}
	a.addRetryRow("current", s, &r)
	return err
}

func (a *Answer) addRetryRow(name string, s Scenario, r *Range) {
	row := plan.RetryRow{
		Name: name, Instances: s.Instances, DelaysSeconds: []float64{}, Attempts: s.Retries.Attempts, SurvivesSeconds: s.Retries.survives().Seconds(),
		Simulated: r.Median.Figures, Least: r.Least.Figures, Greatest: r.Greatest.Figures,
	}
	for _, d := range s.Retries.Delays {
		row.DelaysSeconds = append(row.DelaysSeconds, d.Seconds())
	}
	a.Retries = append(a.Retries, row)
}

// recommendRetries makes the settings of a range those of the plan.
func (a *Answer) recommendRetries(best *Range) {
	m := a.model
	s := best.Median.Scenario
	current := m.retries.current
	moreInstances := s.Instances != m.profile.Service.Count
	a.setFigures(best)
	if moreInstances || !s.Retries.equal(current) {
		a.addRetryRow("recommended", s, best)
	}
	reason := func(changed bool, why string) string {
		if changed {
			return why
		}
		return "unchanged"
	}
	if len(s.Retries.Delays) > 0 {
		a.addSetting(tiersKey, s.Retries.tiersValue(), reason(!slices.Equal(s.Retries.Delays, current.Delays), "the closest to the current delays that meet every objective"))
	}
	a.addSetting(attemptsKey, strconv.Itoa(s.Retries.Attempts), reason(s.Retries.Attempts != current.Attempts, "with fewer, the outage or a chance failure after it parks messages"))
	if moreInstances {
		a.recommendCount(s.Instances, "no delays meet every objective with half as many instances")
	}
	a.addDemand(s.Instances, a.req.Rate)
	a.Met = len(a.Misses) == 0
	if a.doubt == "" && m.curve.untested(s.Capacity) {
		a.doubt = m.curve.untestedReason()
	}
}

// explainMissedRetries says why no settings were found. If a faster service would have some, and no
// run shows its capacity, it asks for that run instead.
func (a *Answer) explainMissedRetries(closest *Prediction) error {
	m := a.model
	if !m.curve.anySaturated() {
		s := outageScenario(m, &a.req, m.profile.Service.Count)
		s.Capacity = m.bestCapacity(s.Instances)
		if _, found, err := searchRetries(m, &a.req, s); found || err != nil {
			a.requestCapacityRun()
			return err
		}
	}
	s := closest.Scenario
	if s.Instances == 0 {
		a.Misses = []string{m.curve.whyTooFew(slices.Max(countsToTry(m, &a.req)))}
		return nil
	}
	a.Objectives = outcomes(&a.req, closest)
	a.Misses = []string{fmt.Sprintf("no delays from %s to %s help; at best, with %s and service.count=%d, %s",
		plan.DelayNames(roundDelays[:1]), plan.DelayNames(roundDelays[len(roundDelays)-1:]), s.Retries, s.Instances, strings.Join(misses(&a.req, closest), ", and "))}
	return nil
}
