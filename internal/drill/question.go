package drill

import "slices"

// This file keeps a series of drills from asking the user the same question several times.
//
// A drill compares the service's database writes with those of a reference run. If a table or column differs that the
// profile does not list, spillway cannot tell whether that is a defect: it may be an effect, such as a second payment,
// or mere bookkeeping, such as a log of attempts. So the drill is inconclusive, and its result asks the user to list
// the table or column under service.writes, as an effect or as one to ignore. That is the question, and the edited
// profile is the answer.
//
// The later drills still run, since they may find another defect. Those that find only the same difference cannot pass
// either. They await the answer without repeating the question, and share one row of the report.

// awaitingSummary is the summary of a drill that awaits the answer to an earlier drill's question.
const awaitingSummary = "nothing else was found; the verdict needs the same answer"

// recordQuestion remembers the tables and columns that a drill's final result asks the user about. A caller that acts
// only on failures does not show the question, so no later drill may refer to it.
func (s *Series) recordQuestion(suite *Suite, o *Result, job Job) {
	if o.asksAboutWrites && !suite.SeeksFailures {
		s.askedWrites = append(s.askedWrites, job.Pairing.Unlisted...)
	}
}

// referToQuestion replaces the question in a drill's result by awaitingSummary, if earlier drills have asked all of it.
func (s *Series) referToQuestion(o *Result, job Job) {
	if !o.asksAboutWrites || !s.hasAskedAbout(job.Pairing.Unlisted) {
		return
	}

	o.asksAboutWrites = false
	o.awaitsAnswer = true
	o.Summary = awaitingSummary
	o.Notes = []string{}
	o.Remedies = nil
	o.Diff = nil
}

// hasAskedAbout reports whether writes names any tables or columns, and the user has been asked about each of them.
func (s *Series) hasAskedAbout(writes []string) bool {
	isNew := func(name string) bool { return !slices.Contains(s.askedWrites, name) }
	return len(writes) > 0 && !slices.ContainsFunc(writes, isNew)
}

// joinAwaiting replaces the rows of the drills that await the user's answer by a single row at the end.
func joinAwaiting(rows []Result) []Result {
	var awaiting, others []Result
	for _, o := range rows {
		if o.awaitsAnswer {
			awaiting = append(awaiting, o)
		} else {
			others = append(others, o)
		}
	}

	if len(awaiting) == 0 {
		return rows
	}
	return append(others, joinRows(awaiting, awaitingSummary))
}
