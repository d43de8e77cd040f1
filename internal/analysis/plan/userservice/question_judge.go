package userservice

import (
	"slices"

	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/model/sim"
)

// Judge implements solve.Model. The runs do not show where a service's messages wait, so a miss is blamed on too few
// instances if it disappears at the largest size. Any miss may come from the delays.
func (q *question) Judge(s solve.Settings, scenario int, c model.Case) (*model.Verdict, error) {
	v, err := q.predict(s.Design, s.Sizes[0], scenario, c)
	if err != nil || len(v.Misses)+len(v.MarginMisses) == 0 {
		return v, err
	}

	plentyCase := c
	if c == model.Final {
		plentyCase = model.Pessimistic
	}
	plenty, err := q.predict(s.Design, len(q.ladder), scenario, plentyCase)
	if err != nil {
		return nil, err
	}

	v = new(*v)
	v.Misses = withCauses(v.Misses, plenty)
	v.MarginMisses = withCauses(v.MarginMisses, plenty)
	return v, nil
}

// withCauses returns misses with their causes. Parked messages come alone, since they make every other figure look better.
func withCauses(misses []model.Miss, plenty *model.Verdict) []model.Miss {
	isOther := func(m model.Miss) bool { return m.Concern() != model.AboutParking }
	if parking := slices.DeleteFunc(slices.Clone(misses), isOther); len(parking) > 0 {
		misses = parking
	}

	misses = slices.Clone(misses)
	for i := range misses {
		cause := model.Cause{}
		cause.At[sim.InRetryDelay] = 1
		if !slices.ContainsFunc(plenty.Misses, func(m model.Miss) bool { return m.Requirement == misses[i].Requirement }) {
			cause.At[sim.InQueue] = 1
		}
		misses[i].Causes = []model.Cause{cause}
	}
	return misses
}

// predict returns the verdict on a design at a size, without causes. A size is a rung of the ladder, from 1.
func (q *question) predict(d solve.Design, size, scenario int, c model.Case) (*model.Verdict, error) {
	s := &q.scenarios[scenario]
	retries := q.retriesOf(d)
	return q.verdicts.Get(verdictKey{retries.String(), size, scenario, c}, func() (*model.Verdict, error) {
		if !q.choosesRetries {
			return servicemodel.JudgeCapacity(q.model, servicemodel.WorkloadOf(s), q.ladder[size-1], c)
		}

		// Further instances get their margin as in varying traffic, so that --day 1 gives the same count.
		if needsMargin := size > 1 || !q.keepsCount; needsMargin && c == model.Pessimistic {
			if v, err := servicemodel.JudgeCapacity(q.model.WithRetries(retries), servicemodel.ConstantDay(s), q.ladder[size-1], c); err != nil || !v.IsMet() {
				return v, err
			}
		}
		return q.judgeRetries(retries, q.sizing(size).count, scenario, c)
	})
}

// judgeRetries judges an outage at a constant rate. The brief cases are the two ends of its range.
func (q *question) judgeRetries(retries model.Retries, count, scenario int, c model.Case) (*model.Verdict, error) {
	m := q.model
	s := &q.scenarios[scenario]
	if c == model.Final {
		r, err := q.rangeOf(retries, count, scenario)
		return servicemodel.JudgeRange(s, &r), err
	}

	p, err := q.ends.Get(verdictKey{retries.String(), count, scenario, c}, func() (servicemodel.Prediction, error) {
		e := servicemodel.OutageEpisode(m, s, count, s.Outage)
		e.Retries = retries
		e.IsBrief = s.LimitOn(model.StormPath) == 0 // a coarser storm varies more
		if c == model.Pessimistic {
			return servicemodel.PredictBadEnd(m, e)
		}
		e.Capacity = m.BestCapacity(count)
		return servicemodel.Predict(m, e)
	})
	return servicemodel.Judge(s, &p), err
}

// rangeOf predicts an outage at a constant rate.
func (q *question) rangeOf(retries model.Retries, count, scenario int) (servicemodel.Range, error) {
	return q.ranges.Get(verdictKey{retries.String(), count, scenario, model.Final}, func() (servicemodel.Range, error) {
		e := servicemodel.OutageEpisode(q.model, &q.scenarios[scenario], count, q.scenarios[scenario].Outage)
		e.Retries = retries
		return servicemodel.PredictRange(q.model, e)
	})
}
