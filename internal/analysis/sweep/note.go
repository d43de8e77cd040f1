package sweep

import "slices"

// Note is a problem in the runs of a cell. Package sweepdoc puts it into words.
type Note struct {
	Code   NoteCode `json:"code"`
	Runs   int      `json:"runs,omitzero"`    // for Skipped
	Detail string   `json:"detail,omitempty"` // what the run says, or for NoSamples the objective
}

// NoteCode is the kind of a Note. The note of a run that did not pass has the run's verdict as its code.
type NoteCode string

// The other kinds.
const (
	NotRepeated   NoteCode = "not_repeated"
	Skipped       NoteCode = "skipped"
	NoSamples     NoteCode = "no_samples"
	EndedEarly    NoteCode = "ended_early"
	Outvoted      NoteCode = "outvoted"
	LossUnknown   NoteCode = "loss_unknown"
	FailedInFinal NoteCode = "failed_in_final"
	OneNoisyRun   NoteCode = "one_noisy_run"
	BrokeAtLimit  NoteCode = "broke_under_overload"
	Unrecorded    NoteCode = "unrecorded" // Detail is the sentence of a release that stored no records
)

// addNote adds a note unless it is a duplicate. Runs of one cell usually fail in the same way.
func (r *Row) addNote(n Note) {
	if !slices.Contains(r.Problems, n) {
		r.Problems = append(r.Problems, n)
	}
}
