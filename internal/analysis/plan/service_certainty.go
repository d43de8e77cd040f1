package plan

import (
	"fmt"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// addCertainty grades the plan for an outage, and makes it undecided where it exceeds the runs.
func (op *outagePlanner) addCertainty() error {
	plan, c := op.plan, &op.plan.Certainty
	doubt, compared, err := op.compareWithRuns()
	if err != nil {
		return err
	}
	if !compared {
		c.AddCaveat("no run had an outage, so the plan assumes that the service retries each failed message through the broker")
	}
	if !op.saturated() {
		c.AddCaveat("no run saturated the service, so it may drain sooner, with a larger storm; add a run with load.backlog")
	}
	if plan.Met && !op.meets(&op.chosen.greatest) {
		c.AddCaveat("the objectives hold in some simulated runs and not in others")
	}
	c.AddCPUCaveat(op.runs)
	c.Grade()
	switch {
	case doubt != "":
		plan.Misses = []string{}
		plan.MarkUndecided(doubt)
	case plan.Undecided != "":
		plan.MarkUndecided(plan.Undecided)
	case plan.Met && len(c.Ignored) > 0:
		plan.MarkUndecided(ignoredReason(c.Ignored))
	case plan.Met && op.doubt != "":
		plan.MarkUndecided(op.doubt)
	case plan.Met && op.untested(op.capacity(op.chosen.count)):
		plan.MarkUndecided(op.untestedReason())
	}
	return nil
}

// compareWithRuns simulates each run that had one outage, and says how the first that the model does not explain differs.
func (op *outagePlanner) compareWithRuns() (doubt string, compared bool, err error) {
	for _, t := range op.runs {
		settings := passedRetries(t.Profile).or(op.shown).or(op.current)
		s, ok := scenarioOfRun(t.Run, settings)
		if !ok {
			continue
		}
		m := op.modelOf(t.Profile.Service.Count)
		if t.Profile.Service.Dependency.Refused() != op.p.Service.Dependency.Refused() {
			m.failShare = t.Profile.Service.Dependency.Refused()
		}
		p, err := m.predictRun(s)
		if err != nil {
			return "", false, err
		}
		if difference := p.differenceFrom(figuresOf(t.Result), s.rate); difference != "" {
			return fmt.Sprintf("with %s, the simulation does not explain run %s: %s", settings, t.Result.Run.ID, difference), true, nil
		}
		compared = true
	}
	return "", compared, nil
}

// scenarioOfRun returns the scenario of a run with a steady load and one outage, which lasts as long as it did.
func scenarioOfRun(r Run, production retries) (s scenario, ok bool) {
	l, faults := &r.Profile.Load, r.Result.Faults
	if len(faults) != 1 || len(r.Profile.Faults) != 1 || len(l.Shape) > 0 || l.Backlog > 0 || l.Rate == 0 ||
		takenDownBy(r.Profile.Faults[0]) == "" {
		return s, false
	}
	scale, _ := r.Result.TimeScale()
	return scenario{
		rate: l.Rate, arrivals: l.Arrivals, load: l.Warmup + l.Duration, retries: production.scaled(scale),
		from: l.Warmup + r.Profile.Faults[0].From, outage: seconds(faults[0].EndSeconds - faults[0].StartSeconds),
	}, true
}

// outageBlur is how much shorter or longer an outage may be for a service, whose connections end and return at other times.
const outageBlur = time.Second

// predictRun predicts a real run. The range covers a blurred outage, and bad luck with the failures.
func (m serviceModel) predictRun(s scenario) (prediction, error) {
	p, err := m.predict(s)
	if err != nil {
		return p, err
	}
	shorter, longer, unlucky := s, s, m
	shorter.outage, longer.outage, unlucky.failShare = max(s.outage/2, s.outage-outageBlur), s.outage+outageBlur, min(1, 3*m.failShare)
	if err := p.cover(m, shorter); err != nil {
		return p, err
	}
	err = p.cover(unlucky, longer)
	return p, err
}

// differenceFrom describes a measured age or number of parked messages that is clearly outside the range, or returns "".
func (p *prediction) differenceFrom(measured Figures, rate float64) string {
	outside := func(x, least, greatest *float64, noise float64) bool {
		return x != nil && (*x < (1-PredictionTolerance)**least-noise || *x > (1+PredictionTolerance)**greatest+noise)
	}
	switch blur := outageBlur.Seconds(); {
	case outside(measured.Parked, p.least.Parked, p.greatest.Parked, rate*blur/10+1):
		return fmt.Sprintf("it parked %s messages, not %s", format.Count(*measured.Parked), format.Count(*p.median.Parked))
	case outside(measured.OldestAgeMaxSeconds, p.least.OldestAgeMaxSeconds, p.greatest.OldestAgeMaxSeconds, blur):
		return fmt.Sprintf("its oldest age was %s, not %s", result.DurationText(*measured.OldestAgeMaxSeconds), result.DurationText(*p.median.OldestAgeMaxSeconds))
	default:
		return ""
	}
}
