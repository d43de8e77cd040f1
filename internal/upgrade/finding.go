package upgrade

import (
	"slices"
	"strings"

	"spillway/internal/result"
	"spillway/internal/secret"
)

// completeFinding gives a finding of c2ce80c7 or earlier its parts. Those releases stored only a message of the form
// "what: why; fix", which equals the evidence of the finding's check.
func completeFinding(f *result.Finding, message string, checks result.Checks) {
	if f.What != "" {
		return
	}

	f.What, f.Fix = splitClauses(secret.Mask("", message), "; ")
	switch {
	case result.IsDiagnosis(f.Code):
		f.What, f.Why = splitClauses(f.What, ": ")
	case f.Code == result.CodeWritesDiffer:
		f.Fix, f.OrFix = splitClauses(f.Fix, "; ")
	case strings.HasPrefix(f.Fix, "x-seq "):
		f.Detail = f.Fix
		f.Fix = ""
	}

	mayHaveCheck := f.Code == result.CodeExpectation || f.Code == result.CodeDrainTooShort
	if i := slices.IndexFunc(checks, func(c result.Check) bool { return secret.Mask("", c.Evidence) == f.Message() }); mayHaveCheck && i >= 0 {
		f.Check = checks[i].Name
	}
}

// splitClauses splits a text at the first separator, unless a side would be empty.
func splitClauses(text, separator string) (before, after string) {
	before, after, _ = strings.Cut(text, separator)
	if before == "" || after == "" {
		return text, ""
	}
	return before, after
}
