// Package drill runs drills: runs that inject a fault, and whose profile holds the
// conditions for passing. It also generates random drills, derives drills from the profile of a
// user's service, and judges those. A Series executes drills through a Runner; the package itself
// connects to no server.
//
// Terms:
//   - A suite is the drills of one user's service. A built-in drill tests the built-in workers instead.
//   - A trial is one run of a drill of a user's service. Package trial judges it.
//   - steady-load is the first drill of a service, and has no fault. "steady" in a name refers to it.
//   - An unnamed drill was not selected by the user. It runs because others learn from it, and is not reported.
//   - A lane is a Runner with servers of its own, so that drills can run side by side.
//   - A pairing connects an observer of one run to the reference runs of its suite. Through it, a
//     reference run stores what it saw, and a drill reads that or asks for another run.
//   - A tally is all that one run has written to the database; see writes.Tally.
//   - A Job is a run to make. A background job is work that the service stores in a table and finishes later.
//   - service.done is the profile key that tells which messages were handled. A profile without it is "unchecked".
//   - A run's stimuli are the situations that it provoked, such as a duplicate delivery.
package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/validate/trial"
	"spillway/profiles"
)

// Status is the result of one drill.
type Status = trial.Status

// Statuses of a drill.
const (
	Pass         = trial.Pass
	Fail         = trial.Fail
	Inconclusive = trial.Inconclusive
	Skipped      = trial.Skipped
)

// Result is the report of one drill.
type Result struct {
	Name     string           `json:"name"`
	Status   Status           `json:"status"`
	ExitCode int              `json:"exit_code"` // exit code of this drill's run alone
	Seconds  float64          `json:"seconds"`
	Reasons  []string         `json:"reasons"`  // why the drill did not pass; empty if it did
	Attempts int              `json:"attempts"` // number of runs, of which this is the last; 0 if the drill was not run
	Earlier  []string         `json:"earlier"`  // status and reasons of each earlier attempt, in order
	Notes    []string         `json:"notes"`    // further information, such as next steps
	Evidence result.Evidence  `json:"evidence"` // evidence that the drill's faults occurred
	Checks   result.Checks    `json:"checks"`
	Messages *result.Messages `json:"messages"` // null without a result
	RunID    string           `json:"run_id"`
	Folder   string           `json:"folder"`           // directory of the run's files
	Reused   bool             `json:"reused,omitempty"` // an earlier command has made the run

	// Set only for the drills of a user's service.
	Title       string            `json:"title,omitempty"`
	Description string            `json:"description,omitempty"`
	Summary     string            `json:"summary,omitempty"` // the diagnosis, or what the drill showed
	Remedies    []string          `json:"remedies,omitempty"`
	Tables      []string          `json:"tables,omitempty"` // whose writes were compared with those of a reference run
	Equal       *result.EqualRows `json:"equal,omitempty"`  // the limits of that comparison, if it found no difference
	Warnings    []result.Finding  `json:"warnings,omitempty"`
	Details     string            `json:"details,omitempty"`   // command that explains an affected message
	Reproduce   string            `json:"reproduce,omitempty"` // command that runs the drill alone

	// Not part of the JSON.
	StartedAt     time.Time        `json:"-"` // start of the run
	Problems      []result.Problem `json:"-"` // why a service failed the drill
	Diagnoses     int              `json:"-"` // the first Problems are this many diagnoses; Summary has the first, and Remedies their fixes
	Diff          []string         `json:"-"` // rows that differ from a reference run; their values stay out of files
	NotMeasured   []string         `json:"-"` // the values of the run's result that were not measured
	Counted       []string         `json:"-"` // the effects outside PostgreSQL and the events that the run counted, as text
	Stimuli       result.Stimuli   `json:"-"`
	ChannelErrors *int64           `json:"-"` // see result.UserService
	EventIDs      *result.EventIDs `json:"-"` // the same
	// RepeatedAlone means that the first attempt ran beside other drills and did not pass, so the
	// drill was run again alone.
	RepeatedAlone bool `json:"-"`

	asksAboutWrites      bool   // the drill is inconclusive until service.writes lists what differs
	awaitsAnswer         bool   // the same, but an earlier drill has asked for that
	faultMissed          bool   // the fault did not hit
	messageProblem       string // what is wrong with the messages of steady-load, or ""
	stopReason           string // of a drill that was not run: why the series stopped before it, or ""
	quotesSteady         bool   // stopReason is the Line of steady-load
	constraintViolations string // the finding that most messages violate a constraint, or ""
}

