package gate

import (
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// Status is the outcome of a check or of the whole gate.
type Status string

// Statuses, in increasing order of severity. The zero value is invalid.
const (
	Pass Status = "pass"
	// Noisy is a per-message count that is too noisy to judge (see Policy.MetricsChosen). With
	// Gate.Counts, it can also be a time.
	Noisy Status = "noisy"
	Info  Status = "info" // shown but not judged
	// Unknown is a check that could not be made, or a metric that could not be judged: a tail
	// without values, a per-message count that has too few pairs or does not repeat, or a metric
	// that the sides measured differently.
	Unknown   Status = "unknown"
	Accepted  Status = "accepted"  // a slowdown or an outcome that would have failed; see AcceptTrailer and AllowTrailer
	Known     Status = "known"     // a drill that the baseline fails too
	Undecided Status = "undecided" // measured, but inconclusive
	Fail      Status = "fail"
	Invalid   Status = "invalid" // no usable data
	Broken    Status = "broken"  // a run broke a guarantee
)

// statusOrder lists the statuses that affect the verdict, by increasing severity.
var statusOrder = []Status{Pass, Undecided, Fail, Invalid, Broken}

// Names of the checks that every gate makes.
const (
	checkGuarantees = "guarantees"
	checkComparable = "comparable"
	checkValidity   = "valid runs"
)

// Check is one criterion of the gate.
type Check struct {
	Name           string
	Status         Status
	Reason         string       // may be empty for a pass
	Row            *compare.Row // nil unless the check is a metric
	Worse          float64      // 0.1 for 10 %; negative is an improvement; see relativeRegression
	Allowed        float64      // limit for Worse
	Significant    bool         // the change is statistically significant
	LimitIsMinWait bool         // Allowed is Policy.MinWaitEffect, as a fraction of the baseline's value
	Final          bool         // more runs are unlikely to change Status
	IsTailMetric   bool         // the metric is a worst case, such as a p99 or a maximum
	IsDrill        bool         // it compares the runs of a drill

	difference *difference    // nil unless the sides differ; statusOf then gives the Status
	outcome    *outcomeChange // nil unless the check is that of an outcome
	drains     *pairedRuns    // nil unless the check is the capacity, and a drain was timed

	scale        float64 // for a cost or a tail, the factor that converts Worse and Allowed to the metric's unit; else 0
	standsAlone  bool    // Reason needs no name before it
	isPredicted  bool    // a model has made it; see Prediction
	isScenario   bool    // it is the predicted check of one scenario
	isValue      bool    // it is the change of one column or path
	isDiagnosis  bool    // Name is the code of a diagnosis that only the candidate has
	isKey        bool    // Name is a changed profile key that never acted
	isOutOfScope bool    // the gate does not judge it, so the headline does not name it
	lacksFault   bool    // it is the recovery time, and the profile has no fault
	newFinding   string  // see Traits.NewFinding

	problem    result.Problem // the cause and the fix of a failure, if known
	breach     string         // see Traits.What
	exampleRow string         // an example of a changed value
	details    string         // the command that shows an affected message, or ""
}

func (c *Check) isMetric() bool { return c.Row != nil }

// hasData reports whether the check is a metric whose values could be compared.
func (c *Check) hasData() bool { return c.isMetric() && c.Row.NoData == "" }

func (c *Check) isCostOrTail() bool { return c.scale > 0 }

func allFinal(checks []Check) bool {
	return !slices.ContainsFunc(checks, func(c Check) bool { return !c.Final })
}

// isUnjudgedMetric reports whether the check is a metric that lacks data, or is too noisy to judge.
func (c *Check) isUnjudgedMetric() bool {
	isUnjudged := c.Status == Unknown || c.Status == Noisy
	return c.isMetric() && isUnjudged
}

// markInfo keeps a check's numbers but removes its verdict. If the check would have failed,
// whyNotJudged is appended to its reason.
func (c *Check) markInfo(whyNotJudged string) {
	reason := ""
	if c.Status == Fail {
		reason = c.Reason + "; " + whyNotJudged
	}
	c.Status = Info
	c.Reason = reason
	c.Final = true
}
