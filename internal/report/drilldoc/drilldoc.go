// Package drilldoc builds the document of a drill command: of a user's service, of the built-in workers, or of random drills.
package drilldoc

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/series"
	"spillway/internal/drill"
	"spillway/internal/report/document"
	"spillway/internal/report/web"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// Build returns the document of an answer. It shows the rows in drill.Result.Diff, whose values must stay out of files, so
// build a file from the stored answer, which lacks them.
func Build(a *drill.Answer, folder document.Folder) *document.Document {
	verdict := a.Verdict()
	d := &document.Document{Command: drill.Command, Verdict: verdict.Word(), Headline: a.Name + ": " + headline(&a.Report)}
	d.Tone = cmp.Or(map[result.Verdict]document.Tone{result.Pass: document.Good, result.Fail: document.Bad}[verdict], document.Warn)
	if i := slices.IndexFunc(a.Drills, func(o drill.Result) bool { return !o.StartedAt.IsZero() }); i >= 0 {
		d.Subject = web.Date(a.Drills[i].StartedAt)
	}

	rows := a.Rows()
	opening := d.Section("")
	opening.Add(document.Note{Importance: document.Essential, Label: "Incomplete", Texts: []string{a.Incomplete}, Tone: document.Warn})
	opening.Add(outcomeTables(rows, a.BuiltIn, folder)...)
	addFixes(opening, rows)
	addScope(opening, a.Drills)
	opening.Note(document.Essential, "Reused", reused(a.Drills).Text())

	addFailures(d, rows)
	if a.Coverage != nil {
		addCoverage(d.Section("Faults and settings"), a.Coverage)
	}
	d.Section("The drills").Add(runsTable(a.Drills))
	return d
}

// headline counts the drills by their status, and names what those that passed could not check. If the series stopped
// early, it starts with the reason, and counts only the drills that ran.
func headline(r *drill.Report) string {
	reason := r.StopReason()
	counted := r.Drills
	if reason != "" {
		counted = slices.DeleteFunc(slices.Clone(r.Drills), func(o drill.Result) bool { return o.Attempts == 0 })
		hasRunOthers := slices.ContainsFunc(counted, func(o drill.Result) bool { return o.Name != trial.SteadyLoad })
		wasInterrupted := slices.ContainsFunc(r.Drills, func(o drill.Result) bool { return o.ExitCode == result.ExitInterrupted })
		if !hasRunOthers && !wasInterrupted {
			return reason
		}
	}
	return result.Joined("; ", reason, countsText(counted, len(r.Drills)), raceWarning(r.Drills)) + result.NotChecked(drill.Unchecked(r.Drills).Unchecked())
}

// countsText counts drills by their status, as in "1 of 9 drills failed, 8 passed".
func countsText(drills []drill.Result, total int) string {
	counts := map[drill.Status]int64{}
	for i := range drills {
		counts[drills[i].Status]++
	}

	ofTotal := " of " + result.Plural(total, "drill")
	var parts []string
	for _, status := range []drill.Status{drill.Fail, drill.Inconclusive, drill.Pass, drill.Skipped} {
		if n := counts[status]; n > 0 {
			parts = append(parts, result.CountText(n)+ofTotal+" "+statuses[status].counted)
			ofTotal = ""
		}
	}
	return strings.Join(parts, ", ")
}

// raceWarning names the drill in which only two instances have shown a defect, or returns "".
func raceWarning(drills []drill.Result) string {
	for i := range drills {
		if slices.ContainsFunc(drills[i].Warnings, func(f result.Finding) bool { return f.Code == result.CodeInstancesRace }) {
			return "warning: " + drills[i].Title + " fails with service.count: 2"
		}
	}
	return ""
}

// addFixes states each remedy once. If only some of the drills with a remedy need it, it names those.
func addFixes(s *document.Section, rows []drill.Result) {
	var remedies []string
	titles := map[string][]string{} // by remedy
	advised := 0
	for i := range rows {
		advised += min(1, len(rows[i].Remedies))
		for _, remedy := range rows[i].Remedies {
			if titles[remedy] == nil && remedy != "" {
				remedies = append(remedies, remedy)
			}
			titles[remedy] = slices.Compact(append(titles[remedy], titleOf(&rows[i])))
		}
	}

	for _, remedy := range remedies {
		if len(titles[remedy]) < advised {
			remedy = "for " + strings.Join(titles[remedy], ", ") + ": " + remedy
		}
		s.Add(document.Note{Importance: document.Essential, Label: "Fix", Texts: []string{remedy}, Tone: document.Warn, IsUnwrapped: true})
	}
}

// addFailures gives each failed drill a section, and then each inconclusive one. The screen has the commands of the first.
func addFailures(d *document.Document, rows []drill.Result) {
	commands := document.Essential
	for _, status := range []drill.Status{drill.Fail, drill.Inconclusive} {
		for i := range rows {
			o := &rows[i]
			if o.Status != status {
				continue
			}

			s := d.Section(result.Capitalised(titleOf(o)))
			addOtherProblems(s, o)
			s.Add(document.Note{Importance: commands, Label: "Explain", Code: []string{o.Details}})
			s.Add(document.Note{Importance: commands, Label: "Reproduce", Code: []string{o.Reproduce}})
			commands = document.Detail
		}
	}
}

// addOtherProblems adds the parts of a drill's problems that the opening has not stated.
func addOtherProblems(s *document.Section, o *drill.Result) {
	for i, p := range o.Problems {
		if i < o.Diagnoses {
			continue
		}

		isSummary := i == 0
		if !isSummary {
			s.Note(document.Detail, "Problem", p.What)
		}
		s.Note(document.Detail, "Why", p.Why)
		if !isSummary || len(o.Remedies) == 0 {
			s.Note(document.Detail, "Fix", p.Fix)
		}
	}
}

func reused(drills []drill.Result) (r series.Reused) {
	for i := range drills {
		if drills[i].Reused {
			r.Runs++
		}
	}
	return r
}
