package result

import "strings"

// Sentence is the first line of a summary: the reason of a failure, what became of the messages, and how many are parked.
func (r *Result) Sentence() string {
	account, reason := r.accountSentence(), r.reason()
	switch {
	case reason == "":
	case r.Verdict == Fail:
		account = reason + "; " + account
	default:
		account += ": " + reason
	}
	return account + "; " + r.parkedSentence()
}

// parkedSentence counts the parked messages. A fault excuses any number of valid ones, so after a fault it counts those, too.
func (r *Result) parkedSentence() string {
	m := &r.Messages
	parked := whole(m.Parked) + " parked"
	if m.NotAudited > 0 { // some of those may be parked
		parked = "at least " + parked
	}
	if m.ParkedValid != nil && *m.ParkedValid > 0 && len(r.Faults) > 0 {
		parked += ", " + whole(*m.ParkedValid) + " of them valid"
	}
	return parked
}

// accountSentence says the most important thing about the account, and after it what is not to be trusted.
func (r *Result) accountSentence() string {
	m := &r.Messages
	var broken []string
	for _, v := range []struct {
		n    int64
		what string
	}{{m.Lost, "lost"}, {m.DuplicateEffects, "applied twice"}, {m.MissingEffects, "claimed without effect"}} {
		if v.n > 0 {
			broken = append(broken, whole(v.n)+" "+v.what)
		}
	}
	if len(broken) > 0 {
		return "of " + whole(m.Offered) + " messages, " + strings.Join(broken, ", ")
	}
	if m.NotAudited > 0 {
		return whole(m.NotAudited) + " of " + whole(m.Offered) + " messages could not be audited"
	}
	accounted := "every one of " + whole(m.Offered) + " messages is accounted for"
	if m.OnlyCounted != nil && *m.OnlyCounted > 0 {
		accounted += ", " + whole(*m.OnlyCounted) + " of them only by a count"
	}
	if m.Settled > 0 {
		accounted = whole(m.Settled) + " of " + whole(m.Offered) + " messages left the queues, and their effects were not checked"
	}
	switch {
	case r.Verdict == Pass || r.Verdict == Fail:
		return accounted
	case r.OnlyMachine():
		return accounted + ", but its times and rates cannot be trusted"
	case r.Verdict == Invalid && r.countsHold():
		return accounted + ", but the measurement cannot be trusted"
	default:
		return "the measurement cannot be trusted"
	}
}

// countsHold reports whether there is an account, and nothing against it.
func (r *Result) countsHold() bool {
	_, unsound := r.Said("account")
	return r.Messages.Offered > 0 && !unsound
}

// reason returns the headline of the error that decided the verdict, and how many more there are. For a failure with a diagnosis, that takes the
// place of the error that it explains. It is "" for a pass, and where the account is the reason.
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
	return " (and " + whole(int64(n)) + " more)"
}

// accountShows reports whether accountSentence says what a finding with the code does.
func (r *Result) accountShows(code string) bool {
	m := &r.Messages
	return map[string]int64{"lost": m.Lost, "duplicate-effects": m.DuplicateEffects, "missing-effects": m.MissingEffects}[code] > 0
}
