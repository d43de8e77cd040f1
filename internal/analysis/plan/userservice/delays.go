package userservice

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
)

// This file plans the retry settings for an outage at a constant rate.

func (a *Answer) planRetries() error {
	m := a.model
	a.addRetryCaveats()
	if !m.Attempts.WereTimed() || m.Outage.Behaviour != servicemodel.ReturnsAfterDelays {
		a.requestOutage(whyRetriesAreUnknown(m))
		return nil
	}

	decide := a.chooseRetries
	if a.req.KeepsSettings {
		decide = func(q *question) error { return judgeRetries(a, q) }
	}
	q := retryQuestion(m, &a.req)
	if err := cmp.Or(a.addCurrentRow(q), decide(q)); err != nil {
		return err
	}

	if !m.Curve.AnySaturated() {
		a.Certainty.AddCaveat("no run saturated the service, so it may drain sooner, with a larger storm; add a run with load.backlog")
	}
	difference, err := a.compareWithOutageRuns()
	if difference != "" {
		a.distrustModel(difference)
	}
	if delays := m.Retries.Current.Delays; m.Queues.BlocksDelays(delays) {
		a.distrustModel(blockedDelaysText(delays) + ", and no run has had a single delay")
	}
	return err
}

// judgeRetries judges the model's instances and retries, in place of a search for others.
func judgeRetries(a *Answer, q *question) error {
	m := a.model
	n := m.Profile.Service.Count
	a.recommendCount(n, givenReason)
	switch keepsUp := m.Curve.CapacityOf(n) > a.req.Rate; {
	case !keepsUp && m.Curve.AnySaturated():
		a.Misses = []string{whyTooFew(&m.Curve, n, a.req.Rate)}
		return nil
	case !keepsUp:
		a.requestCapacityRun()
		return nil
	}

	predicted, err := q.rangeOf(m.Outage.Retries, n, 0)
	if err != nil {
		return err
	}
	a.setPrediction(&predicted)
	a.addDemand(n, a.req.Rate)
	if m.Curve.IsUntested(n) {
		a.noteExtrapolation(n)
	}

	if m.HasNewRetries {
		a.Retries[0] = retryRow(m, "recommended", predicted.Median.Episode, &predicted)
		return nil
	}
	a.doubtUnseenDelays()
	if doubt := doubtOfAttempts(m, a.req.Outage); doubt != "" {
		a.distrustModel(doubt)
	}
	return nil
}

