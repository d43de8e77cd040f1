package gate

import (
	"slices"

	"spillway/internal/result"
)

// Conclusion refines the status of a gate.
type Conclusion string

// The conclusions.
const (
	NoRegression     Conclusion = "no_regression"
	AcceptedOutcome  Conclusion = "accepted_outcome"
	AcceptedSlowdown Conclusion = "accepted_slowdown"
	TooManyInvalid   Conclusion = "too_many_invalid" // see Report.LacksData
	MayBeUnsafe      Conclusion = "may_be_unsafe"
	LetThrough       Conclusion = "let_through" // undecided, with --undecided pass
	ClearLoss        Conclusion = "clear_loss"  // see Traits.IsClearLoss
	Unclear          Conclusion = "unclear"
	Regression       Conclusion = "regression"
	ChangedValues    Conclusion = "changed_values" // the gate cannot know which value is right
	BrokenGuarantee  Conclusion = "broken_guarantee"
	TooBusy          Conclusion = "too_busy" // invalid; see Report.TooBusy
	NotJudged        Conclusion = "not_judged"
	Unrecorded       Conclusion = "unrecorded" // the answer is of a release that stored only its sentences
)

func (r *Report) conclusion() Conclusion {
	switch {
	case r.Status == Pass:
		return r.passConclusion()
	case r.Status == Undecided:
		return r.undecidedConclusion()
	case r.Status == Fail && r.Checks[r.worstFirst()[0]].isValue:
		return ChangedValues
	case r.Status == Fail:
		return Regression
	case r.Status == Broken:
		return BrokenGuarantee
	case r.TooBusy():
		return TooBusy
	default:
		return NotJudged
	}
}

func (r *Report) passConclusion() Conclusion {
	switch accepted := r.mainAccepted(); {
	case len(accepted) == 0:
		return NoRegression
	case accepted[0].isSlowdown():
		return AcceptedSlowdown
	default:
		return AcceptedOutcome
	}
}

func (r *Report) undecidedConclusion() Conclusion {
	switch {
	case r.LacksData():
		return TooManyInvalid
	case r.MayBeUnsafe():
		return MayBeUnsafe
	case r.passesUndecided():
		return LetThrough
	case slices.ContainsFunc(r.Checks, isUnprovenLoss):
		return ClearLoss
	default:
		return Unclear
	}
}

// Confidence is the evidence for a pass or a regression. It is zero for other verdicts, and for a defect, whose reason has
// the counts.
type Confidence struct {
	Basis      Basis    `json:"basis"`
	Risk       float64  `json:"risk,omitzero"`        // BySequentialTest: of passing a regression beyond the limits
	Noise      *float64 `json:"noise,omitempty"`      // ByMedians: the largest of a timed metric
	Metric     string   `json:"metric,omitempty"`     // ByPairs: the one with the largest regression
	WorsePairs int      `json:"worse_pairs,omitzero"` // ByPairs
}

// Basis is what a verdict rests on.
type Basis string

// The first three are those of a pass.
const (
	ByCounts         Basis = "counts" // see Gate.Counts
	BySequentialTest Basis = "sequential_test"
	ByMedians        Basis = "medians"
	ByPairs          Basis = "pairs"
	BySignificance   Basis = "significance"
)

func (r *Report) confidence() Confidence {
	switch {
	case r.Status == Fail && !r.HasDefect():
		return r.failureConfidence()
	case r.Status != Pass:
		return Confidence{}
	case r.judgesCosts:
		return Confidence{Basis: ByCounts}
	case r.CanStop() && len(r.AcceptedFor) == 0 && allFinal(r.Checks):
		return Confidence{Basis: BySequentialTest, Risk: passRisk}
	default:
		return Confidence{Basis: ByMedians, Noise: result.Number(maxTimingNoise(r.Checks))}
	}
}

func (r *Report) failureConfidence() Confidence {
	top := r.worstMetric(func(c *Check) bool { return c.Status == Fail })
	if top == nil || !r.Comparison.Paired {
		return Confidence{Basis: BySignificance}
	}

	isWorse := func(ratio float64) bool { return ratio > 1 }
	if top.Row.Metric.HigherIsBetter() {
		isWorse = func(ratio float64) bool { return ratio < 1 }
	}
	return Confidence{Basis: ByPairs, Metric: top.Name, WorsePairs: len(filter(top.Row.Ratios, isWorse))}
}

// maxTimingNoise returns the largest noise among the timed metrics.
func maxTimingNoise(checks []Check) (noise float64) {
	for _, c := range checks {
		if c.isMetric() && !c.Row.Metric.Counted && !c.IsTailMetric && !c.isOutOfScope {
			noise = max(noise, c.Row.Noise)
		}
	}
	return noise
}
