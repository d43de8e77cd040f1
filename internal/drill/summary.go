package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// Report is the result of a service's suite.
type Report struct {
	Name   string // name of the profile
	Drills []Result
	Page   string // path of the HTML page; "" if there is none
}

// Headline counts the drills by their status, and names what those that passed could not check. If the series stopped
// early, it starts with the reason, and counts only the drills that ran.
func (r *Report) Headline() string {
	reason := r.StopReason()
	counted := r.Drills
	if reason != "" {
		counted = slices.DeleteFunc(slices.Clone(r.Drills), func(o Result) bool { return o.Attempts == 0 })
		hasRunOthers := slices.ContainsFunc(counted, func(o Result) bool { return o.Name != trial.SteadyLoad })
		if !hasRunOthers && reason != interrupted {
			return reason
		}
	}
	return result.Joined("; ", reason, countsText(counted, len(r.Drills))) + r.raceClause() + result.NotChecked(Unchecked(r.Drills).Unchecked())
}

// countsText counts drills by their status, as in "1 of 9 drills failed, 8 passed".
func countsText(drills []Result, total int) string {
	counts := map[Status]int64{}
	for i := range drills {
		counts[drills[i].Status]++
	}
	ofTotal := " of " + result.Plural(total, "drill")
	var parts []string
	for _, row := range []struct {
		status Status
		word   string
	}{{Fail, "failed"}, {Inconclusive, "inconclusive"}, {Pass, "passed"}, {Skipped, "skipped"}} {
		if n := counts[row.status]; n > 0 {
			parts = append(parts, result.CountText(n)+ofTotal+" "+row.word)
			ofTotal = ""
		}
	}
	return strings.Join(parts, ", ")
}

// Unchecked returns the checks that passed drills could not make, each name once. The evidence of the check
// other-paths differs from fault to fault, so it is joined over all drills.
func Unchecked(drills []Result) (all result.Checks) {
	for i := range drills {
		for _, c := range drills[i].Checks.With(result.CheckUnknown) {
			switch first := slices.IndexFunc(all, func(other result.Check) bool { return other.Name == c.Name }); {
			case drills[i].Status != Pass:
			case first < 0:
				all = append(all, c)
			case c.Name == result.CheckOtherPaths:
				all[first].Evidence += "; " + c.Evidence
			}
		}
	}
	return all
}

// Covered names the tables whose writes the passed drills have compared, and the other effects that they
// have counted. It returns "" without such tables.
func (r *Report) Covered() string {
	var tables, counted []string
	for i := range r.Drills {
		if r.Drills[i].Status == Pass {
			tables = append(tables, r.Drills[i].Tables...)
		}
		if r.Drills[i].Status == Pass && len(r.Drills[i].counted) > len(counted) {
			counted = r.Drills[i].counted
		}
	}
	if len(tables) == 0 {
		return ""
	}
	slices.Sort(tables)
	names := strings.Join(slices.Compact(tables), ", ")
	writes := "the writes to " + names
	if e := r.comparisonLimits(); e != nil {
		writes = "the final rows of " + names
		if e.TimeToleranceSeconds > 0 {
			writes += fmt.Sprintf(" (times within %.0f s)", e.TimeToleranceSeconds)
		}
	}
	if counted == nil {
		return writes + "; effects outside PostgreSQL are not seen"
	}
	return writes + ", and " + strings.Join(counted, " and ") + "; other effects are not seen"
}

// Omitted names what the passed drills have left out when they compared rows, or returns "".
func (r *Report) Omitted() string {
	e := r.comparisonLimits()
	if e == nil {
		return ""
	}
	var parts []string
	varying := slices.DeleteFunc(slices.Clone(e.Omitted), func(name string) bool { return name == result.OmittedLateEvents })
	if len(varying) > 0 {
		parts = append(parts, "not compared, since it differs in every run: "+strings.Join(varying, ", "))
	}
	if len(varying) < len(e.Omitted) {
		parts = append(parts, "late events were skipped, as service.late_events allows")
	}
	return strings.Join(parts, "; ")
}

// comparisonLimits returns all that the passed drills omitted when they compared rows, and their largest tolerance for
// times. It returns nil if no passed drill has such limits.
func (r *Report) comparisonLimits() (all *result.EqualRows) {
	for i := range r.Drills {
		if e := r.Drills[i].Equal; e != nil && r.Drills[i].Status == Pass {
			all = cmp.Or(all, &result.EqualRows{})
			all.Omitted = slices.Compact(slices.Sorted(slices.Values(slices.Concat(all.Omitted, e.Omitted))))
			all.TimeToleranceSeconds = max(all.TimeToleranceSeconds, e.TimeToleranceSeconds)
		}
	}
	return all
}

// Remedies returns the distinct remedies of all drills.
func (r *Report) Remedies() (all []string) {
	for i := range r.Drills {
		for _, remedy := range r.Drills[i].Remedies {
			if !slices.Contains(all, remedy) {
				all = append(all, remedy)
			}
		}
	}
	return all
}

// Warnings returns the first warning of each code.
func (r *Report) Warnings() (messages []string) {
	var codes []string
	for i := range r.Drills {
		for _, f := range r.Drills[i].Warnings {
			if !slices.Contains(codes, f.Code) {
				codes = append(codes, f.Code)
				messages = append(messages, f.Message()+" ("+r.Drills[i].Title+")")
			}
		}
	}
	return messages
}

// Line returns what the drill showed, or why it did not pass.
func (o *Result) Line() string { return cmp.Or(o.Summary, strings.Join(o.Reasons, "; ")) }

// SplitNotes separates the lines of a quoted log, which are indented and need lines of their own, from the other notes.
// It drops the note that announces them.
func (o *Result) SplitNotes() (notes, log []string) {
	const indent = "  "
	for i, note := range o.Notes {
		announcesLog := i+1 < len(o.Notes) && strings.HasPrefix(o.Notes[i+1], indent) && strings.HasSuffix(note, ":")
		if line, isQuoted := strings.CutPrefix(note, indent); isQuoted {
			log = append(log, line)
		} else if !announcesLog {
			notes = append(notes, note)
		}
	}
	return notes, log
}

// FurtherDefects returns the problems that Line leaves out, and for which Remedies has a fix.
func (o *Result) FurtherDefects() (lines []string) {
	for i, p := range o.Problems {
		if i > 0 && p.Fix != "" && slices.Contains(o.Remedies, p.Fix) {
			lines = append(lines, result.Joined(": ", p.What, p.Why))
		}
	}
	return lines
}
