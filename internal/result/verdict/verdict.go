// Package verdict collects the findings of a run and derives its verdict and exit code.
//
// The most severe kind of finding decides: a violated guarantee outranks an invalid measurement,
// which outranks a missed threshold. In any other order, a slow load generator could hide a lost
// message. An interrupted run without errors passes, but has its own exit code so that a script
// does not mistake it for a complete run.
//
// docs/findings.md lists every finding code.
package verdict

import (
	"fmt"
	"math"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// weight is the effect of a finding on the verdict. A result lists its findings in this order.
type weight int

const (
	broken  weight = iota // a violated guarantee
	invalid               // the measurement cannot be trusted
	missed                // a missed threshold or expectation
	cause                 // the diagnosis of another error
	remark                // a warning or a note
	weightCount
)

// Findings collects the findings of a run. The zero value is ready to use. It is not safe for
// concurrent use.
type Findings struct {
	// BusyMachine downgrades the findings of HostIssue to warnings (expect.busy_machine).
	BusyMachine bool

	byWeight [weightCount][]result.Finding
}

func (f *Findings) add(w weight, severity result.Severity, code, format string, args []any) {
	f.byWeight[w] = append(f.byWeight[w], result.Finding{Severity: severity, Code: code, Message: fmt.Sprintf(format, args...)})
}

// Broken records a violated guarantee. The run fails.
func (f *Findings) Broken(code, format string, args ...any) {
	f.add(broken, result.Error, code, format, args)
}

// Invalid records a problem that invalidates the measurement.
func (f *Findings) Invalid(code, format string, args ...any) {
	f.add(invalid, result.Error, code, format, args)
}

// HostIssue records interference by the machine, which distorts latencies and rates but not the
// message counts. It invalidates the run unless BusyMachine is set.
func (f *Findings) HostIssue(code, format string, args ...any) {
	if f.BusyMachine {
		f.Warn(code, format, args...)
		return
	}
	f.Invalid(code, format, args...)
}

// Missed records a missed threshold or expectation. The run fails.
func (f *Findings) Missed(code, format string, args ...any) {
	f.add(missed, result.Error, code, format, args)
}

// Cause records the diagnosis of a violated guarantee or a missed expectation. It has error
// severity but does not affect the verdict.
func (f *Findings) Cause(code, format string, args ...any) {
	f.add(cause, result.Error, code, format, args)
}

// Warn records a warning. It does not affect the verdict.
func (f *Findings) Warn(code, format string, args ...any) {
	f.add(remark, result.Warning, code, format, args)
}

// Info records context for the result or for another finding. It does not affect the verdict.
func (f *Findings) Info(code, format string, args ...any) {
	f.add(remark, result.Info, code, format, args)
}

// Append appends text to the message of every finding with the given code.
func (f *Findings) Append(code, text string) {
	for _, findings := range f.byWeight {
		for i := range findings {
			if findings[i].Code == code {
				findings[i].Message += text
			}
		}
	}
}

// All returns the findings, most severe first and otherwise in insertion order. It never returns
// nil.
func (f *Findings) All() []result.Finding {
	all := []result.Finding{}
	for _, some := range f.byWeight {
		all = append(all, some...)
	}
	return all
}

// Decide sets the findings, verdict and exit code of res. An interrupted run that otherwise passes
// gets result.ExitInterrupted.
func (f *Findings) Decide(res *result.Result, interrupted bool) {
	res.Findings = f.All()
	switch {
	case len(f.byWeight[broken]) > 0:
		res.Verdict, res.Run.ExitCode = result.Fail, result.ExitBroken
	case len(f.byWeight[invalid]) > 0:
		res.Verdict, res.Run.ExitCode = result.Invalid, result.ExitInvalid
	case len(f.byWeight[missed]) > 0:
		res.Verdict, res.Run.ExitCode = result.Fail, result.ExitMissed
	case interrupted:
		res.Verdict, res.Run.ExitCode = result.Pass, result.ExitInterrupted
	default:
		res.Verdict, res.Run.ExitCode = result.Pass, result.ExitPass
	}
}

// CheckExpectations checks res against the profile's thresholds and its expect section.
func (f *Findings) CheckExpectations(res *result.Result, p *profile.Profile) {
	res.Thresholds = result.Evaluate(p.ParsedThresholds(), res)
	for _, t := range res.Thresholds {
		if !t.OK {
			f.Missed(result.CodeThreshold, "%s does not hold", t.Expression)
		}
	}
	for _, e := range expectations(&p.Expect, &res.Messages) {
		if e.unmet() {
			f.Missed(result.CodeExpectation, "%s", e)
		}
	}
}

// expectation is one key of the profile's expect section.
type expectation struct {
	name  string
	limit *int64 // nil disables the check
	found int64
	exact bool
	where string // the queues that hold the messages; "" if unknown
}

func expectations(e *profile.Expect, m *result.Messages) []expectation {
	all := []expectation{
		{name: "shed", limit: e.Shed, found: m.Shed},
		{name: "queued_at_end", limit: e.Queued, found: m.QueuedAtEnd, where: m.WhereQueued()},
		{name: "parked", limit: e.Parked, found: m.Parked, exact: true, where: m.WhereParked()},
		{name: "offered - confirmed", limit: e.ConfirmedShortage, found: m.Offered - m.Confirmed},
	}
	if m.WithoutEffect != nil {
		all = append(all, expectation{name: "without_effect", limit: e.WithoutEffect, found: *m.WithoutEffect})
	}
	return all
}

func (e expectation) unmet() bool {
	switch {
	case e.limit == nil:
		return false
	case e.exact:
		return e.found != *e.limit
	default:
		return e.found > *e.limit
	}
}

func (e expectation) String() string {
	bound := "at most"
	if e.exact {
		bound = "exactly"
	}
	text := fmt.Sprintf("%s is %d, expected %s %d", e.name, e.found, bound, *e.limit)
	if e.where != "" {
		text += "; " + e.where
	}
	return text
}

// Above reports whether x is non-nil and greater than bound.
func Above(x *float64, bound float64) bool { return x != nil && *x > bound }

// Percent formats a ratio as a percentage with at most one decimal.
func Percent(x float64) string { return fmt.Sprintf("%v %%", math.Round(x*1000)/10) }
