// Package drill says what came of drills: runs whose fault is the point, each with its passing conditions in its own profile.
// It also derives the drills of a user's service from its profile, and judges them. Series runs them through a Runner; the package
// itself connects to no server.
package drill

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"spillway/internal/fault"
	"spillway/internal/result"
)

// Status is what came of one drill.
type Status string

// The statuses. Inconclusive is a drill whose fault left no mark, or whose measurement cannot be trusted: it proves nothing, and
// counts as failed.
const (
	Pass         Status = "pass"
	Fail         Status = "fail"
	Inconclusive Status = "inconclusive"
	Skipped      Status = "skipped" // this machine, or these servers, cannot have its fault
)

// Outcome is what came of one drill.
type Outcome struct {
	Name     string             `json:"name"`
	Status   Status             `json:"status"`
	ExitCode int                `json:"exit_code"` // that its run alone would have had
	Seconds  float64            `json:"seconds"`
	Reasons  []string           `json:"reasons"`  // why it did not pass; empty when it did
	Attempts int                `json:"attempts"` // runs that it took, of which this is the last; 0 when none was made
	Earlier  []string           `json:"earlier"`  // what those before it gave, with their reasons, in their order
	Notes    []string           `json:"notes"`    // what else is to be known of it, such as how to go on
	Evidence map[string]float64 `json:"evidence"` // marks of its faults
	Messages *result.Messages   `json:"messages"` // null without a result
	RunID    string             `json:"run_id"`
	Folder   string             `json:"folder"` // of the run's files

	// Of the drills of a user's service.
	Title       string           `json:"title,omitempty"`
	Description string           `json:"description,omitempty"`
	Summary     string           `json:"summary,omitempty"` // the diagnosis, or what the drill showed
	Remedies    []string         `json:"remedies,omitempty"`
	Warnings    []result.Finding `json:"warnings,omitempty"`
	Details     string           `json:"details,omitempty"`   // command that explains an affected message
	Reproduce   string           `json:"reproduce,omitempty"` // command that runs the drill alone
}

// Skip returns the outcome of a drill that was not run.
func Skip(name, reason string) Outcome {
	o := Of(name, nil, nil, 0)
	o.Status, o.Reasons, o.Attempts = Skipped, []string{reason}, 0
	return o
}

// Of makes the outcome of a drill from its run's result, or from the error that kept it from having one.
func Of(name string, res *result.Result, err error, seconds float64) Outcome {
	o := Outcome{Name: name, Seconds: seconds, Evidence: map[string]float64{}, Reasons: []string{}, Attempts: 1, Earlier: []string{}, Notes: []string{}}
	switch {
	case res != nil:
		o.read(res)
	case errors.Is(err, fault.ErrUnavailable):
		o.Status, o.Reasons, o.Attempts = Skipped, []string{err.Error()}, 0
	case err != nil:
		o.Status, o.Reasons = Inconclusive, []string{err.Error()}
	}
	return o
}

// Follow notes what the run before gave, of a drill that was run again.
func (o *Outcome) Follow(before *Outcome) {
	gave := string(before.Status)
	if len(before.Reasons) > 0 {
		gave += ": " + strings.Join(before.Reasons, "; ")
	}
	o.Attempts += before.Attempts
	o.Earlier = append(slices.Clone(before.Earlier), gave)
}

func (o *Outcome) read(res *result.Result) {
	o.RunID, o.Folder, o.ExitCode, o.Messages = res.Run.ID, res.Dir, res.Run.ExitCode, &res.Messages
	for _, f := range res.Faults {
		for name, value := range f.Evidence {
			o.Evidence[name] += value
		}
	}
	switch res.Verdict {
	case result.Pass:
		o.Status = Pass
	case result.Invalid:
		o.Status = Inconclusive
	default:
		o.Status = Fail
	}
	for _, f := range res.Findings {
		if f.Severity == result.Error && f.Code != result.CodeThreshold { // told below, with what was observed
			o.Reasons = append(o.Reasons, f.Message)
		}
		if f.Severity == result.Info && f.Code == result.CodeAuditor {
			o.Notes = append(o.Notes, f.Message)
		}
	}
	for _, t := range res.Thresholds {
		if !t.OK {
			o.Reasons = append(o.Reasons, missed(t))
		}
	}
}

