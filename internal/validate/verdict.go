// Package validate judges a run. It and the packages below it are pure functions from evidence to
// findings and checks: they have no clock, socket or goroutine. The parts of a run record the evidence,
// and pass it to the methods of [Findings]. [Findings.Conclude] then derives the verdict and the exit code.
//
// What became of each message is decided in account, from the truth: what the audit read from the
// servers, as opposed to what the workers reported. For a user's service, writes adds what its commits
// show, effects its calls and mails, and orders the requests to a producer. diagnosis names the defect
// behind a violation, and trial judges a run as a drill.
//
// The most severe kind of finding decides: a violated guarantee outranks an invalid measurement,
// which outranks a missed threshold, which outranks an undecided one. In any other order, a slow load
// generator could hide a lost message. An interrupted run has no verdict, unless a guarantee is
// broken or a miss is final.
//
// docs/reference/findings.md lists every finding code.
//
// A new validity limit needs a part that measures it, and a row in docs/reference/measurement.md.
package validate

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/validate/bottleneck"
)

// weight is the effect of a finding on the verdict. A result lists its findings in this order.
type weight int

const (
	broken    weight = iota // a violated guarantee
	invalid                 // the measurement cannot be trusted
	missed                  // a missed threshold or expectation
	undecided               // a threshold that a longer or a complete load would decide
	cause                   // the diagnosis of another error
	remark                  // a warning or a note
	weightCount
)

// Findings collects the findings of a run. The zero value is ready to use. It is not safe for
// concurrent use. The methods that take a format record what happened, and return the finding so that
// the caller can add a cause and a fix.
type Findings struct {
	// BusyMachine downgrades the findings of HostIssue to warnings (expect.busy_machine).
	BusyMachine bool
	// CutShort says that an interrupt has cut off a part of the load, a fault or the redrive.
	CutShort bool

	byWeight [weightCount][]*result.Finding
}

func (f *Findings) recordFormatted(w weight, severity result.Severity, code, format string, args []any) *result.Finding {
	return f.record(w, severity, code, result.Finding{What: fmt.Sprintf(format, args...)})
}

func (f *Findings) record(w weight, severity result.Severity, code string, texts result.Finding) *result.Finding {
	texts.Severity = severity
	texts.Code = code
	f.byWeight[w] = append(f.byWeight[w], &texts)
	return &texts
}

// Broken records a violated guarantee. The run fails.
func (f *Findings) Broken(code, format string, args ...any) *result.Finding {
	return f.recordFormatted(broken, result.Error, code, format, args)
}

// Invalid records a problem that invalidates the measurement.
func (f *Findings) Invalid(code, format string, args ...any) *result.Finding {
	return f.recordFormatted(invalid, result.Error, code, format, args)
}

// HostIssue records interference by the machine, which distorts latencies and rates but not the
// message counts. It invalidates the run unless BusyMachine is set.
func (f *Findings) HostIssue(code, format string, args ...any) *result.Finding {
	if f.BusyMachine {
		return f.Warn(code, format, args...)
	}
	return f.Invalid(code, format, args...)
}

// Missed records a missed threshold or expectation. The run fails.
func (f *Findings) Missed(code, format string, args ...any) *result.Finding {
	return f.recordFormatted(missed, result.Error, code, format, args)
}

// Cause records the diagnosis of a violated guarantee or a missed expectation. It has error
// severity but does not affect the verdict.
func (f *Findings) Cause(code, format string, args ...any) *result.Finding {
	return f.recordFormatted(cause, result.Error, code, format, args)
}

// Warn records a warning. It does not affect the verdict.
func (f *Findings) Warn(code, format string, args ...any) *result.Finding {
	return f.recordFormatted(remark, result.Warning, code, format, args)
}

// Info records context for the result or for another finding. It does not affect the verdict.
func (f *Findings) Info(code, format string, args ...any) *result.Finding {
	return f.recordFormatted(remark, result.Info, code, format, args)
}

// WarnOf records a warning with the texts of a finding, unless that is the zero value.
func (f *Findings) WarnOf(code string, texts result.Finding) {
	if texts.What != "" {
		f.record(remark, result.Warning, code, texts)
	}
}

// Diagnosed records diagnoses: those with error severity as causes, and the others as warnings.
func (f *Findings) Diagnosed(diagnoses []result.Finding) {
	for _, d := range diagnoses {
		if d.Severity == result.Error {
			f.record(cause, result.Error, d.Code, d)
		} else {
			f.WarnOf(d.Code, d)
		}
	}
}

// AddDetail adds evidence to every finding with the given code.
func (f *Findings) AddDetail(code, text string) {
	for _, finding := range slices.Concat(f.byWeight[:]...) {
		if finding.Code == code {
			finding.WithDetail("%s", text)
		}
	}
}

