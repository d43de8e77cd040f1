package gate

import (
	"fmt"
)

// This file judges the scenarios of a profile's section plan, from what a model predicts for each side.

// Scenario is how the sides fare in one of the profile's scenarios, as the base states it.
type Scenario struct {
	Name          string       `json:"name"`
	OutageSeconds float64      `json:"outage_seconds,omitzero"`
	Base          ScenarioSide `json:"base"` // zero if the change adds the scenario
	Change        ScenarioSide `json:"change"`

	Edit   Edit          `json:"edit,omitempty"`
	Edited *ScenarioSide `json:"edited,omitempty"` // the change in its own version, if it has added or altered it
}

// Edit is what a change does to a scenario. It is "" for nothing.
type Edit string

// The edits.
const (
	Added    Edit = "added"
	Hardened Edit = "hardened"
	Weakened Edit = "weakened" // altered, and easier in some respect
	Removed  Edit = "removed"
)

// ScenarioSide is how one side fares in a scenario.
type ScenarioSide struct {
	Verdict  string   `json:"verdict,omitempty"` // Met, Missed or Unsure
	Why      string   `json:"why,omitempty"`     // it is not met
	Headroom *float64 `json:"headroom"`          // the factor by which the load, or the outage's length, could grow; null if unknown
	Parks    bool     `json:"parks,omitzero"`    // valid messages
}

// The verdicts of a side, which are those of a plan.
const (
	Met    = "MET"
	Missed = "MISSED"
	Unsure = "UNDECIDED"
)

const (
	scenarioPrefix = "scenario "
	// maxPredictedLoss is the loss of headroom, capacity or survived outage that fails a change.
	maxPredictedLoss = 0.1
)

// checks returns that of the base's version, and that of the change's. A measured headroom varies from run to run, so only
// a simulated one is compared; the check of the capacity covers the other.
func (s *Scenario) checks(isSimulated bool) (checks []Check) {
	if s.Edit != Added {
		checks = append(checks, s.compareSides(isSimulated))
	}
	if own := s.Edited; own != nil {
		c := s.newCheck(own.Why)
		c.Name = "the change's " + c.Name
		switch own.Verdict {
		case Missed:
			s.blame(&c, proven)
		case Unsure:
			c.Status = Unknown
		}
		checks = append(checks, c)
	}
	return checks
}

func (s *Scenario) compareSides(isSimulated bool) Check {
	base, change := &s.Base, &s.Change
	c := s.newCheck(change.Why)
	loss := lossOf(base.Headroom, change.Headroom)

	switch {
	case change.Verdict == Met:
	case base.Verdict == Met && change.Verdict == Missed:
		s.blame(&c, proven)
	case change.Parks && !base.Parks:
		c.Reason = "only the change parks messages; " + c.Reason
		s.blame(&c, proven)
	case isSimulated && loss >= maxPredictedLoss:
		c.Reason = fmt.Sprintf("its headroom is %s lower (limit %s); %s", percentText(loss), percentText(maxPredictedLoss), c.Reason)
		s.blame(&c, proven)
	case base.Verdict == Missed && change.Verdict == Missed:
		s.blame(&c, inBaseToo)
	default:
		c.Status = Unknown
	}
	return c
}

func (s *Scenario) newCheck(reason string) Check {
	return Check{Name: scenarioPrefix + s.Name, Status: Pass, Reason: reason, Final: true, isPredicted: true, isScenario: true}
}

func (s *Scenario) blame(c *Check, e evidence) {
	c.difference = &difference{harm: behaviour, evidence: e, label: scenarioPrefix + s.Name, share: 1}
}

// lossOf returns by which share a figure has fallen. It is 0 if either is unknown.
func lossOf(was, now *float64) float64 {
	if was == nil || now == nil || *was == 0 {
		return 0
	}
	return 1 - *now / *was
}
