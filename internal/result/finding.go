package result

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
)

// Finding is an error, warning or note about a run. Its texts are clauses without a full stop, and
// may quote untrusted text. Only What is always set. JSON also has them joined, as message.
type Finding struct {
	Severity Severity `json:"severity"`
	Code     string   `json:"code"` // one of Codes

	What   string `json:"what"`             // what happened
	Why    string `json:"why,omitempty"`    // the cause that a diagnosis has found
	Fix    string `json:"fix,omitempty"`    // what to do
	OrFix  string `json:"or_fix,omitempty"` // the other fix, if only the user knows which of two applies
	Detail string `json:"detail,omitempty"` // further evidence, such as the first messages concerned

	Check string `json:"check,omitempty"` // the name of the check whose evidence it states, or ""
}

// WithWhy sets the cause, and returns f.
func (f *Finding) WithWhy(format string, args ...any) *Finding {
	f.Why = fmt.Sprintf(format, args...)
	return f
}

// WithFix sets the fix, and returns f.
func (f *Finding) WithFix(format string, args ...any) *Finding {
	f.Fix = fmt.Sprintf(format, args...)
	return f
}

// WithDetail adds to the further evidence, and returns f.
func (f *Finding) WithDetail(format string, args ...any) *Finding {
	f.Detail = Joined("; ", f.Detail, fmt.Sprintf(format, args...))
	return f
}

// Headline returns what happened, and why.
func (f Finding) Headline() string { return Joined(": ", f.What, f.Why) }

// Remedy returns the fixes with the evidence that they refer to, or "" if there is no fix.
func (f Finding) Remedy() string {
	if f.Fix == "" {
		return ""
	}
	return Joined("; ", f.Fix, f.OrFix, f.Detail)
}

// Message returns the whole finding as one line. It is "" for the zero value.
func (f Finding) Message() string { return Joined("; ", f.Headline(), f.Fix, f.OrFix, f.Detail) }

// Redact replaces each text with its masked form.
func (f *Finding) Redact(mask func(string) string) {
	for _, text := range []*string{&f.What, &f.Why, &f.Fix, &f.OrFix, &f.Detail} {
		*text = mask(*text)
	}
}

// IsOwnLimit reports whether the finding means that spillway itself, not the system under test, was
// the bottleneck.
func (f Finding) IsOwnLimit() bool { return KindOf(f.Code) == KindOwnLimit }

// IsHostIssue reports whether the finding is about interference by a machine that spillway ran on.
// Such findings invalidate timings and rates, but not message counts.
func (f Finding) IsHostIssue() bool { return f.IsOwnLimit() || KindOf(f.Code) == KindInterference }

// IsDiagnosis reports whether a finding with the code names a defect of a user's service, or a mistake
// of the built-in producer or workers.
func IsDiagnosis(code string) bool { return KindOf(code) == KindDiagnosis }

// MarshalJSON adds the key message.
func (f Finding) MarshalJSON() ([]byte, error) {
	type fields Finding // without this method
	stored := struct {
		Severity Severity `json:"severity"`
		Code     string   `json:"code"`
		Message  string   `json:"message"`
		fields
	}{f.Severity, f.Code, f.Message(), fields(f)}

	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false) // the caller's encoder decides
	err := e.Encode(stored)
	return text.Bytes(), err
}

// Finding returns the first finding with a code, and whether there is one.
func (r *Result) Finding(code string) (Finding, bool) {
	if i := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Code == code }); i >= 0 {
		return r.Findings[i], true
	}
	return Finding{}, false
}

// HasFinding reports whether a finding has one of the codes.
func (r *Result) HasFinding(codes ...string) bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return slices.Contains(codes, f.Code) })
}

// FindingMessage is like Finding, and returns the message.
func (r *Result) FindingMessage(code string) (message string, found bool) {
	f, found := r.Finding(code)
	return f.Message(), found
}

// Severity is the importance of a finding.
type Severity string

// The severities.
const (
	Info    Severity = "info"
	Warning Severity = "warning"
	Error   Severity = "error" // decides the verdict, or is the diagnosis of an error that does
)

// ErrorIf returns the severity of a diagnosis: an error if the harm that it explains fails the run, and
// otherwise a warning.
func ErrorIf(failing bool) Severity {
	if failing {
		return Error
	}
	return Warning
}

// Problem is one reason that a run did not pass, for a reader. Its parts are clauses without a full
// stop, and are untrusted text. Why and Fix are "" if they are not known.
type Problem struct {
	What string `json:"what"`
	Why  string `json:"why,omitempty"`
	Fix  string `json:"fix,omitempty"`
}

// Text joins the cause and the fix.
func (p Problem) Text() string { return Joined("; ", p.Why, p.Fix) }

// LogsManyErrors reports whether such an error concerns most messages, although nothing was broken on purpose.
func (r *Result) LogsManyErrors() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Code == CodeLoggedError && f.Severity == Warning })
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
