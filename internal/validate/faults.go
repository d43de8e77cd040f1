package validate

import "spillway/internal/result"

// Fault is the evidence of an injected fault.
type Fault struct {
	Kind       string
	Err        error // of its injection or its healing
	HadEffect  bool
	Unobserved bool   // its effect shows only in the results of handlers, which the run did not see
	Truncated  bool   // the run was stopped before its end, so it may have had no time to take effect
	Counters   string // its evidence, as the end of a sentence
}

// Faults invalidates a run whose faults tested nothing. tooLate has the kinds of the faults that
// were skipped because the load had ended. planned is the number of faults that the run should have
// injected.
func (f *Findings) Faults(injected []Fault, tooLate []string, planned int) {
	for _, fault := range injected {
		switch {
		case fault.Err != nil:
			f.Invalid(result.CodeFaultFailed, "fault %s: %v", fault.Kind, fault.Err)
		case fault.HadEffect:
		case fault.Unobserved:
			f.Warn(result.CodeFaultUnseen, "it is unknown whether fault %s affected the service", fault.Kind).
				WithFix("set service.done.sql, event or command")
		case !fault.Truncated:
			f.Invalid(result.CodeFaultWithoutEvidence, "fault %s had no effect, so it tested nothing", fault.Kind).
				WithFix("check that its target is under load%s", fault.Counters)
		}
	}
	for _, kind := range tooLate {
		f.Invalid(result.CodeFaultMissing, "fault %s was skipped: the load ended before the preceding faults were healed", kind).
			WithFix("leave more time after them, or raise load.duration")
	}
	if len(injected)+len(tooLate) < planned {
		f.Invalid(result.CodeFaultMissing, "only %d of %d faults were injected", len(injected), planned)
	}
}