// MarshalJSON writes the message counts as result.json has them: null if they were not measured.
func (o Result) MarshalJSON() ([]byte, error) {
	type plain Result // the same fields without this method, to avoid recursion
	var messages json.RawMessage
	if o.Messages != nil {
		messages = result.MessagesJSON((&result.Result{Messages: *o.Messages, NotMeasured: o.NotMeasured}))
	}
	return json.Marshal(struct {
		plain
		Messages json.RawMessage `json:"messages"`
	}{plain(o), messages})
}

// Skip returns the result of a drill that was not run.
func Skip(name, reason string) Result {
	o := NewResult(name, nil, nil, 0)
	o.Status = Skipped
	o.Reasons = []string{reason}
	o.Attempts = 0
	return o
}

// notRun returns the result of a drill that applies to the service, but could not be run.
func notRun(name, reason string, exitCode int) Result {
	o := Skip(name, reason)
	o.Status = Inconclusive
	o.ExitCode = exitCode
	return o
}

// NewResult builds the Result of a drill from that of its run, or from the error that prevented
// a result. With neither, the caller sets the status.
func NewResult(name string, res *result.Result, err error, seconds float64) Result {
	o := Result{
		Name: name, Seconds: seconds, Attempts: 1,
		Evidence: result.Evidence{}, Reasons: []string{}, Earlier: []string{}, Notes: []string{}, Checks: result.Checks{},
	}
	switch {
	case res != nil:
		o.fillFromResult(res)
	case errors.Is(err, fault.ErrUnavailable):
		o.Status = Skipped
		o.Reasons = []string{err.Error()}
		o.Attempts = 0
	case err != nil:
		lines := strings.Split(err.Error(), "\n") // the lines after the first quote a log
		o.Status = Inconclusive
		o.Reasons = lines[:1:1]
		o.Notes = lines[1:]
	}
	return o
}

// Redact masks secrets in the texts, which may quote servers and the service, and go into files.
func (o *Result) Redact(redact func(string) string) {
	o.Summary = redact(o.Summary)
	o.Reproduce = redact(o.Reproduce)
	for _, texts := range [][]string{o.Reasons, o.Notes, o.Remedies, o.Diff} {
		for i := range texts {
			texts[i] = redact(texts[i])
		}
	}
	for i, p := range o.Problems {
		o.Problems[i] = result.Problem{What: redact(p.What), Why: redact(p.Why), Fix: redact(p.Fix)}
	}
	for i := range o.Warnings {
		o.Warnings[i].Redact(redact)
	}
	for i := range o.Checks {
		o.Checks[i].Evidence = redact(o.Checks[i].Evidence)
		o.Checks[i].Finding.Redact(redact)
	}
}

// RecordPrevious records the previous attempt of a drill that was repeated.
func (o *Result) RecordPrevious(before *Result) {
	summary := string(before.Status)
	if len(before.Reasons) > 0 {
		summary += ": " + strings.Join(before.Reasons, "; ")
	}
	o.Attempts += before.Attempts
	o.Earlier = append(slices.Clone(before.Earlier), summary)
}

