package drill

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"spillway/internal/input/textfile"
	"spillway/internal/result"
)

// Command is the value of the key "command" in a saved Answer.
const Command = "drill"

// answerSchema is the schema of a saved Answer. The output of the function JSON has the same
// schema, with a subset of the keys.
const answerSchema = "spillway.drills/1"

// Answer is what one drill command has found. Its JSON has all that a report needs, except for the rows
// in Result.Diff.
type Answer struct {
	Report
	BuiltIn    bool           // the drills are those of the built-in workers
	Incomplete string         // why some drills may have no result; "" if all have one
	Coverage   *CoverageTable // nil unless the drills are random
}

// BuiltInAnswer returns the answer of built-in drills. The jobs without a result were not reached.
func BuiltInAnswer(results []Result, jobs []Job) *Answer {
	a := &Answer{Report: Report{Name: "built-in workers", Drills: results}, BuiltIn: true}
	var missing []string
	for _, job := range jobs {
		if !slices.ContainsFunc(results, func(o Result) bool { return o.Name == job.Name }) {
			missing = append(missing, job.Name)
		}
	}
	if len(missing) > 0 {
		a.Incomplete = "the command ended before it ran " + strings.Join(missing, ", ")
	}
	return a
}

// Verdict is that of the report, but an incomplete answer never passes.
func (a *Answer) Verdict() result.Verdict {
	if verdict := a.Report.Verdict(); verdict != result.Pass || a.Incomplete == "" {
		return verdict
	}
	return "" // see result.Verdict.Word
}

// savedAnswer is the JSON of an Answer.
type savedAnswer struct {
	Schema     string                  `json:"schema"`
	Command    string                  `json:"command"`
	Name       string                  `json:"name"`
	BuiltIn    bool                    `json:"built_in"`
	Incomplete string                  `json:"incomplete,omitempty"`
	Drills     []Result                `json:"drills"`
	Context    map[string]savedContext `json:"context"` // by the name of the drill
	Coverage   *CoverageTable          `json:"coverage,omitempty"`
}

// savedContext has the fields of a Result that its own JSON omits.
type savedContext struct {
	StartedAt    time.Time        `json:"started_at,omitzero"`
	Problems     []result.Problem `json:"problems,omitempty"`
	Diagnoses    int              `json:"diagnoses"`
	NotMeasured  []string         `json:"not_measured,omitempty"`
	Counted      []string         `json:"counted,omitempty"`
	StopReason   string           `json:"stop_reason,omitempty"`
	QuotesSteady bool             `json:"quotes_steady,omitempty"`
	AwaitsAnswer bool             `json:"awaits_answer"`
}

// MarshalJSON writes the form that ReadAnswer reads.
func (a *Answer) MarshalJSON() ([]byte, error) {
	saved := savedAnswer{answerSchema, Command, a.Name, a.BuiltIn, a.Incomplete, a.Drills, map[string]savedContext{}, a.Coverage}
	for i := range a.Drills {
		o := &a.Drills[i]
		c := savedContext{StartedAt: o.StartedAt, NotMeasured: o.NotMeasured, Counted: o.Counted, StopReason: cmp.Or(o.messageProblem, o.stopReason)}
		c.Diagnoses = o.Diagnoses
		c.QuotesSteady = o.quotesSteady
		c.AwaitsAnswer = o.awaitsAnswer
		c.Problems = o.Problems
		saved.Context[o.Name] = c
	}
	return json.Marshal(saved)
}

// ReadAnswer decodes and checks a saved Answer.
func ReadAnswer(data []byte) (*Answer, error) {
	var saved savedAnswer
	if err := textfile.JSON(data, &saved); err != nil {
		return nil, err
	}
	switch {
	case saved.Schema != answerSchema:
		return nil, fmt.Errorf("its schema is %q, want %q", saved.Schema, answerSchema)
	case len(saved.Drills) == 0:
		return nil, errors.New("it lists no drill")
	}
	for i := range saved.Drills {
		o := &saved.Drills[i]
		if err := o.checkSaved(); err != nil {
			return nil, err
		}
		c, found := saved.Context[o.Name]
		if !found { // counts that were not measured would read as 0
			return nil, fmt.Errorf(`drill %q is missing in "context"`, o.Name)
		}
		o.StartedAt = c.StartedAt
		o.NotMeasured = c.NotMeasured
		o.Counted = c.Counted
		o.stopReason = c.StopReason
		o.Diagnoses = c.Diagnoses
		o.quotesSteady = c.QuotesSteady
		o.awaitsAnswer = c.AwaitsAnswer
		o.Problems = c.Problems
	}
	return &Answer{Report: Report{Name: saved.Name, Drills: saved.Drills}, BuiltIn: saved.BuiltIn, Incomplete: saved.Incomplete, Coverage: saved.Coverage}, nil
}

// checkSaved validates a result that was read from a file. Its status must be known, and its name
// must be usable as a directory next to that file.
func (o *Result) checkSaved() error {
	switch {
	case !filepath.IsLocal(o.Name) || o.Name != filepath.Base(o.Name):
		return fmt.Errorf("%q is not the name of a drill", o.Name)
	case !slices.Contains([]Status{Pass, Fail, Inconclusive, Skipped}, o.Status):
		return fmt.Errorf("drill %q has the unknown status %q", o.Name, o.Status)
	default:
		return nil
	}
}
