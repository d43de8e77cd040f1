package drill

import "slices"

// If a write differs from the reference run, only the user knows whether it is an effect, so the drill asks for
// service.writes. This file asks that only once. The later drills still run, since they may find a defect. One in
// which only that write differs cannot pass, since it may be an effect, so such drills share a row.

// awaitingSummary is the summary of such a drill.
const awaitingSummary = "nothing else was found; the verdict needs the same answer"

// recordQuestion notes the writes that a drill's final result asks about. A caller that acts only on failures shows no
// question that a later drill could refer to.
func (s *Series) recordQuestion(suite *Suite, o *Result, job Job) {
	if o.asksAboutWrites && !suite.SeeksFailures {
		s.asked = append(s.asked, job.Pairing.Unlisted...)
	}
}

// referToQuestion shortens the result of a drill that has nothing to ask but what an earlier one has asked.
func (s *Series) referToQuestion(o *Result, job Job) {
	isNew := func(name string) bool { return !slices.Contains(s.asked, name) }
	if !o.asksAboutWrites || len(job.Pairing.Unlisted) == 0 || slices.ContainsFunc(job.Pairing.Unlisted, isNew) {
		return
	}
	o.asksAboutWrites = false
	o.awaitsAnswer = true
	o.Summary = awaitingSummary
	o.Notes = []string{}
	o.Remedies = nil
	o.Diff = nil
}

// joinAwaiting replaces the rows of the drills that await an answer by a last one.
func joinAwaiting(rows []Result) []Result {
	isAwaiting := func(o Result) bool { return o.awaitsAnswer }
	awaiting := slices.DeleteFunc(slices.Clone(rows), func(o Result) bool { return !isAwaiting(o) })
	if len(awaiting) == 0 {
		return rows
	}
	return append(slices.DeleteFunc(slices.Clone(rows), isAwaiting), joinRows(awaiting, awaitingSummary))
}
