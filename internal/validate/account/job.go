package account

import "slices"

// Job describes the background job of a service that stores messages in its database, and finishes them later.
type Job struct {
	Exists     bool           // the service has such a job
	Unfinished map[int64]bool // the messages that are stored, and that the job has not finished
	TimeIsUp   bool           // a drain.timeout that the user set has passed
}

// Awaits reports whether a message may yet get the effects that it lacks.
func (j *Job) Awaits(seq int64) bool { return j.Unfinished[seq] && !j.TimeIsUp }

// IsOverdue reports whether a message is unfinished after all the time that the user allows.
func (j *Job) IsOverdue(seq int64) bool { return j.Unfinished[seq] && j.TimeIsUp }

// FixOverdue is the fix for stored work that was not finished in time.
const FixOverdue = "the stored work outlasted drain.timeout: make the job take up every row that it has not finished, as when a lease expires"

// FixFor returns the fix for messages that lack an effect. withoutJob is the fix for a service that has no job.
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
