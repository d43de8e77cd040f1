package gate

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
)

// AcceptTrailer is the key of the commit trailer that accepts the slowdown of a change.
const AcceptTrailer = "Spillway-Accept"

// accept turns each slowdown that failed into an accepted one. If there is one, more pairs could not
// change the verdict on any other metric either. The gate may still fail, or be invalid or broken.
func (r *Report) accept(reasons []string) {
	if len(reasons) == 0 {
		return
	}
	for i := range r.Checks {
		if c := &r.Checks[i]; c.Status == Fail && c.isSlowdown() {
			c.Status, r.AcceptedFor = Accepted, reasons
		}
	}
	if len(r.AcceptedFor) == 0 {
		return
	}
	for i := range r.Checks {
		switch c := &r.Checks[i]; {
		case c.Name == checkComparable: // a failure may need fewer runs than a pass
			*c = comparability(r.Comparison)
		case c.Row != nil && c.Status == Undecided:
			c.Status, c.Conclusive = Accepted, true
		case c.Row != nil:
			c.Conclusive = true
		}
	}
	r.Status = worst(r.Checks)
}

// isSlowdown reports whether a check is about speed or cost, rather than about what became of the
// messages.
func (c *Check) isSlowdown() bool {
	if c.Row != nil {
		return true
	}
	t, err := profile.ParseThreshold(c.Name)
	return err == nil && slices.ContainsFunc(speedPrefixes, func(prefix string) bool { return strings.HasPrefix(t.Path, prefix) })
}

// speedPrefixes select the thresholds on speed and cost.
var speedPrefixes = []string{"latency_seconds.", "stages_seconds.", "oldest_age_seconds.", "rates.", "work.", "service.cpu_", "service.memory_"}

// canAccept reports whether the gate failed for slowdowns alone.
func (r *Report) canAccept() bool {
	return r.Status == Fail && !slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Status == Fail && !c.isSlowdown() })
}

// accepted describes the first slowdown that was accepted, and counts the others. They are often its
// effects, such as the rows and blocks of an added query.
func (r *Report) accepted() string {
	all := slices.DeleteFunc(slices.Clone(r.Checks), func(c Check) bool { return c.Status != Accepted })
	first := all[max(0, slices.IndexFunc(all, func(c Check) bool { return c.Significant }))].text()
	if len(all) == 1 {
		return first
	}
	return fmt.Sprintf("%s (and %d more)", first, len(all)-1)
}

// HowToAccept returns "" unless a trailer would make the gate pass.
func (r *Report) HowToAccept() string {
	if r.Base == "" || !r.canAccept() {
		return ""
	}
	return `if the slowdown is intended, end a commit message with "` + AcceptTrailer + `: REASON"`
}

// changeNotes returns the notes about the revisions that were compared.
func (r *Report) changeNotes() (out []string) {
	for _, note := range []struct{ label, text string }{
		{"accepted", format.Clauses(r.AcceptedFor...)}, {"to accept", r.HowToAccept()}, {"base", format.Clauses(r.Base)},
	} {
		if note.text != "" {
			out = append(out, note.label+": "+note.text)
		}
	}
	return out
}