// addCurrentRow adds the row for the service's current retry settings.
func (a *Answer) addCurrentRow(q *question) error {
	row, predicted, err := predictCurrentRetries(q, a.model.Profile.Service.Count)
	for _, limit := range append(plan.MissTexts(servicemodel.ExceededLimits(&predicted.Median)), predicted.Greatest.UnsimulatedLimit) {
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
func predictCurrentRetries(q *question, n int) (row plan.RetryRow, predicted servicemodel.Range, err error) {
	m := q.model
	s := &q.scenarios[0]
	shown := servicemodel.OutageEpisode(m, s, n, s.Outage)
	simulated := m.Outage.Retries // the same, but with model.MaxAttempts for an unknown limit
	if s.Rate < shown.Capacity && !m.Queues.BlocksDelays(shown.Retries.Delays) {
		predicted, err = q.rangeOf(simulated, n, 0)
	}

	assumesMoreAttempts := shown.Retries.Attempts < simulated.Attempts
	if assumesMoreAttempts && shown.Retries.FailuresIn(s.Outage) >= shown.Retries.Attempts {
		for _, p := range []*servicemodel.Prediction{&predicted.Median, &predicted.Least, &predicted.Greatest} {
			p.Parked = nil
		}
	}
	row = retryRow(m, "current", shown, &predicted)
	return row, predicted, err
}

func retryRow(m *servicemodel.Model, name string, s servicemodel.Episode, r *servicemodel.Range) plan.RetryRow {
	row := plan.NewRetryRow(s.Retries, name, s.Instances)
	row.OrMoreAttempts = m.Retries.AttemptsAreUnknown()
	row.Simulated = r.Median.Figures
	row.Least = r.Least.Figures
	row.Greatest = r.Greatest.Figures
	return row
}

// recommendRetries recommends the instances and the retry settings of the best candidate.
func (a *Answer) recommendRetries(q *question, best *solve.Outcome) error {
	m := a.model
	n := best.Handlers
	retries := q.retriesOf(best.Design)
	predicted, err := q.rangeOf(retries, n, 0)
	if err != nil {
		return err
	}

	current := m.Retries.CurrentWithKnownAttempts()
	moreInstances := n != m.Profile.Service.Count
	a.setPrediction(&predicted)
	if retries.Equal(current) {
		a.doubtUnseenDelays()
	}
	if moreInstances || !retries.Equal(current) {
		a.Retries = append(a.Retries, retryRow(m, "recommended", predicted.Median.Episode, &predicted))
	}

	a.addRetrySettings(retries, best)
	switch size := q.sizing(best.Sizes[0]); {
	case moreInstances && size.hasMargin && best.HasMargin():
		a.recommendCount(n, sizingReason(&m.Curve, size, "meets every objective with these delays"))
	case moreInstances:
		a.recommendCount(n, "the minimum that keeps up, and with which some delays meet every objective")
	}
	a.addDemand(n, a.req.Rate)
	a.noteStorm(&predicted.Median)
	if a.doubt == "" && m.Curve.IsUntested(n) {
		a.noteExtrapolation(n)
	}

	predict := func(n int, speed, outage float64) (servicemodel.Prediction, error) {
		other := servicemodel.OutageEpisode(m, &a.req.Scenario, n, model.Seconds(outage))
		other.Retries = retries
		other.IsBrief = a.req.LimitOn(model.StormPath) == 0
		return servicemodel.Predict(m, m.WorstCaseOf(other.WithSpeed(speed)))
	}
	return a.addHeadroom(n, predict, predictor(m.WithRetries(retries), servicemodel.ConstantDay(&a.req.Scenario)))
}

// noteStorm adds a note if the retries clearly outnumber the new messages.
func (a *Answer) noteStorm(p *servicemodel.Prediction) {
	const minRatio = 1.5
	if storm := *p.PeakReturnsPerSecond; storm > minRatio*a.req.Rate {
		a.Notes = append(a.Notes, fmt.Sprintf("%s retries/s multiply the load on the %s by %.0f",
			format.Count(storm), cmp.Or(a.req.OutageOf, model.OfDatabase), 1+storm/a.req.Rate))
	}
}

// explainMissedRetries describes the settings that came nearest, with as many instances as help.
func (a *Answer) explainMissedRetries(q *question, search *solve.Search, closest *solve.Outcome) error {
	v, err := q.predict(closest.Design, closest.Sizes[0], 0, model.Typical)
	if err != nil {
		return err
	}
	if nearest := search.Nearest(v.Misses); nearest != nil {
		closest = nearest
	}

	e := servicemodel.OutageEpisode(a.model, &a.req.Scenario, q.sizing(len(q.ladder)).count, a.req.Outage)
	e.Retries = q.retriesOf(closest.Design)
	e.Capacity = max(e.Capacity, min(a.model.BestCapacity(e.Instances), a.req.Rate/model.MaxUtilisation))
	p, err := servicemodel.Predict(a.model, e)
	v = servicemodel.Judge(&a.req.Scenario, &p)

	a.Objectives = v.Outcomes
	a.Misses = []string{fmt.Sprintf("no delays from %s to %s help; at best, with %s and service.count=%d, %s",
		model.DelayNames(solve.RoundDelays[:1]), model.DelayNames(solve.RoundDelays[len(solve.RoundDelays)-1:]),
		e.Retries, e.Instances, strings.Join(plan.MissTexts(v.Misses), ", and "))}
	return err
}

// retryQuestion asks for retries with the profile's instances, or with more if a run saturated the service and the user
// has not set their number. Its ladder is empty if none of these keep up with the rate.
func retryQuestion(m *servicemodel.Model, req *plan.Request) *question {
	curve := &m.Curve
	q := &question{model: m, scenarios: req.Scenarios(), choosesRetries: true}

	low := req.Rate / model.MaxUtilisation
	high := curve.CapacityOf(m.Profile.Service.Count)
	mayBeFaster := !curve.AnySaturated() && m.BestCapacity(m.Profile.Service.Count) >= low
	q.keepsCount = high >= low || mayBeFaster
	if q.keepsCount {
		low = (1 - curve.Noise) * high
	}
	if curve.AnySaturated() && !req.SetByUser(model.InstancesKey) {
		high = max(high, min(curve.MostCapacity(), servicemodel.WorkloadOf(&req.Scenario).PlentyCapacity()))
	}

	if high >= low {
		q.ladder = ladderOf(curve, low, (1-curve.Noise)*high)
	}
	return q
}

// chooseRetries recommends the best retries with their instances, or says why there are none.
func (a *Answer) chooseRetries(q *question) error {
	m := a.model
	if len(q.ladder) == 0 {
		n := m.Profile.Service.Count
		if m.Curve.AnySaturated() && !a.req.SetByUser(model.InstancesKey) {
			n = servicemodel.MaxInstances
		}
		a.Misses = []string{whyTooFew(&m.Curve, n, a.req.Rate)}
		return nil
	}

	search, err := q.search(a.req.ReportStep)
	if err != nil {
		return err
	}
	best, err := search.Choice()
	switch {
	case err != nil:
		return err
	case !best.IsMet:
		return a.explainMissedRetries(q, search, best)
	case !best.HasMargin() && !m.Curve.AnySaturated(): // the service may be faster than measured
		a.requestCapacityRun()
		return nil
	default:
		return a.recommendRetries(q, best)
	}
}

func (a *Answer) addRetrySettings(retries model.Retries, best *solve.Outcome) {
	current := a.model.Retries.CurrentWithKnownAttempts()
	delaysReason := "unchanged"
	if !slices.Equal(retries.Delays, current.Delays) {
		delaysReason = plan.DelaysReason(slices.Contains(best.Remedies, solve.LongerLastDelay))
	}
	if len(retries.Delays) > 0 {
		a.addSetting(model.TiersKey, retries.TiersValue(), delaysReason)
	}

	attemptsReason := "unchanged"
	if retries.Attempts != current.Attempts {
		attemptsReason = "with fewer, the outage or a chance failure after it parks messages"
	}
	a.addSetting(model.AttemptsKey, strconv.Itoa(retries.Attempts), attemptsReason)
}
