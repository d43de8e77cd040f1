package sweep

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

// Giving up on a message improves every objective: it has no latency, and costs nothing more. This
// file therefore decides which cells may compete, before any objective counts.

// messagesGivenUp returns how many valid messages a run lost or parked, even if its profile allows
// that. known is false if it found none, but could not check for loss.
func messagesGivenUp(r *result.Result) (n int64, known bool) {
	m := &r.Messages
	parked := max(0, m.Parked+m.Expired-countPoisonMessages(r))
	if m.ParkedValid != nil && m.ExpiredValid != nil { // older results have only the reasons
		parked = min(parked, *m.ParkedValid+*m.ExpiredValid)
	}
	n = m.Lost + m.MissingEffects + parked
	return n, n > 0 || r.Known("messages.lost")
}

// countPoisonMessages counts the messages that were parked for a reason that no setting can change.
func countPoisonMessages(r *result.Result) (n int64) {
	for _, reason := range retry.PermanentReasons() {
		n += r.Messages.ParkedByReason[string(reason)]
	}
	if atLimit := r.Messages.ParkedByReason[string(retry.DeliveryLimit)]; atLimit > 0 && crashesHandlers(profile.Recorded(r.Profile)) {
		n += atLimit
	}
	return n
}

func crashesHandlers(p *profile.Profile) bool {
	return p.Workers.Fail.Dies > 0 || slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return f.Fail.Dies > 0 })
}

// countGivenUp updates GivenUp with a run. It skips an invalid run, unless only a busy machine
// invalidated it, which leaves its counts valid.
func (r *Row) countGivenUp(run *result.Result) {
	if !run.Measured() && !run.InvalidOnlyByHost() {
		return
	}
	n, known := messagesGivenUp(run)
	r.lossUnknown = r.lossUnknown || !known
	r.Outvoted = r.Outvoted && n == 0
	if n > result.OrZero(r.GivenUp) {
		r.WhyParked = run.ParkedProblem().Text()
	}
	n = max(n, result.OrZero(r.GivenUp))
	r.GivenUp = &n
	if n == 0 && r.lossUnknown {
		r.GivenUp = nil
	}
}

// gaveUp reports whether a run of the cell lost or parked a valid message, and was not outvoted.
func (r *Row) gaveUp() bool { return result.OrZero(r.GivenUp) > 0 && !r.Outvoted }

// keptAll reports whether the runs that count for the cell are known to have given up on no message.
func (r *Row) keptAll() bool { return r.GivenUp != nil && !r.gaveUp() && !r.lossUnknown }

// excludeGivingUp takes the row indices of one condition, and makes the cells that gave up
// ineligible. If some cell is known to have kept every message, it also excludes the cells whose
// losses are unknown.
func (r *Report) excludeGivingUp(group []int) {
	anySafe := slices.ContainsFunc(group, func(i int) bool { return r.Rows[i].Eligible && r.Rows[i].keptAll() })
	for _, i := range group {
		switch row := &r.Rows[i]; {
		case row.gaveUp():
			row.Eligible = false
		case row.Eligible && !row.keptAll() && anySafe:
			row.Eligible = false
			row.addNote("it may have lost messages, whereas another setting is known to lose none")
		}
	}
}

// withdrawIneligibleFinalists counts the messages that the two runs of a final's pair gave up on.
// If that makes a finalist ineligible, it ranks the cells again and returns true.
func (r *Report) withdrawIneligibleFinalists(best, runnerUp *result.Result) bool {
	choice := r.Choice
	before := r.Ineligible()
	r.Rows[choice.Best].countGivenUp(best)
	r.Rows[*choice.RunnerUp].countGivenUp(runnerUp)
	r.excludeGivingUp(choice.finalists())
	if r.Ineligible() == before {
		return false
	}
	for _, cell := range choice.Final.Missed { // the next final must not forget them
		row := &r.Rows[cell]
		row.Eligible = false
		row.failed = true
		row.addNote("failed the profile's checks in the final")
	}
	r.rankCells()
	return true
}

// mostGivenUp returns, for each cell, the highest GivenUp of its setting under any condition.
func (r *Report) mostGivenUp() []int64 {
	most := make([]int64, len(r.Rows))
	for _, setting := range r.groupRows(isSetting) {
		var n int64
		for _, i := range setting {
			if r.Rows[i].gaveUp() {
				n = max(n, *r.Rows[i].GivenUp)
			}
		}
		for _, i := range setting {
			most[i] = n
		}
	}
	return most
}

// maxCellsNamed limits the cells that a sentence names. The table has all of them.
const maxCellsNamed = 4

// cellsText names cells by their numbers, or counts them if they are many.
func cellsText(cells []int) string {
	if len(cells) > maxCellsNamed {
		return fmt.Sprintf("%d cells", len(cells))
	}
	numbers := make([]string, len(cells))
	for i, cell := range cells {
		numbers[i] = strconv.Itoa(cell + 1)
	}
	if len(cells) == 1 {
		return "cell " + numbers[0]
	}
	return "cells " + strings.Join(numbers, ", ")
}

// GivingUpText names the cells that gave up, or returns "" if there are none.
func (r *Report) GivingUpText() string {
	var cells []int
	var most int64
	for i := range r.Rows {
		if row := &r.Rows[i]; row.gaveUp() {
			cells = append(cells, i)
			most = max(most, *row.GivenUp)
		}
	}
	if len(cells) == 0 {
		return ""
	}
	text := fmt.Sprintf("%s lost or parked valid messages, up to %s in a run", cellsText(cells), format.Count(most))
	if slices.ContainsFunc(r.Axes, isSetting) {
		text += "; such a setting ranks last, however fast it is"
	}
	return text
}

// WhyParked returns the cause and the fix for each cell that parked valid messages, the worst cell
// first.
func (r *Report) WhyParked() (texts []string) {
	for _, i := range slices.Backward(r.Ranked()) {
		if why := r.Rows[i].WhyParked; why != "" && !r.Rows[i].Outvoted {
			texts = append(texts, fmt.Sprintf("cell %d: %s", i+1, why))
		}
	}
	return texts
}
