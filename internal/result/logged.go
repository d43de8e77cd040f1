package result

import "slices"

// LoggedErrors quotes the most frequent errors of a user's service and of PostgreSQL.
func (r *Result) LoggedErrors() (quotes []string) {
	for _, f := range r.Findings {
		if f.Code == CodeLoggedError {
			quotes = append(quotes, f.Message())
		}
	}
	return quotes
}

// LogsManyErrors reports whether such an error concerns most messages, although nothing was broken on purpose.
func (r *Result) LogsManyErrors() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Code == CodeLoggedError && f.Severity == Warning })
}

// ErrorsToShow is LoggedErrors for the answer of a run. It omits those that explain nothing.
func (r *Result) ErrorsToShow() []string {
	if r.LogsManyErrors() || (r.Verdict != Pass && !r.InvalidOnlyByHost()) {
		return r.LoggedErrors()
	}
	return nil
}

// FirstMessages returns what happened to the first messages, if none was seen to take effect.
func (r *Result) FirstMessages() (f Finding, found bool) {
	if f, found = r.Finding(CodeSetupSuspect); found {
		return f, true
	}
	if c := r.Commits(); c != nil && c.Count > 0 && r.Observed.Lacks(SeeEffects) {
		return r.Finding(CodeNoKnownID)
	}
	return f, false
}
