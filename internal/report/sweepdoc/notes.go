package sweepdoc

import (
	"cmp"
	"fmt"

	"spillway/internal/analysis/sweep"
	"spillway/internal/result"
)

// WriteNotes sets the sentences of each cell's problems, for an answer that is about to be stored.
func WriteNotes(r *sweep.Report) {
	for cell := range r.Rows {
		r.Rows[cell].Notes = notesOf(r, cell)
	}
}

// notesOf never returns nil.
func notesOf(r *sweep.Report, cell int) []string {
	texts := []string{}
	for _, n := range r.Rows[cell].Problems {
		texts = append(texts, noteText(n, r.Repeat))
	}
	return texts
}

func noteText(n sweep.Note, repeat int) string {
	switch n.Code {
	case sweep.Unrecorded:
		return n.Detail
	case sweep.Skipped:
		return fmt.Sprintf("%d of %d runs were skipped", n.Runs, repeat)
	case sweep.NoSamples:
		return "no samples of " + n.Detail
	default:
		return result.Joined(": ", cmp.Or(noteTexts[n.Code], string(n.Code)), n.Detail)
	}
}

var noteTexts = map[sweep.NoteCode]string{
	sweep.NotRepeated:   "not repeated: under some condition, its setting failed or was far behind the best",
	sweep.EndedEarly:    "ended early, since another setting kept up",
	sweep.Outvoted:      "one noisy run does not rule it out, since its other runs passed",
	sweep.LossUnknown:   "it may have lost messages, whereas another setting is known to lose none",
	sweep.FailedInFinal: "failed the profile's checks in the final",
	sweep.OneNoisyRun:   "its place rests on one noisy run, which the budget left no time to repeat",
	sweep.BrokeAtLimit:  "broke a guarantee in the run that measured its capacity",
}
