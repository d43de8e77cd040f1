package userservice

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/profile"
)

// Answer is a plan for a user's service, together with the state that NextProbe and NewCheck need.
type Answer struct {
	*plan.Plan

	asked            plan.Request
	req              plan.Request // asked, without the spare instances
	model            *servicemodel.Model
	chosenPrediction servicemodel.Prediction // for the recommended settings, in an outage or in varying traffic
	plannedCount     int                     // the recommended service.count; 0 if there is none
	extrapolated     bool                    // no run had as many instances as plannedCount
	countToMeasure   int                     // a service.count whose run would improve the plan; 0 if there is none
	loadTests        loadTests               // the runs at the requested rate, if it is constant and there is no outage
	fewestToTry      int                     // the count at which load tests start: the fewest with enough capacity, or the given one
	doubt            string                  // why the plan is undecided, unless it misses an objective
	lastingDoubt     string                  // like doubt, but a successful verification does not remove it
}

// Build plans a service from its runs. For an outage at a constant rate, it plans the retry
// settings of a service that has retry delays. In all other cases it plans service.count.
//
// If the runs show too little, the plan is undecided, and its MissingRunSets describe a further
// run. The same holds for a miss that rests on a weak point: a part of the curve that a further run may raise.
// Errors wrap model.ErrRequest, ErrNoMetric or ErrNoRun.
func Build(req plan.Request, p *profile.Profile, runs []model.Run) (*Answer, error) {
	return build(req, p, runs, nil)
}

// build is Build with other retries than the service has, unless they are nil.
func build(asked plan.Request, deployed *profile.Profile, runs []model.Run, retries *model.Retries) (*Answer, error) {
	if err := cmp.Or(CheckRequest(&asked, deployed), checkQueues(runs)); err != nil {
		return nil, err
	}

	req, p := withoutSpare(asked, deployed)
	m, err := servicemodel.Calibrate(&req.Scenario, p, runs)
	if err != nil {
		return nil, err
	}
	if retries != nil {
		m = m.WithRetries(*retries)
	}

	a, err := planUnlessWeak(req, m)
	if err == nil {
		a.asked = asked
		addSpare(a, &asked, deployed)
	}
	return a, err
}

func planUnlessWeak(req plan.Request, m *servicemodel.Model) (*Answer, error) {
	a, err := planWith(req, m)
	if err != nil || len(a.Misses) == 0 {
		return a, err
	}

	for _, weak := range weakPoints(m, givenCount(&req, m.Profile)) {
		if weak.cannotChangeMiss(req) {
			continue
		}

		undecided := newAnswer(req, m)
		if a.IsForFleet() {
			undecided.addFleet()
		}
		undecided.requestCount(weak.countToRun, weak.why)
		undecided.decideVerdict()
		return undecided, nil
	}
	return a, nil
}

// planWith plans from a model, without questioning its weak points.
func planWith(req plan.Request, m *servicemodel.Model) (_ *Answer, err error) {
	a := newAnswer(req, m)
	switch {
	case req.HasTraffic() || m.Outage.HasNoDelays():
		err = a.planFleet()
	case req.Outage > 0:
		err = a.planRetries()
	default:
		err = a.planInstances()
	}

	if err != nil {
		return nil, err
	}

	a.decideVerdict()
	if err := a.addBaseline(); err != nil {
		return nil, err
	}
	return a, nil
}

func newAnswer(req plan.Request, m *servicemodel.Model) *Answer {
	a := &Answer{Plan: plan.New(req), req: req, model: m}
	a.req.Arrivals = a.Asked.Arrivals
	a.Asked.SizeBytes = 0 // the profile's message template determines the size
	a.Instances = slices.Clone(m.Curve.Measured)

	a.Certainty = plan.Certainty{
		Margin:      m.Curve.Margin,
		Reasons:     []string{},
		Excluded:    append([]string{}, m.Excluded...),
		Hardware:    model.HardwareOf(m.Runs[0].Result),
		Bottlenecks: plan.Bottlenecks(m.Runs),
		Ignored:     append([]string{}, m.Unmeasured...),
	}

	for _, t := range m.Runs {
		a.Certainty.Calibration = append(a.Certainty.Calibration, t.Result.Run.ID)
	}
	return a
}

