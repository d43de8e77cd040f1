package drill

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"spillway/internal/result"
)

// Report is the outcome of a service's suite.
type Report struct {
	Name   string // name of the profile
	Drills []Outcome
	Page   string // path of the HTML page; "" if there is none
}

func (r *Report) count(status Status) (n int64) {
	for i := range r.Drills {
		if r.Drills[i].Status == status {
			n++
		}
	}
	return n
}

// Verdict is Pass only if a drill passed, and none failed or was inconclusive.
func (r *Report) Verdict() result.Verdict {
	switch {
	case r.count(Fail) > 0:
		return result.Fail
	case r.count(Inconclusive) > 0 || r.count(Pass) == 0:
		return result.Invalid
	default:
		return result.Pass
	}
}

// Headline counts the drills by their status, and names what those that passed could not check.
func (r *Report) Headline() string {
	ofTotal := " of " + count(int64(len(r.Drills)), "drill")
	var parts []string
	for _, row := range []struct {
		status Status
		word   string
	}{{Fail, "failed"}, {Inconclusive, "inconclusive"}, {Pass, "passed"}, {Skipped, "skipped"}} {
		if n := r.count(row.status); n > 0 {
			parts, ofTotal = append(parts, number(n)+ofTotal+" "+row.word), ""
		}
	}
	return strings.Join(parts, ", ") + result.NotChecked(Unchecked(r.Drills).Unchecked())
}

// Unchecked returns the checks that passed drills could not make, the first of each name.
func Unchecked(drills []Outcome) (all result.Checks) {
	for i := range drills {
		for _, c := range drills[i].Checks.With(result.CheckUnknown) {
			if drills[i].Status == Pass && all.Named(c.Name).Name == "" {
				all = append(all, c)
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
		if r.Drills[i].Status == Pass && counted == nil {
			counted = r.Drills[i].counted
		}
	}
	if len(tables) == 0 {
		return ""
	}
	slices.Sort(tables)
	writes := "the writes to " + strings.Join(slices.Compact(tables), ", ")
	if counted == nil {
		return writes + "; effects outside PostgreSQL are not seen"
	}
	return writes + ", and " + strings.Join(counted, " and ") + "; other effects are not seen"
}

// Warnings returns the first warning of each code.
func (r *Report) Warnings() (messages []string) {
	var codes []string
	for i := range r.Drills {
		for _, f := range r.Drills[i].Warnings {
			if !slices.Contains(codes, f.Code) {
				codes, messages = append(codes, f.Code), append(messages, f.Message()+" ("+r.Drills[i].Title+")")
			}
		}
	}
	return messages
}

// Word returns the status as it is displayed.
func (s Status) Word() string {
	return map[Status]string{Pass: "pass", Fail: "FAIL", Inconclusive: "????", Skipped: "skip"}[s]
}

// Line returns what the drill showed, or why it did not pass.
func (o *Outcome) Line() string { return cmp.Or(o.Summary, strings.Join(o.Reasons, "; ")) }

// Text writes the report for a terminal.
func (r *Report) Text(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s  %s: %s\n\n", r.Verdict().Word(), plain(r.Name), r.Headline())
	width := 0
	for i := range r.Drills {
		width = max(width, len(r.Drills[i].Title))
	}
	for i := range r.Drills {
		o := &r.Drills[i]
		fmt.Fprintf(&b, "  %s  %-*s  %s\n", o.Status.Word(), width, o.Title, plain(o.Line()))
		for _, note := range slices.Concat(o.earlierAttemptLines(), o.Notes) {
			fmt.Fprintf(&b, "        %-*s  %s\n", width, "", plain(note))
		}
	}
	if footer := r.footer(); len(footer) > 0 {
		fmt.Fprintf(&b, "\n  %s\n", strings.Join(footer, "\n  "))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// footer returns each distinct remedy and warning, and the commands for the first failed drill, or
// else for the first inconclusive one.
func (r *Report) footer() (lines []string) {
	add := func(label string, texts ...string) {
		for _, text := range texts {
			if line := fmt.Sprintf("%-11s %s", label+":", plain(text)); text != "" && !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
	}
	for i := range r.Drills {
		add("Fix", r.Drills[i].Remedies...)
	}
	add("Covered", r.Covered())
	for _, c := range Unchecked(r.Drills) {
		add("Unchecked", c.Name+": "+c.Evidence)
	}
	add("Warning", r.Warnings()...)
	for _, status := range []Status{Fail, Inconclusive} {
		if i := slices.IndexFunc(r.Drills, func(o Outcome) bool { return o.Status == status }); i >= 0 {
			add("Details", r.Drills[i].Details)
			add("Reproduce", r.Drills[i].Reproduce)
			break
		}
	}
	add("Report", r.Page)
	return lines
}
