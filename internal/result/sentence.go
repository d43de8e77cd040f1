package result

import (
	"slices"
	"strings"
)

// Sentence returns the first line of the summary: why the run failed, what happened to the
// messages, how many are parked, and what was not checked.
func (r *Result) Sentence() string { return r.OutcomeSentence() + NotChecked(r.Unchecked()) }

// OutcomeSentence is Sentence without what was not checked.
func (r *Result) OutcomeSentence() string {
	account := r.AccountSentence()
	reason := r.reason()
	switch {
	case reason == "":
	case r.failsForDualWriteGap(): // the reason starts with the account
		account = reason
	case r.Verdict == Fail, r.HasFinding(CodeServerDied):
		account = reason + "; " + account
	default:
		account += ": " + reason
	}
	return account + r.ProducerBehindSuffix() + "; " + r.ParkedSentence() + r.MissingEvidenceSuffix()
}

// MissingEvidenceSuffix ends the headline of a run that has a verdict despite an interrupt or too few samples. It may be "".
func (r *Result) MissingEvidenceSuffix() string {
	switch {
	case r.Interrupted() && r.Verdict != Interrupted:
		return "; interrupted"
	case r.Verdict == Pass && r.LacksPercentiles():
		return "; percentiles are unknown"
	default:
		return ""
	}
}

// ParkedSentence counts the parked messages. With a fault, valid messages (those not made invalid
// on purpose) may be parked without failing the run, so their number is shown too.
func (r *Result) ParkedSentence() string {
	m := &r.Messages
	parked := CountText(m.Parked) + " parked"
	if m.NotAudited > 0 { // some unaudited messages may be parked
		parked = "at least " + parked
	}
	if m.ParkedValid != nil && *m.ParkedValid > 0 && len(r.Faults) > 0 {
		parked += ", " + CountText(*m.ParkedValid) + " of them valid"
	}
	return parked
}

// AccountSentence states the most important fact about the message counts, and then what cannot be
// trusted.
func (r *Result) AccountSentence() string {
	accounted, complete := r.CountSentence()
	switch {
	case !complete:
		return accounted
	case r.Verdict == Pass && r.FellBehind():
		return accounted + ", but " + r.behindClause()
	case r.Verdict == Pass && len(r.ClassesBehind()) > 0:
		return accounted + ", but " + r.ClassesBehindText() + " fell behind"
	case r.Verdict == Pass || r.Verdict == Interrupted || r.Unmet():
		return accounted
	case r.InvalidOnlyByHost():
		return accounted + ", but timings and rates cannot be trusted"
	case r.Verdict == Invalid && r.CountsValid():
		return accounted + ", but the measurement cannot be trusted"
	default:
		return "the measurement cannot be trusted"
	}
}

// CountSentence states the most important fact about the message counts. complete is false if that
// is a violation or a gap in the audit.
func (r *Result) CountSentence() (text string, complete bool) {
	m := &r.Messages
	var broken []string
	for _, v := range []struct {
		n    int64
		what string
	}{{m.Lost, "lost"}, {OrZero(m.GivenUp), "given up"}, {m.DuplicateEffects, "applied twice"}, {m.MissingEffects, "claimed without effect"}} {
		if v.n > 0 {
			broken = append(broken, CountText(v.n)+" "+v.what)
		}
	}
	if len(broken) > 0 {
		return "of " + CountText(m.Offered) + " messages, " + strings.Join(broken, ", "), false
	}
	if m.NotAudited > 0 {
		return CountText(m.NotAudited) + " of " + CountText(m.Offered) + " messages could not be audited", false
	}
	if gap := r.DualWriteGap(); gap != "" {
		return gap, false
	}
	if q := r.Requests; q != nil && q.Published+q.WithoutEvent+q.NotTaken < m.Offered {
		return CountText(q.Published) + " of " + CountText(m.Offered) + " requests were published", false
	} else if q != nil {
		return "every one of " + CountText(m.Offered) + " requests is accounted for", true
	}
	accounted := "every one of " + CountText(m.Offered) + " messages is accounted for"
	if m.OnlyCounted != nil && *m.OnlyCounted > 0 {
		accounted += ", " + CountText(*m.OnlyCounted) + " of them only by a count"
	}
	if !r.Known("messages.applied") {
		accounted = CountText(m.Settled) + " of " + CountText(m.Offered) + " messages left the queues, and their effects were not checked"
	}
	return accounted, true
}

// DualWriteGap says how many orders or events a dual write of the built-in producer has left without their
// other half, or returns "". The account of the messages does not show that.
func (r *Result) DualWriteGap() string { return Plain(r.dualWriteDiagnosis().What) }

// dualWriteDiagnosis returns the finding behind DualWriteGap, or the zero value.
func (r *Result) dualWriteDiagnosis() Finding {
	for _, code := range []string{CodeEventOnlyInMemory, CodePublishedBeforeCommit} {
		if f, found := r.Finding(code); found && r.Requests == nil && r.Service == nil {
			return f
		}
	}
	return Finding{}
}

// failsForDualWriteGap reports whether both reason and AccountSentence state DualWriteGap.
func (r *Result) failsForDualWriteGap() bool {
	m := &r.Messages
	if r.Verdict != Fail || m.Lost+m.DuplicateEffects+m.MissingEffects+m.NotAudited > 0 {
		return false
	}
	first := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Severity == Error && IsDiagnosis(f.Code) })
	return first >= 0 && r.Findings[first].Code == r.dualWriteDiagnosis().Code
}

// CountsValid reports whether messages were offered and no finding disputes their counts.
func (r *Result) CountsValid() bool {
	_, disputed := r.FindingMessage(CodeAccount)
	return r.Messages.Offered > 0 && !disputed
}

// reason returns the headline of the error that decided the verdict, and the number of further
// errors. In a failed run, a diagnosis replaces the error that it explains. The result is "" for a
// pass, and if AccountSentence already gives the reason.
func (r *Result) reason() string {
	var errs, diagnoses []Finding
	for _, f := range r.Findings {
		switch {
		case f.Severity != Error:
		case IsDiagnosis(f.Code):
			diagnoses = append(diagnoses, f)
		default:
			errs = append(errs, f)
		}
	}
	if died, found := r.Finding(CodeServerDied); found {
		return Plain(died.Headline()) + andMore(len(errs)-1)
	}
	if r.Verdict == Fail && len(diagnoses) > 0 {
		return Plain(diagnoses[0].Headline()) + andMore(max(len(errs), len(diagnoses))-1)
	}
	if len(errs) == 0 || r.accountShows(errs[0].Code) {
		return ""
	}
	reason := errs[0].Headline()
	if errs[0].Code == CodeThreshold {
		reason = "threshold " + reason
	}
	return Plain(reason) + andMore(len(errs)-1)
}

func andMore(n int) string {
	if n == 0 {
		return ""
	}
	return " (and " + CountText(int64(n)) + " more)"
}

// accountShows reports whether AccountSentence already covers the finding with this code.
func (r *Result) accountShows(code string) bool {
	m := &r.Messages
	return map[string]int64{CodeLost: m.Lost, CodeDuplicateEffects: m.DuplicateEffects, CodeMissingEffects: m.MissingEffects}[code] > 0
}