// All returns the findings, most severe first and otherwise in insertion order. It never returns
// nil.
func (f *Findings) All() []result.Finding {
	all := []result.Finding{}
	for _, finding := range slices.Concat(f.byWeight[:]...) {
		all = append(all, *finding)
	}
	return all
}

// Conclude names the bottleneck, makes the checks, diagnoses known mistakes, and decides the verdict of res. Call it after all other
// findings. With strict, a check that could not be made gives a pass the exit code of an invalid run.
func (f *Findings) Conclude(res *result.Result, p *profile.Profile, interrupted, strict bool) {
	f.addScheduleLag(res.Latency.ScheduleLag, &res.Process)
	res.Findings = f.All()  // bottleneck.Find reads the findings so far; Check and Decide update the list
	if !p.PublishesOnly() { // the rules need the stages of finished messages
		res.Bottleneck = bottleneck.Find(res, p)
		bottleneck.FindForClasses(res, p)
	}
	adviseOnErrors(res)
	if res.HasFinding(result.CodeTooFewSamples) {
		result.OmitPercentiles(res, MinSamples)
	}
	f.Check(res, p)
	f.diagnoseMistakes(res, p)
	f.Decide(res, interrupted)
	if strict && res.Run.ExitCode == result.ExitPass && len(res.Checks.Unchecked()) > 0 {
		res.Run.ExitCode = result.ExitInvalid
	}
}

// Decide sets the findings, verdict and exit code of res. Check has left an interrupted run
// only the misses that are final.
func (f *Findings) Decide(res *result.Result, interrupted bool) {
	res.Findings = f.All()
	hasValidMiss := len(f.byWeight[missed]) > 0 && len(f.byWeight[invalid]) == 0
	switch {
	case len(f.byWeight[broken]) > 0:
		res.Verdict = result.Fail
		res.Run.ExitCode = result.ExitBroken
	case interrupted && !hasValidMiss:
		res.Verdict = result.Interrupted
		res.Run.ExitCode = result.ExitInterrupted
	case len(f.byWeight[invalid]) > 0:
		res.Verdict = result.Invalid
		res.Run.ExitCode = result.ExitInvalid
	case len(f.byWeight[missed]) > 0:
		res.Verdict = result.Fail
		res.Run.ExitCode = result.ExitMissed
	case len(f.byWeight[undecided]) > 0:
		res.Verdict = result.Invalid
		res.Run.ExitCode = result.ExitInvalid
	default:
		res.Verdict = result.Pass
		res.Run.ExitCode = result.ExitPass
	}
}

// Check evaluates the profile's thresholds, makes the run's checks, and records the findings of
// those that decide the verdict. Call it after all other findings, and before Decide.
func (f *Findings) Check(res *result.Result, p *profile.Profile) {
	res.Thresholds = result.Evaluate(p.ParsedThresholds(), res)
	res.Findings = f.All() // CheckRun reads the violations from the result
	if res.Interrupted() {
		res.Thresholds = result.EvaluateInterrupted(p, res, f.CutShort)
	}
	res.Checks = CheckRun(res, p)
	f.reopenExpectations(res, p)
	for _, c := range res.Checks {
		isThreshold := slices.ContainsFunc(res.Thresholds, func(t result.ThresholdOutcome) bool { return t.Expression == c.Name })
		isExpectation := slices.Contains([]string{result.CheckAcks, result.CheckParking, result.CheckResponses}, c.Name) ||
			strings.HasPrefix(c.Name, "expect.")
		switch t := res.Threshold(c.Name); {
		case isThreshold && t.UndecidedBy == result.CodeInterrupted: // the interrupt has its own finding
		case isThreshold && t.Undecided:
			f.record(undecided, result.Error, result.CodeThreshold, result.Finding{What: c.Name + " is undecided: " + c.Evidence, Fix: describe.UndecidedFix(res, t)})
		case isThreshold && t.IsMissed():
			f.Missed(result.CodeThreshold, "%s does not hold", c.Name)
		case c.Status == result.CheckFail && isExpectation:
			f.record(missed, result.Error, result.CodeExpectation, c.Finding) // other failures already have a finding
		case c.Status == result.CheckUnknown && c.Name == result.CheckQueued && res.Drain.TooShort():
			f.record(invalid, result.Error, result.CodeDrainTooShort, c.Finding)
		}
	}
}

// Above reports whether x is non-nil and greater than bound.
func Above(x *float64, bound float64) bool { return x != nil && *x > bound }

// percentText formats a ratio as a percentage with at most one decimal.
func percentText(x float64) string { return fmt.Sprintf("%v %%", math.Round(x*1000)/10) }