// decideVerdict sets the verdict and the confidence. A plan with a doubt and no miss is undecided.
func (a *Answer) decideVerdict() {
	a.Met = len(a.Settings) > 0 && len(a.Misses) == 0
	a.addQueueDoubts()
	a.addCapacityDoubts()
	a.Certainty.NoteMachine(a.model.Runs)

	if a.model.Runs[0].Profile.Topology.MemoryLimit > 0 {
		a.Certainty.AddCaveat("the plan does not model topology.memory_limit")
	}
	a.Certainty.SetLevel()

	if asksForRun := len(a.MissingRunSets) > 0; asksForRun {
		a.lastingDoubt = "" // it would hide a.doubt, which says why that run is needed
	} else if unmeasuredKeys := a.Certainty.Ignored; len(unmeasuredKeys) > 0 {
		a.distrustModel("no run had " + strings.Join(unmeasuredKeys, ", ") + ", which the plan cannot simulate")
	}

	if doubt := cmp.Or(a.lastingDoubt, a.doubt); doubt != "" && len(a.Misses) == 0 {
		a.MarkUndecided(doubt)
	}
}

// addLastingDoubt records a doubt that no verification can remove. Only the first is kept.
func (a *Answer) addLastingDoubt(why string) { a.lastingDoubt = cmp.Or(a.lastingDoubt, why) }

// distrustModel makes the plan undecided and drops its misses, since the model may be wrong about
// them.
func (a *Answer) distrustModel(why string) {
	a.doubt = why
	a.Misses = []string{}
	a.Assumption = ""
}

// requestRun makes the plan undecided until there is a run with these settings.
func (a *Answer) requestRun(why string, sets []string) {
	a.doubt = why
	a.MissingRunSets = sets
}

func (a *Answer) addSetting(path, value, reason string) {
	a.Settings = append(a.Settings, plan.Setting{Path: path, Value: value, Reason: reason})
}

func (a *Answer) recommendCount(n int, reason string) {
	a.plannedCount = n
	a.addSetting(model.InstancesKey, strconv.Itoa(n), reason)
}

// noteExtrapolation makes the plan undecided because it needs more throughput than any run reached.
// If no run had n instances, it also records what the plan assumes about them.
func (a *Answer) noteExtrapolation(n int) {
	curve := &a.model.Curve
	a.doubt = untestedReason(curve)
	a.extrapolated = curve.IsUntested(n)
	switch {
	case !a.extrapolated: // there is nothing to assume
	case curve.RanOutOfCPU():
		a.Assumption = fmt.Sprintf("each has CPUs of its own and handles %s, and the servers keep up", format.Rate(curve.BusiestInstanceRate(n)))
	default:
		a.Assumption = fmt.Sprintf("each beyond the %d that ran adds %s", curve.LargestRow().Count, format.Rate(curve.ExtrapolatedGain()))
	}
}

// addCapacityDoubts makes the plan undecided if a point of the curve may be above the capacity.
func (a *Answer) addCapacityDoubts() {
	// With message keys, one Kafka partition may get more than its share, and fall behind below the total capacity.
	// A load test that passed rules that out. So does a rate that was measured at the slowest partition.
	mayHaveHotPartition := a.model.HasPartitions() && a.model.Profile.Message.Key != "" && a.loadTests.passing() == nil
	for _, row := range a.model.Curve.Rows {
		run := servicemodel.RunOf(a.model.Runs, row)
		switch subject := "the run of " + model.InstancesText(row.Count); {
		case run.Level.Change <= -model.MinMargin:
			a.doubtFallingRate(subject + " did not reach a level rate, and was still getting slower at " + format.Rate(run.Rate))
		case mayHaveHotPartition && !run.FollowsSlowest:
			a.doubt = cmp.Or(a.doubt, subject+" does not show whether message.key makes one partition fall behind first")
		}
	}
}

