package result

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/secret"
)

// Finding is an error, warning or note about a run. Its texts are clauses without a full stop, and
// may quote untrusted text. Only What is always set. In JSON they are joined to one message.
type Finding struct {
	Severity Severity `json:"severity"`
	Code     string   `json:"code"` // one of Codes

	What   string `json:"message"` // what happened
	Why    string `json:"-"`       // the cause that a diagnosis has found
	Fix    string `json:"-"`       // what to do
	OrFix  string `json:"-"`       // the other fix, if only the user knows which of two applies
	Detail string `json:"-"`       // further evidence, such as the first messages concerned

	Check string `json:"-"` // the name of the check whose evidence it states, or ""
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
func (f Finding) Headline() string {
	headline := Joined(": ", f.What, f.Why)
	if f.Fix == "" {
		return headline
	}
	return strings.ReplaceAll(headline, "; ", ", ") // in a stored message, the first "; " starts the fix
}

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

// storedFinding is a finding in a file, where What has the whole message.
type storedFinding Finding

// MarshalJSON joins the texts.
func (f Finding) MarshalJSON() ([]byte, error) {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false) // the caller's encoder decides
	err := e.Encode(storedFinding{Severity: f.Severity, Code: f.Code, What: f.Message()})
	return text.Bytes(), err
}

// UnmarshalJSON splits a stored message, which has the form "what: why; fix". It is the only place that
// parses the text of a finding. It masks the secrets that earlier versions stored.
func (f *Finding) UnmarshalJSON(data []byte) error {
	var stored storedFinding
	if err := json.Unmarshal(data, &stored); err != nil {
		return err
	}
	*f = Finding(stored)
	f.What, f.Fix = splitClauses(secret.Mask("", stored.What), "; ")
	switch {
	case IsDiagnosis(f.Code):
		f.What, f.Why = splitClauses(f.What, ": ")
	case f.Code == CodeWritesDiffer:
		f.Fix, f.OrFix = splitClauses(f.Fix, "; ")
	case strings.HasPrefix(f.Fix, "x-seq "):
		f.Fix, f.Detail = "", f.Fix
	}
	return nil
}

// splitClauses splits a text at the first separator, unless a side would be empty.
func splitClauses(text, separator string) (before, after string) {
	before, after, _ = strings.Cut(text, separator)
	if before == "" || after == "" {
		return text, ""
	}
	return before, after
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

// Diagnoses returns the findings for which IsDiagnosis holds, errors first.
func (r *Result) Diagnoses() []Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return !IsDiagnosis(f.Code) })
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
