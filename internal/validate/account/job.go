package account

import "slices"

// Job is what a run knows of the work that a service stores, and finishes later.
type Job struct {
	Exists     bool
	Unfinished map[int64]bool // the messages whose rows still await it
	TimeIsUp   bool           // a drain.timeout that the user set has passed
}

// Awaits reports whether a message may yet get the effects that it lacks.
func (j *Job) Awaits(seq int64) bool { return j.Unfinished[seq] && !j.TimeIsUp }

// IsOverdue reports whether a message is unfinished after all the time that the user allows.
func (j *Job) IsOverdue(seq int64) bool { return j.Unfinished[seq] && j.TimeIsUp }

// FixOverdue is the fix for stored work that was not finished in time.
const FixOverdue = "the stored work outlasted drain.timeout: make the job take up every row that it has not finished, as when a lease expires"

// FixFor returns the fix for messages that lack an effect. It never advises a job to a service that has one.
func (j *Job) FixFor(seqs []int64, withoutJob string) string {
	switch {
	case slices.ContainsFunc(seqs, j.IsOverdue):
		return FixOverdue
	case j.Exists:
		return "store the work in the transaction of its message, and mark it as done only with its effect, or after it"
	default:
		return withoutJob
	}
}
