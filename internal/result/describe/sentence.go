package describe

import (
	"slices"
	"strings"

	"spillway/internal/result"
)

// Sentence returns the first line of the summary: why the run failed, what happened to the
// messages, how many are parked, and what was not checked.
func Sentence(r *result.Result) string {
	return OutcomeSentence(r) + result.NotChecked(r.Checks.Unchecked())
}

// OutcomeSentence is Sentence without what was not checked.
func OutcomeSentence(r *result.Result) string {
	account := AccountSentence(r)
	reason := verdictReason(r)
	switch {
	case reason == "":
	case failsForDualWriteGap(r): // the reason starts with the account
		account = reason
	case r.Verdict == result.Fail, r.HasFinding(result.CodeServerDied):
		account = reason + "; " + account
	default:
		account += ": " + reason
	}
	return account + ProducerBehindSuffix(r) + "; " + ParkedSentence(r) + MissingEvidenceSuffix(r)
}

// MissingEvidenceSuffix ends the headline of a run that has a verdict despite an interrupt or too few samples. It may be "".
func MissingEvidenceSuffix(r *result.Result) string {
	switch {
	case r.Interrupted() && r.Verdict != result.Interrupted:
		return "; interrupted"
	case r.Verdict == result.Pass && r.LacksPercentiles():
		return "; percentiles are unknown"
	default:
		return ""
	}
}

// ParkedSentence counts the parked messages. With a fault, valid messages (those not made invalid
// on purpose) may be parked without failing the run, so their number is shown too.
func ParkedSentence(r *result.Result) string {
	m := &r.Messages
	parked := result.CountText(m.Parked) + " parked"
	if m.NotAudited > 0 { // some unaudited messages may be parked
		parked = "at least " + parked
	}
	if m.ParkedValid != nil && *m.ParkedValid > 0 && len(r.Faults) > 0 {
		parked += ", " + result.CountText(*m.ParkedValid) + " of them valid"
	}
	return parked
}

// AccountSentence states the most important fact about the message counts, and then what cannot be
// trusted.
func AccountSentence(r *result.Result) string {
	accounted, complete := CountSentence(r)
	switch {
	case !complete:
		return accounted
	case r.Verdict == result.Pass && r.FellBehind():
		return accounted + ", but " + behindClause(r)
	case r.Verdict == result.Pass && len(r.ClassesBehind()) > 0:
		return accounted + ", but " + classesBehind(r) + " fell behind"
	case r.Verdict == result.Pass || r.Verdict == result.Interrupted || r.Unmet():
		return accounted
	case r.InvalidOnlyByHost():
		return accounted + ", but timings and rates cannot be trusted"
	case r.Verdict == result.Invalid && r.CountsValid():
		return accounted + ", but the measurement cannot be trusted"
	default:
		return "the measurement cannot be trusted"
	}
}

// CountSentence states the most important fact about the message counts. complete is false if that
// is a violation or a gap in the audit.
func CountSentence(r *result.Result) (text string, complete bool) {
	m := &r.Messages
	var broken []string
	for _, v := range []struct {
		n    int64
		what string
	}{{m.Lost, "lost"}, {result.OrZero(m.GivenUp), "given up"}, {m.DuplicateEffects, "applied twice"}, {m.MissingEffects, "claimed without effect"}} {
		if v.n > 0 {
			broken = append(broken, result.CountText(v.n)+" "+v.what)
		}
	}
	if len(broken) > 0 {
		return "of " + result.CountText(m.Offered) + " messages, " + strings.Join(broken, ", "), false
	}
	if m.NotAudited > 0 {
		return result.CountText(m.NotAudited) + " of " + result.CountText(m.Offered) + " messages could not be audited", false
	}
	if gap := DualWriteGap(r); gap != "" {
		return gap, false
	}
	if q := r.Requests; q != nil && q.Published+q.WithoutEvent+q.NotTaken < m.Offered {
		return result.CountText(q.Published) + " of " + result.CountText(m.Offered) + " requests were published", false
	} else if q != nil {
		return "every one of " + result.CountText(m.Offered) + " requests is accounted for", true
	}
	accounted := "every one of " + result.CountText(m.Offered) + " messages is accounted for"
	if m.OnlyCounted != nil && *m.OnlyCounted > 0 {
		accounted += ", " + result.CountText(*m.OnlyCounted) + " of them only by a count"
	}
	if !r.Known("messages.applied") {
		accounted = result.CountText(m.Settled) + " of " + result.CountText(m.Offered) + " messages left the queues, and their effects were not checked"
	}
	return accounted, true
}

// DualWriteGap says how many orders or events a dual write of the built-in producer has left without their
// other half, or returns "". The account of the messages does not show that.
func DualWriteGap(r *result.Result) string { return result.Plain(dualWriteDiagnosis(r).What) }

// dualWriteDiagnosis returns the finding behind DualWriteGap, or the zero value.
func dualWriteDiagnosis(r *result.Result) result.Finding {
	for _, code := range []string{result.CodeEventOnlyInMemory, result.CodePublishedBeforeCommit} {
		if f, found := r.Finding(code); found && r.Requests == nil && r.Service == nil {
			return f
		}
	}
	return result.Finding{}
}

// failsForDualWriteGap reports whether both verdictReason and AccountSentence state DualWriteGap.
func failsForDualWriteGap(r *result.Result) bool {
	m := &r.Messages
	if r.Verdict != result.Fail || m.Lost+m.DuplicateEffects+m.MissingEffects+m.NotAudited > 0 {
		return false
	}
	first := slices.IndexFunc(r.Findings, func(f result.Finding) bool { return f.Severity == result.Error && result.IsDiagnosis(f.Code) })
	return first >= 0 && r.Findings[first].Code == dualWriteDiagnosis(r).Code
}

// verdictReason returns the headline of the error that decided the verdict, and the number of further
// errors. In a failed run, a diagnosis replaces the error that it explains. The result is "" for a
// pass, and if AccountSentence already gives the reason.
func verdictReason(r *result.Result) string {
	var errs, diagnoses []result.Finding
	for _, f := range r.Findings {
		switch {
		case f.Severity != result.Error:
		case result.IsDiagnosis(f.Code):
			diagnoses = append(diagnoses, f)
		default:
			errs = append(errs, f)
		}
	}
	if died, found := r.Finding(result.CodeServerDied); found {
		return result.Plain(died.Headline()) + result.AndMore(len(errs)-1)
	}
	if r.Verdict == result.Fail && len(diagnoses) > 0 {
		return result.Plain(diagnoses[0].Headline()) + result.AndMore(max(len(errs), len(diagnoses))-1)
	}

	m := &r.Messages
	inAccount := map[string]int64{result.CodeLost: m.Lost, result.CodeDuplicateEffects: m.DuplicateEffects, result.CodeMissingEffects: m.MissingEffects}
	if len(errs) == 0 || inAccount[errs[0].Code] > 0 {
		return ""
	}
	reason := errs[0].Headline()
	if errs[0].Code == result.CodeThreshold {
		reason = "threshold " + reason
	}
	return result.Plain(reason) + result.AndMore(len(errs)-1)
}
