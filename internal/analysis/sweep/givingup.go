package sweep

import (
	"slices"

	"spillway/internal/analysis/acted"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Giving up on a message improves every objective: it has no latency, and costs nothing more. This
// file therefore decides which cells may compete, before any objective counts.

// messagesGivenUp returns how many valid messages a run lost or parked, even if its profile allows
// that. known is false if it found none, but could not check for loss.
func messagesGivenUp(r *result.Result) (n int64, known bool) {
	m := &r.Messages
	// Two counts leave out the messages that nobody could handle: one by the reason for parking, and the run's own by
	// what its profile made invalid on purpose. Each may miss some of them, so the lower one is used.
	parked := max(0, m.Parked+m.Expired-acted.PoisonMessages(r))
	if m.ParkedValid != nil && m.ExpiredValid != nil {
		parked = min(parked, *m.ParkedValid+*m.ExpiredValid)
	}
	n = m.Lost + m.MissingEffects + parked
	return n, n > 0 || r.Known("messages.lost")
}

// recordGivenUp adds a run to GivenUp, which is the count of the cell's worst run, not a sum. It skips an invalid run,
// unless only a busy machine invalidated it, which leaves its counts valid.
func (r *Row) recordGivenUp(run *result.Result) {
	if !run.Measured() && !run.InvalidOnlyByHost() {
		return
	}
	n, known := messagesGivenUp(run)
	r.lossUnknown = r.lossUnknown || !known
	if n != 0 {
		r.Outvoted = false // an earlier run may have been put down to noise, but a second one cannot
	}
	most := result.OrZero(r.GivenUp)
	if n > most {
		most = n
		r.WhyParked = describe.ParkedProblem(run).Text()
	}
	r.GivenUp = &most
	if most == 0 && r.lossUnknown {
		r.GivenUp = nil // a 0 would claim that nothing was lost
	}
}

// GaveUp reports whether a run of the cell lost or parked a valid message, and was not outvoted.
func (r *Row) GaveUp() bool { return result.OrZero(r.GivenUp) > 0 && !r.Outvoted }

// keptAll reports whether the runs that count for the cell are known to have given up on no message.
func (r *Row) keptAll() bool {
	isCountComplete := r.GivenUp != nil && !r.lossUnknown
	return isCountComplete && !r.GaveUp()
}

// excludeGivingUp takes the row indices of one condition, and makes the cells that gave up
// ineligible. If some cell is known to have kept every message, it also excludes the cells whose
// losses are unknown.
func (g grid) excludeGivingUp(group []int) {
	anySafe := slices.ContainsFunc(group, func(i int) bool { return g.rows[i].Eligible && g.rows[i].keptAll() })
	for _, i := range group {
		switch row := &g.rows[i]; {
		case row.GaveUp():
			row.Eligible = false
		case row.Eligible && !row.keptAll() && anySafe:
			row.Eligible = false
			row.addNote(Note{Code: LossUnknown})
		}
	}
}

// withdrawIneligibleFinalists counts the messages that the two runs of a final's pair gave up on.
// If that makes a finalist ineligible, it ranks the cells again and returns true.
func (r *Report) withdrawIneligibleFinalists(best, runnerUp *result.Result) bool {
	choice := r.Choice
	before := r.Ineligible()
	r.Rows[choice.Best].recordGivenUp(best)
	r.Rows[*choice.RunnerUp].recordGivenUp(runnerUp)
	r.grid().excludeGivingUp(choice.Finalists())
	if r.Ineligible() == before {
		return false
	}
	for _, cell := range choice.Final.Missed { // rankCells replaces the choice, so the rows must keep these failures
		row := &r.Rows[cell]
		row.Eligible = false
		row.Failed = true
		row.addNote(Note{Code: FailedInFinal})
	}
	r.rankCells()
	return true
}

// mostGivenUp returns, for each cell, the highest GivenUp of its setting under any condition.
func (g grid) mostGivenUp() []int64 {
	most := make([]int64, len(g.rows))
	for _, setting := range g.groupRows(isSetting) {
		var n int64
		for _, i := range setting {
			if g.rows[i].GaveUp() {
				n = max(n, *g.rows[i].GivenUp)
			}
		}
		for _, i := range setting {
			most[i] = n
		}
	}
	return most
}
