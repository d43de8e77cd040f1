// Package verdict turns what the parts of a run found into its verdict.
//
// It decides by weight alone: a broken guarantee before a measurement that cannot be trusted before a missed threshold. In
// another order a slow generator could hide a lost message. A good run that was interrupted passes, with an exit code of its
// own, so that a script does not take it for a whole one. The package reads no server and no part of a run.
package verdict

import (
	"fmt"
	"math"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// weight is what a finding does to the verdict. The findings of a result stand in this order.
type weight int

const (
	broken weight = iota
	invalid
	missed
	cause
	remark
	weights
)

// Findings gathers what there is to say of a run. The zero value is ready; it is for one goroutine.
type Findings struct {
	// BusyMachine makes what the machine did to a measurement a warning, as expect.busy_machine asks for.
	BusyMachine bool

	byWeight [weights][]result.Finding
}

func (f *Findings) add(w weight, severity result.Severity, code, format string, args []any) {
	f.byWeight[w] = append(f.byWeight[w], result.Finding{Severity: severity, Code: code, Message: fmt.Sprintf(format, args...)})
}

// Broken is for a guarantee that does not hold.
func (f *Findings) Broken(code, format string, args ...any) {
	f.add(broken, result.Error, code, format, args)
}

// Invalid is for what makes a measurement say nothing.
func (f *Findings) Invalid(code, format string, args ...any) {
	f.add(invalid, result.Error, code, format, args)
}

// Machine is for what the machine did to a measurement: latencies and rates are spoilt by it, and the account is not.
func (f *Findings) Machine(code, format string, args ...any) {
	if f.BusyMachine {
		f.Warn(code, format, args...)
		return
	}
	f.Invalid(code, format, args...)
}

// Missed is for a threshold or an expectation that does not hold.
func (f *Findings) Missed(code, format string, args ...any) {
	f.add(missed, result.Error, code, format, args)
}

// Cause is for the diagnosis of a broken guarantee or a missed expectation. It is an error, and decides nothing.
func (f *Findings) Cause(code, format string, args ...any) {
	f.add(cause, result.Error, code, format, args)
}

// Warn is for what a reader should know, and Info for what explains another finding. Neither decides anything.
func (f *Findings) Warn(code, format string, args ...any) {
	f.add(remark, result.Warning, code, format, args)
}

// Info is weaker than Warn.
func (f *Findings) Info(code, format string, args ...any) {
	f.add(remark, result.Info, code, format, args)
}

// Append adds text to the end of the findings with a code.
func (f *Findings) Append(code, text string) {
	for _, findings := range f.byWeight {
		for i := range findings {
			if findings[i].Code == code {
				findings[i].Message += text
			}
		}
	}
}

// All returns the findings, the heaviest first and otherwise in the order in which they came; none are an empty list.
func (f *Findings) All() []result.Finding {
	all := []result.Finding{}
	for _, some := range f.byWeight {
		all = append(all, some...)
	}
	return all
}

// Decide writes the findings and the verdict into a result. A run that was interrupted and is good for all that has an exit code of its own.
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

// Hold holds a result to its profile's thresholds and to what that expects of the account.
func (f *Findings) Hold(res *result.Result, p *profile.Profile) {
	res.Thresholds = result.Evaluate(p.ParsedThresholds(), res)
	for _, t := range res.Thresholds {
		if !t.OK {
			f.Missed(result.CodeThreshold, "%s does not hold", t.Expression)
		}
	}
	for _, e := range expectations(&p.Expect, &res.Messages) {
		if e.broken() {
			f.Missed(result.CodeExpectation, "%s", e)
		}
	}
}

// expectation is one line of the profile's expect.
type expectation struct {
	name  string
	limit *int64 // nil is not checked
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

func (e expectation) broken() bool {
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

// Above reports whether a figure is known, and above its bound.
func Above(x *float64, bound float64) bool { return x != nil && *x > bound }

// Percent writes a share, rounded to a tenth of a per cent.
func Percent(x float64) string { return fmt.Sprintf("%v %%", math.Round(x*1000)/10) }
