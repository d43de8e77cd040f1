package writes

import (
	"maps"
	"slices"
	"time"

	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/rows"
)

// This file decides which messages the service has stored, but not finished. The judges of rows, events, calls and
// mails all read that from the truth.

// JobEndings returns how the service's job leaves a finished row in this run, or nil without such a job. The
// tally may be nil.
func (t *Tally) JobEndings() rows.Endings {
	const clockError = 5 * time.Millisecond  // between PostgreSQL and the proxy
	if t == nil || len(t.UnnamedTypes) > 0 { // later events of an order would look like a job
		return nil
	}
	var stored validate.Stored
	for drillSeq, commits := range t.Named {
		f := validate.Finish{FirstCommit: commits.First.Sub(t.Start), StillOpen: t.LastCommit[drillSeq].Sub(t.Start) - clockError}
		if ack := t.turns[drillSeq].SettledAt; !ack.IsZero() {
			f.AcksSeen = true
			f.Ack = ack.Sub(t.Start)
		}
		stored.Add(f)
	}
	if !stored.HasJob() {
		return nil
	}
	return t.stateWithIgnored().Endings()
}

func (t *Tally) stateWithIgnored() *rows.State {
	return (&rows.Run{Changes: slices.Concat(t.Changes, t.Ignored)}).State()
}

// Unfinished returns the valid messages of a drill whose rows still await a job.
func (t *Tally) Unfinished(endings rows.Endings, isBad func(seq int64) bool) map[int64]bool {
	if len(endings) == 0 {
		return map[int64]bool{}
	}
	unfinished := t.stateWithIgnored().Unfinished(endings)
	maps.DeleteFunc(unfinished, func(seq int64, _ bool) bool { return isBad(seq) })
	return unfinished
}

// markUnfinished marks the messages that a job may yet finish: a row of theirs awaits it, or they lack a table that
// most messages wrote. A job may be slow, or may wait for a lease to expire.
func (j *Judgement) markUnfinished(truth *account.Truth) {
	e := &j.evidence
	j.job = account.Job{Exists: e.HasJob || len(e.JobEndings) > 0, Unfinished: e.Tally.Unfinished(e.JobEndings, e.IsBad), TimeIsUp: e.TimeIsUp}
	if e.HasJob && e.Named != nil && e.Tally != nil { // only a drill can be inconclusive for them
		for p := range e.Named {
			if p.Partial {
				j.job.Unfinished[p.Seq] = true
			}
		}
	}
	truth.Job = j.job
}

// blameUnfinished moves the blame from repeated to missing if all the repeated messages await the job. Package rows
// may take a longer text for a repeated effect, but "pending" instead of "sent" is an effect that is still missing.
func (j *Judgement) blameUnfinished(d *rows.Difference) {
	isFinished := func(seq int64) bool { return !j.job.Unfinished[seq] }
	if d.Column != "" && !d.IsCounter && !slices.ContainsFunc(d.Repeated, isFinished) {
		d.Missing = slices.Concat(d.Missing, d.Repeated)
		d.Repeated = nil
	}
}

// awaitsJob reports whether a difference may vanish once the job has finished.
func (j *Judgement) awaitsJob(d *rows.Difference) bool {
	isFinal := func(seq int64) bool { return !j.job.Awaits(seq) }
	if len(j.job.Unfinished) == 0 || j.job.TimeIsUp || slices.ContainsFunc(d.Missing, isFinal) {
		return false
	}
	return d.HasMissing() && !d.HasRepeats()
}

func gapOfJob(d *rows.Difference) gap {
	return gap{why: describeDifference(d, d.Missing) + result.ButAwaited, fix: result.FixAwaited, hidesEffect: true}
}
