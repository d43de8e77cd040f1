package monitor

import (
	"slices"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file fills the column result.Row.Unfinished.

// countUnfinished fills it for the built-in workers.
func countUnfinished(row *result.Row, v ledger.View, p *profile.Profile) {
	row.Unfinished = outsideHandlers(ledger.Unfinished{Undelivered: v.Pending + v.Backlog, Held: v.Held}, p)

	for class, counts := range v.UnfinishedByClass {
		ofClass := p
		if len(p.Topology.Queues) > 0 {
			ofClass = p.OfQueue(p.Topology.QueueOfClass(p.Load.Classes[class].Name))
		}
		row.Classes[class].Unfinished = outsideHandlers(counts, ofClass)
	}
}

// outsideHandlers returns how many messages no handler works on. No event tells when a handler starts, so the workers
// are taken to work on as many as they can.
func outsideHandlers(counts ledger.Unfinished, p *profile.Profile) *float64 {
	w := &p.Workers
	mostRunning := max(p.TotalHandlers(), w.Scale.Max*w.Concurrency) * w.MostPerCall()
	return new(float64(counts.Undelivered + max(0, counts.Held-mostRunning)))
}

// addUnfinished fills it in the kept rows of a user's service.
func (m *Monitor) addUnfinished(facts *lifecycle.Facts) {
	if facts.History == nil {
		return
	}

	rows := m.series.kept
	times := make([]time.Duration, len(rows))
	for i := range rows {
		times[i] = durationOf(rows[i].Elapsed)
	}

	total, byClass := facts.History.Unfinished(times, m.hasAnonymousRetries(facts))
	for i := range rows {
		rows[i].Unfinished = &total[i]
		for class := range byClass {
			rows[i].Classes[class].Unfinished = &byClass[class][i]
		}
	}
}

// hasAnonymousRetries reports whether the broker has counted retries, while the run could not see of which messages.
func (m *Monitor) hasAnonymousRetries(facts *lifecycle.Facts) bool {
	if !m.observed().Lacks(result.SeeEachDelivery) {
		return false
	}

	counts := m.cfg.Messages.Counts()
	cameBack := counts.Retried+counts.Redelivered > 0
	waitedInTier := slices.ContainsFunc(m.series.kept, func(row result.Row) bool { return result.OrZero(row.RetryDebt) > 0 })
	isHiddenByBroker := facts.Drain != nil && facts.Drain.Hidden > 0
	return cameBack || waitedInTier || isHiddenByBroker
}
