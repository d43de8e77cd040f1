package servicemodel

import (
	"math"
	"slices"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file judges predictions by the request's objectives, and by the limits of the service.

// WithoutStormObjective returns a copy of a request for judging a margin. Slower instances do not raise the storm, and
// only a simulation of each message predicts it.
func WithoutStormObjective(req *model.Scenario) *model.Scenario {
	other := *req
	other.SLOs = slices.DeleteFunc(slices.Clone(req.SLOs), func(t profile.Threshold) bool { return t.Path == model.StormPath })
	return &other
}

// Judge returns the verdict on a prediction. Unless an objective limits the parked messages, the outage must park none.
// The misses have no causes, and a constant rate without an outage has no outcomes, since no age is predicted there.
func Judge(s *model.Scenario, p *Prediction) *model.Verdict {
	e := &p.Episode
	v := &model.Verdict{IsSimulated: true, Figures: p.Figures, Outcomes: []result.ThresholdOutcome{}, Survives: e.Retries.LongestSurvivedOutage()}
	if e.Peak > 0 {
		v.Storm = result.OrZero(p.PeakReturnsPerSecond) / e.Peak
	}

	asPredicted := *s
	asPredicted.Outage = model.Seconds(e.Outage.For)
	if p.OldestAgeMaxSeconds == nil {
		asPredicted.SLOs = nil
	}
	outcomes, misses := asPredicted.Judge(resultOf(p), p.DrainSeconds)
	v.Outcomes = append(v.Outcomes, outcomes...)

	switch {
	case p.fallsBehind(): // all else follows from that
		v.Misses = []model.Miss{{Kind: model.FallsBehind, Figure: e.Traffic.FinalRate(), Limit: e.Capacity}}
	case s.LimitsParked():
		v.Misses = slices.Concat(ExceededLimits(p), misses)
	default:
		v.Misses = slices.Concat(ExceededLimits(p), misses, missesByParking(p))
	}
	return v
}

// resultOf returns the figures of a prediction at their paths in a result.
func resultOf(p *Prediction) *result.Result {
	r := &result.Result{}
	r.OldestAge.Unsettled = &result.Age{Max: result.OrZero(p.OldestAgeMaxSeconds)}
	r.RetryStorm.PeakReturnsPerSecond = p.PeakReturnsPerSecond
	r.Messages.Parked = int64(math.Round(result.OrZero(p.Parked)))
	r.Unhandled = &result.Unhandled{Parked: r.Messages.Parked}
	return model.WithParkedOfADay(r, result.OrZero(p.ParkedPerDay))
}

// missesByParking returns a miss if the outage parks messages. At a constant rate, chance failures must not park any in a day either.
func missesByParking(p *Prediction) []model.Miss {
	e := &p.Episode
	parking := model.Parking{InOutage: result.OrZero(p.Parked), Retries: e.Retries, Survives: e.Retries.LongestSurvivedOutage()}
	if e.Traffic.IsConstant() && e.Outage.For > 0 {
		parking.PerDay = math.Round(result.OrZero(p.ParkedPerDay))
	}

	if parked := max(parking.InOutage, parking.PerDay); parked > 0 {
		return []model.Miss{{Kind: model.ParksValid, Figure: parked, Parking: parking}}
	}
	return nil
}

// ExceededLimits returns the limits of the work queue that a prediction exceeds.
func ExceededLimits(p *Prediction) (misses []model.Miss) {
	if wait := result.OrZero(p.queueWait); p.limits.TTL > 0 && wait > p.limits.TTL {
		misses = append(misses, model.NewMiss(model.Expires, wait, p.limits.TTL))
	}
	if length := result.OrZero(p.queueLength); p.limits.length > 0 && length > p.limits.length {
		misses = append(misses, model.NewMiss(model.Overflows, length, p.limits.length))
	}
	return misses
}

// firstMiss returns the verdict on the first of some episodes that misses a requirement, or else that on the last.
func firstMiss(m *Model, s *model.Scenario, episodes []Episode) (v *model.Verdict, err error) {
	for _, e := range episodes {
		p, err := Predict(m, e)
		if err != nil {
			return nil, err
		}
		if v = Judge(s, &p); !v.IsMet() {
			break
		}
	}
	return v, nil
}

// AllMeet reports whether the prediction for every episode meets the requirements.
func AllMeet(m *Model, s *model.Scenario, episodes []Episode) (bool, error) {
	v, err := firstMiss(m, s, episodes)
	return err == nil && v.IsMet(), err
}

// JudgeRange returns the verdict on the median of a range. It has misses only if even the good end has, and otherwise those
// of the pessimistic end as its MarginMisses.
func JudgeRange(s *model.Scenario, r *Range) *model.Verdict {
	v := Judge(s, &r.Median)
	if !v.IsMet() && !Judge(s, &r.Least).IsMet() {
		return v
	}

	v.MarginMisses = v.Misses
	if bad := Judge(s, &r.Greatest); !bad.IsMet() {
		v.MarginMisses = bad.Misses
	}
	v.Misses = nil
	return v
}

// PredictWorst returns the prediction that misses the most objectives. In a tie, a later prediction counts as worse
// only if its oldest age is higher by more than the sampling resolution.
func PredictWorst(m *Model, req *model.Scenario, episodes []Episode) (Prediction, error) {
	all, err := PredictAll(m, episodes...)
	if err != nil {
		return Prediction{}, err
	}

	worst := all[0]
	for _, p := range all[1:] {
		moreMisses := len(Judge(req, &p).Misses) - len(Judge(req, &worst).Misses)
		resolution := p.Episode.Step
		if p.Episode.hasShortBursts() { // these ages do not come from samples
			resolution = 0
		}
		losesTieByAge := moreMisses == 0 && *p.OldestAgeMaxSeconds > *worst.OldestAgeMaxSeconds+resolution
		if moreMisses > 0 || losesTieByAge {
			worst = p
		}
	}
	return worst, nil
}