func missed(t result.ThresholdOutcome) string {
	switch {
	case t.Word != "":
		return t.Expression + ": observed " + t.Word
	case t.Observed == nil:
		return t.Expression + ": no samples"
	default:
		return fmt.Sprintf("%s: observed %.4g", t.Expression, *t.Observed)
	}
}

// words say what a drill shows: its marks, then what came of the messages.
func (o *Outcome) words() string {
	var parts []string
	for name, value := range o.Evidence {
		parts = append(parts, fmt.Sprintf("%s %.4g", strings.ReplaceAll(name, "_", " "), value))
	}
	slices.Sort(parts)
	if m := o.Messages; m != nil {
		parts = append(parts, fmt.Sprintf("%d offered, %d applied, %d parked, %d duplicates absorbed, %d lost", m.Offered, m.Applied, m.Parked, m.DuplicateDeliveries, m.Lost))
	}
	return strings.Join(parts, ", ")
}

// Table writes the outcomes for people.
func Table(w io.Writer, all []Outcome) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "drill\toutcome\tseconds\tevidence")
	for i := range all {
		o := &all[i]
		fmt.Fprintf(t, "%s\t%s\t%.1f\t%s\n", o.Name, o.verdict(), o.Seconds, o.words())
		for _, line := range slices.Concat(o.Reasons, o.attempts(), o.Notes) {
			fmt.Fprintf(t, "\t\t\t  %s\n", plain(line))
		}
	}
	return t.Flush()
}

// verdict is the status, with the attempt that gave it unless that was the first.
func (o *Outcome) verdict() string {
	if o.Attempts > 1 {
		return fmt.Sprintf("%s (attempt %d)", o.Status, o.Attempts)
	}
	return string(o.Status)
}

// attempts say what those before the last gave.
func (o *Outcome) attempts() []string {
	all := make([]string, len(o.Earlier))
	for i, gave := range o.Earlier {
		all[i] = fmt.Sprintf("attempt %d %s", i+1, gave)
	}
	return all
}

// commands returns those that follow up a drill.
func (o *Outcome) commands() []string {
	return slices.DeleteFunc([]string{o.Details, o.Reproduce}, func(command string) bool { return command == "" })
}

// plain keeps what a server said on one line, and from drawing on the terminal.
func plain(text string) string { return result.Plain(strings.ReplaceAll(text, "\n", " ")) }

// JSON writes the outcomes for programs.
func JSON(w io.Writer, all []Outcome) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(struct {
		Schema string    `json:"schema"`
		Drills []Outcome `json:"drills"`
	}{"spillway.drills/1", all})
}

// JUnit writes the outcomes as a CI system reads them.
func JUnit(w io.Writer, all []Outcome) error {
	s := result.Suite{Name: "spillway drill"}
	for i := range all {
		o := &all[i]
		c := result.Case{Name: o.Name, Class: "spillway.drill", Seconds: o.Seconds, Output: plain(strings.Join(slices.Concat(o.attempts(), []string{cmp.Or(o.Summary, o.words())}, o.Notes, o.commands()), "; "))}
		why := cmp.Or(plain(strings.Join(o.Reasons, "; ")), string(o.Status))
		switch o.Status {
		case Skipped:
			c.Skipped = &result.Reason{Message: why}
		case Fail, Inconclusive:
			c.Failure = &result.Reason{Message: why}
		}
		s.Cases = append(s.Cases, c)
	}
	return result.WriteJUnit(w, s)
}
