package gatedoc

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/gate"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// GateAnswer returns what is stored of a gate, with its sentences. Unlike the document's headline, the stored one has every
// reason in full. Run directories are made relative to dir, unless it is empty.
func GateAnswer(r *gate.Report, dir string) *gate.Answer {
	a := r.Answer(dir)
	b := &builder{Answer: a, checks: checksOf(a)}

	a.Parts = gate.Parts{Verdict: b.verdict(), Outcome: result.Joined(": ", a.Name, b.outcome()), Stated: []string{}, Notes: []string{}}
	a.Parts.Reasons = slices.DeleteFunc(append(b.allReasons(), b.clauses()...), func(text string) bool { return text == "" })
	a.Headline = a.Parts.Verdict + "  " + strings.Join(append([]string{a.Parts.Outcome}, a.Parts.Reasons...), "; ")
	if certainty := b.certainty(); certainty != "" {
		a.Certainty = "Confidence: " + certainty
	}

	var ofChecks []string
	for _, c := range b.checks {
		switch {
		case c.isStated && c.metric == nil:
			a.Parts.Stated = append(a.Parts.Stated, c.Name)
		case !c.isStated && c.Reason != "":
			ofChecks = append(ofChecks, fmt.Sprintf("%s (%s): %s", c.Name, c.Status, c.Reason))
		}
	}

	a.Parts.Notes = append(a.Parts.Notes, labelledNotes(Gate(a, document.Folder{}).Sections[0])...)
	a.Notes = append(slices.Clone(a.Parts.Notes), ofChecks...)
	return a
}

// Reason says what has decided a gate so far.
func Reason(r *gate.Report) string {
	a := r.Answer("")
	b := &builder{Answer: a, checks: checksOf(a)}
	return strings.Join(b.allReasons(), "; ")
}

func (b *builder) allReasons() []string {
	if b.Status == gate.Pass {
		return []string{b.passReason()}
	}
	return state(b.inRole(gate.RoleObjection))
}

// labelledNotes returns each text and each line to copy of a section's notes, after its label.
func labelledNotes(s *document.Section) (texts []string) {
	for _, block := range s.Blocks {
		note, _ := block.(document.Note)
		for _, text := range slices.Concat(note.Texts, note.Code) {
			if text != "" {
				texts = append(texts, strings.ToLower(note.Label)+": "+text)
			}
		}
	}
	return texts
}
