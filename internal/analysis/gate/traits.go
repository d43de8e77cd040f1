package gate

import (
	"cmp"
	"slices"
)

// Traits say what a check is, and what it means for the verdict.
type Traits struct {
	Kind Kind `json:"kind,omitempty"`
	Role Role `json:"role,omitempty"`
	Rank int  `json:"rank"` // 0 for the most severe check or metric

	StandsAlone  bool   `json:"stands_alone,omitzero"`   // the reason needs no name before it
	IsOutOfScope bool   `json:"out_of_scope,omitzero"`   // the gate does not judge it
	DoesNotApply bool   `json:"does_not_apply,omitzero"` // a metric without data that is no gap, or whose gap another check reports
	IsClearLoss  bool   `json:"clear_loss,omitzero"`     // it is undecided, and blocks the change with --undecided pass too
	NewFinding   string `json:"new_finding,omitempty"`   // the name of a diagnosis or a scan that only the candidate has

	What string `json:"what,omitempty"` // the problem of a run that broke a guarantee
	Why  string `json:"why,omitempty"`  // the cause of a failure, if known
	Fix  string `json:"fix,omitempty"`
}

// Kind is the subject of a check. It is "" for a threshold, and for the checks of a run.
type Kind string

// The kinds.
const (
	KindMetric    Kind = "metric" // also one that no run has
	KindValidity  Kind = "validity"
	KindCapacity  Kind = "capacity"
	KindPredicted Kind = "predicted" // a scenario, the simulated capacity, or the survived outage
	KindDrill     Kind = "drill"
	KindOutcome   Kind = "outcome" // also the values that are new
	KindValue     Kind = "value"
	KindValues    Kind = "compared_values"
	KindDiagnosis Kind = "diagnosis"
	KindKey       Kind = "changed_key" // a changed profile key that had no effect in any run
)

// Role is the part of a check in the explanation of the verdict. It is "" for most.
type Role string

// The roles. A pass has those of only one of the last four.
const (
	RoleObjection     Role = "objection"      // it keeps the gate from passing
	RoleAccepted      Role = "accepted"       // an accepted outcome, or else the main slowdown that was accepted
	RoleTolerated     Role = "tolerated"      // the metric that is measurably worse by most, within its limit
	RoleDoubt         Role = "doubt"          // a difference that may be chance, such as a crash in one run
	RoleAbsoluteLimit Role = "absolute_limit" // a latency whose limit is wider than the usual percentage
)

// traits returns those of each check, in the order of Checks.
func (r *Report) traits() []Traits {
	all := make([]Traits, len(r.Checks))
	passRole, reservations := r.passReservations()
	for rank, i := range r.worstFirst() {
		c := &r.Checks[i]
		all[i] = Traits{
			Kind:         r.kindOf(c),
			Rank:         rank,
			StandsAlone:  c.standsAlone || slices.Contains([]string{checkGuarantees, checkComparable, checkLatency}, c.Name),
			IsOutOfScope: c.isOutOfScope,
			DoesNotApply: c.isMetric() && (c.lacksFault || c.Row.LacksCommonEnd),
			IsClearLoss:  isUnprovenLoss(*c),
			NewFinding:   c.newFinding,
		}

		switch {
		case slices.Contains(reservations, c):
			all[i].Role = passRole
		case r.isObjection(c):
			all[i].Role = RoleObjection
			all[i].What = c.breach
			all[i].Why = c.problem.Why
			all[i].Fix = c.problem.Fix
		}
	}
	return all
}

func (r *Report) kindOf(c *Check) Kind {
	switch {
	case c.isMetric(), slices.Contains(r.Comparison.Absent, c.Name):
		return KindMetric
	case c.Name == checkValidity:
		return KindValidity
	case c.Name == checkCapacity:
		return KindCapacity
	case c.isPredicted:
		return KindPredicted
	case c.IsDrill:
		return KindDrill
	case c.outcome != nil, c.Name == checkNewValues:
		return KindOutcome
	case c.isValue:
		return KindValue
	case c.Name == checkValues:
		return KindValues
	case c.isDiagnosis:
		return KindDiagnosis
	case c.isKey:
		return KindKey
	default:
		return ""
	}
}

