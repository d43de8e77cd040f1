package drill

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"spillway/internal/result"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/trial"
	"spillway/internal/validate/writes"
)

func TestRunSuite_afterTooManyRows(t *testing.T) {
	t.Parallel()
	const listed = "service.writes={effects: [lines]}"
	withSteady := []string{trial.SteadyLoad, "duplicate-delivery", trial.Reordering}
	for name, row := range map[string]struct {
		writes        string
		names         []string
		seeksFailures bool
		notRun        string // the reason of duplicate-delivery; "" if it runs
		remedies      int
	}{
		"listed effects":    {writes: listed, names: withSteady, notRun: "not run: steady load changed too many rows"},
		"no verdict of it":  {writes: listed, names: withSteady[1:], notRun: "the largest table is lines", remedies: 1},
		"no listed effects": {writes: "service.writes={ignore: [log]}", names: withSteady},
		"a gate":            {writes: listed, names: withSteady, seeksFailures: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			suite := newSuite(t, row.writes, "service.done.versions=v")
			suite.SeeksFailures = row.seeksFailures
			m := &machine{end: func(job Job, _ bool) Result {
				if job.Name == trial.SteadyLoad {
					job.Pairing.Record(&writes.Tally{Rules: &rows.Rules{}, Overflow: true, Largest: "lines"})
				}
				return Result{Status: Pass}
			}}
			results := m.drill(t.Context(), t, 1, suite, row.names...)
			o := results[len(results)-2]
			if slices.Contains(m.runs, o.Name) != (row.notRun == "") || !slices.Contains(m.runs, trial.Reordering) {
				t.Errorf("%s: ran %q", name, m.runs)
			}
			if !strings.Contains(o.Line(), row.notRun) || len(o.Remedies) != row.remedies {
				t.Errorf("%s: %s says %q, with the remedies %q", name, o.Name, o.Line(), o.Remedies)
			}
			if code := ExitCode(results); (code == result.ExitInvalid) != (row.notRun != "") {
				t.Errorf("%s: exit code %d", name, code)
			}
		})
	}
}

func TestApply_namesEachDoubtThatHasAFix(t *testing.T) {
	t.Parallel()
	unseen := result.Finding{Code: result.CodeEffectNotCompared, What: "cache is unlogged", Fix: "log it"}
	differs := result.Finding{Code: result.CodeWritesDiffer, What: "audit differs", Fix: "list it", OrFix: "ignore it"}
	j := Judgement{Judgement: trial.Judgement{Status: Inconclusive, Summary: unseen.Headline(), Failures: []result.Finding{unseen, differs}, SummaryIsFirstFailure: true}}
	var o Result
	j.Apply(&o)
	if !slices.Equal(o.Notes, []string{differs.What}) || len(o.Remedies) != 3 {
		t.Errorf("notes %q, remedies %q", o.Notes, o.Remedies)
	}
}