func (o *Result) fillFromResult(res *result.Result) {
	o.RunID = res.Run.ID
	o.Folder = res.Dir
	o.ExitCode = res.Run.ExitCode
	o.Messages = &res.Messages
	o.StartedAt = res.Run.StartedAt
	if c := res.Commits(); c != nil && c.Compared {
		o.Tables = c.Tables
		o.Equal = c.Equal
	}
	o.Counted = append(describe.EffectSources(res), describe.FollowUps(res)...)
	o.constraintViolations, _ = res.FindingMessage(result.CodeConstraintViolations)
	o.Checks = res.Checks
	o.NotMeasured = res.NotMeasured
	o.faultMissed = res.HasFinding(result.CodeFaultWithoutEvidence, result.CodeFaultMissing)
	o.Evidence = res.Evidence()
	o.Stimuli = res.Stimuli()
	o.ChannelErrors = res.ChannelErrors()
	if res.Service != nil {
		o.EventIDs = res.Service.EventIDs
	}
	switch res.Verdict {
	case result.Pass:
		o.Status = Pass
	case result.Invalid:
		o.Status = Inconclusive
	case result.Interrupted:
		o.Status = Inconclusive
		o.Reasons = append(o.Reasons, interrupted)
	default:
		o.Status = Fail
	}
	for _, f := range res.Findings {
		if f.Severity == result.Error && f.Code != result.CodeThreshold { // thresholds follow below, with their observed values
			o.Reasons = append(o.Reasons, f.Message())
		}
		if f.Severity == result.Info && f.Code == result.CodeAuditor {
			o.Notes = append(o.Notes, f.Message())
		}
	}
	o.noteParked(res)
	for _, t := range res.Thresholds {
		if !t.OK {
			o.Reasons = append(o.Reasons, missedThresholdText(t))
		}
	}
	o.excuseIfTooWeak(res)
}

// excuseIfTooWeak makes a built-in drill inconclusive if it failed only because too little happened, as when its
// thresholds demand 100 retries and a lowered rate caused 40. Reasons[0] is then such a threshold.
func (o *Result) excuseIfTooWeak(res *result.Result) {
	if tooWeak(o.Name, res) {
		o.Status = Inconclusive
		o.ExitCode = result.ExitInvalid
		o.Reasons[0] = "the load or the fault was too weak to test the workers: " + o.Reasons[0]
		o.Notes = append(o.Notes, "raise the rate or lengthen the fault, or run the drill with its own settings")
	}
}

// tooWeak reports whether res is the run of a built-in drill that failed only because too little happened.
func tooWeak(name string, res *result.Result) bool {
	source, err := profiles.Drill(name)
	isBuiltInName := err == nil
	if !isBuiltInName || res.Verdict != result.Fail {
		return false
	}
	ran := profile.Recorded(res.Profile)
	if ran.Service.Configured() { // some drills of a service have the names of built-in ones
		return false
	}
	// The run's profile may have thresholds of the user too. Only those of the original say how much must happen.
	original, err := profiles.Parse(source, []profile.Set{{Path: "broker", Value: ran.Broker}})
	return err == nil && trial.TooWeak(res, original)
}

// noteParked adds a note on why valid messages were parked, if a setting explains it.
func (o *Result) noteParked(res *result.Result) {
	if parked := describe.ParkedProblem(res); parked.Fix != "" {
		o.Notes = append(o.Notes, "parked: "+parked.Text())
	}
}

func missedThresholdText(t result.ThresholdOutcome) string {
	isWord := t.Word != "" // the outcome of a retry storm is a word, not a number
	isLowerBound := t.AtLeast != nil || t.Never
	switch {
	case t.Undecided:
		return t.UndecidedText()
	case isWord || isLowerBound:
		return t.Expression + ": observed " + t.Text()
	case t.Observed == nil:
		return t.Expression + ": " + result.NotMeasured
	default:
		return t.Expression + ": observed " + ValueText(*t.Observed)
	}
}

// ValueText formats x with four significant digits, or as an integer if it is 1000 or more in
// magnitude.
func ValueText(x float64) string {
	if math.Abs(x) >= 1000 {
		return fmt.Sprintf("%.0f", x)
	}
	return fmt.Sprintf("%.4g", x)
}

// JSON writes the results as JSON.
func JSON(w io.Writer, all []Result) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(struct {
		Schema string   `json:"schema"`
		Drills []Result `json:"drills"`
	}{answerSchema, all})
}