// worstFirst returns the indexes of the checks by decreasing severity.
func (r *Report) worstFirst() []int {
	indexes := make([]int, len(r.Checks))
	for i := range indexes {
		indexes[i] = i
	}

	slices.SortStableFunc(indexes, func(a, b int) int { return cmp.Compare(r.Checks[b].severity(), r.Checks[a].severity()) })
	return indexes
}

// severity ranks a defect above Invalid, since it fails the gate even if the runs are invalid. Evidence of harm ranks
// above a metric that noise leaves open. A check that was not judged ranks lowest.
func (c *Check) severity() int {
	const failedByDefect, suspectedHarm, unprovenLoss Status = "defect", "suspected", "loss" // only ranks; no check has them
	order := []Status{Pass, Accepted, Undecided, unprovenLoss, suspectedHarm, Fail, Invalid, failedByDefect, Broken}
	switch {
	case isDefect(*c) && c.Status == Fail:
		return slices.Index(order, failedByDefect)
	case c.Status == Undecided && (c.isBehaviour() || c.Name == checkCapacity):
		return slices.Index(order, suspectedHarm)
	case isUnprovenLoss(*c):
		return slices.Index(order, unprovenLoss)
	default:
		return slices.Index(order, c.Status)
	}
}

// isObjection reports whether a check keeps the gate from passing, and does not merely follow from another.
func (r *Report) isObjection(c *Check) bool {
	lacksVerdict := c.Status == Invalid || c.Status == Undecided
	switch {
	case r.Comparison.BrokeGuarantee(r.Comparison.B):
		return c.Status == Broken // that stops the gate at once, so it has too few pairs
	case c.isMetric() && !r.Comparable():
		return false
	case lacksVerdict:
		return !r.HasDefect() // a defect, such as a crash, may be the cause
	default:
		return c.Status == Fail || c.Status == Broken
	}
}

// passReservations returns the checks that qualify a pass most, and their role. It returns none for another status.
func (r *Report) passReservations() (Role, []*Check) {
	if r.Status != Pass {
		return "", nil
	}

	if accepted := r.mainAccepted(); len(accepted) > 0 {
		return RoleAccepted, accepted
	}
	if c := r.worstMetric((*Check).isToleratedRegression); c != nil {
		return RoleTolerated, []*Check{c}
	}
	if doubts := r.checksWith(func(c *Check) bool { return !c.isMetric() && !c.Final }); len(doubts) > 0 {
		return RoleDoubt, doubts[:1]
	}
	if c := r.worstMetric(func(c *Check) bool { return c.LimitIsMinWait && c.Status == Pass }); c != nil {
		return RoleAbsoluteLimit, []*Check{c}
	}
	return "", nil
}

// mainAccepted returns the accepted outcomes or, if there are none, the first accepted slowdown. The other slowdowns are
// often side effects, such as the rows and blocks of an added query.
func (r *Report) mainAccepted() []*Check {
	accepted := r.checksWith(func(c *Check) bool { return c.Status == Accepted })
	outcomes := filter(accepted, func(c *Check) bool { return !c.isSlowdown() })
	if len(outcomes) > 0 || len(accepted) == 0 {
		return outcomes
	}

	firstSignificant := slices.IndexFunc(accepted, func(c *Check) bool { return c.Significant })
	return []*Check{accepted[max(0, firstSignificant)]}
}

// minMentionedRegression is the smallest regression that qualifies a pass: 0.05 %.
const minMentionedRegression = 0.0005

// isToleratedRegression reports whether a metric has passed although it is measurably worse.
func (c *Check) isToleratedRegression() bool {
	// The Worse of a cost or a tail is a share of its scale, so it cannot be compared with the noise.
	exceedsNoise := !c.isCostOrTail() && c.Worse > c.Row.Noise
	isMeasurable := c.Significant || exceedsNoise
	return c.Status == Pass && c.Worse >= minMentionedRegression && isMeasurable
}