// doubtFallingRate handles a run whose rate was still falling, so that the capacity may be lower than measured. If the
// plan holds even with a tenth of the capacity, that is only a caveat. Otherwise the plan is undecided, as is any plan
// for a backlog, whose drain time always depends on the capacity.
func (a *Answer) doubtFallingRate(why string) {
	const speed = 0.1
	if a.Met && a.req.Backlog == 0 {
		holds, err := servicemodel.AllMeet(a.model, &a.req.Scenario, []servicemodel.Episode{a.chosenPrediction.Episode.WithSpeed(speed)})
		if holds && err == nil {
			a.Certainty.AddCaveat("%s, but %s of the capacity is enough", why, format.Percent(speed))
			return
		}
	}
	a.addLastingDoubt(why)
}

// addCapacityCaveats adds a caveat for each reason why the curve may be off at the planned count.
func (a *Answer) addCapacityCaveats() {
	if slices.ContainsFunc(a.model.Curve.Rows, func(r model.InstanceRow) bool { return !r.Saturated }) {
		a.Certainty.AddCaveat("not every count was saturated, so fewer instances may be enough")
	}
	hasRun := slices.ContainsFunc(a.Instances, func(r model.InstanceRow) bool { return r.Count == a.plannedCount })
	if a.plannedCount > 0 && !hasRun && !a.model.Curve.IsUntested(a.plannedCount) {
		a.Certainty.AddCaveat("the capacity of %s is interpolated", model.InstancesText(a.plannedCount))
	}
	for _, row := range a.model.Curve.Outliers {
		a.Certainty.AddCaveat("%s, so fewer instances may be enough", outlierText(row))
	}
}

// addRetryCaveats states what the model assumes about failed attempts.
func (a *Answer) addRetryCaveats() {
	m := a.model
	r := &m.Retries
	allowsUnseenRetries := r.Current.Attempts > r.MaxRetriesSeen+1
	if r.HasDelaysFromRuns() && allowsUnseenRetries {
		a.Certainty.AddCaveat("no message had more than %d retries in a run, so later ones are taken to have the same delay", r.MaxRetriesSeen)
	}
	if !m.Attempts.FailShareKnown && m.Profile.Broker == profile.BrokerRabbitMQ {
		a.Certainty.AddCaveat("every run had a fault, so it is unknown how often attempts fail without one; the plan assumes never")
	}
	if m.Attempts.FailShareIsMeasured {
		a.Notes = append(a.Notes, format.Share(m.Attempts.FailShare)+" of the attempts failed in the runs without faults, which the plan assumes")
	}
}

// setPrediction makes a range the plan's prediction. The plan is missed if the whole range misses an
// objective, and undecided if only a part does, or if it reaches a limit that is not simulated.
func (a *Answer) setPrediction(r *servicemodel.Range) {
	v := servicemodel.JudgeRange(&a.req.Scenario, r)
	a.chosenPrediction = r.Median
	a.Simulated = r.Median.Figures
	a.Least = r.Least.Figures
	a.Greatest = r.Greatest.Figures
	a.Objectives = v.Outcomes
	a.Misses = append(a.Misses, plan.MissTexts(v.Misses)...)

	if limit := r.Greatest.UnsimulatedLimit; limit != "" {
		a.addLastingDoubt(limit + ", which the plan does not simulate; raise that limit")
	}
	if len(v.MarginMisses) > 0 {
		cause := "luck"
		if r.Median.Episode.AgeMargin > 0 {
			cause = "bursts within a second"
		}
		a.addLastingDoubt("it depends on " + cause + " and on the speed of the instances; at the pessimistic end of the range, " +
			format.Clauses(plan.MissTexts(v.MarginMisses)...))
	}
}
