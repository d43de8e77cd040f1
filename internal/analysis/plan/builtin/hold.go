package builtin

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/result"
)

// This file checks that workers ack before the broker takes a delivery back; see profile.Profile.HoldLimit.

// missedHoldLimit returns the items whose workers exceed the limit once they are full, whatever the load. Any backlog fills them.
func missedHoldLimit(m *model) (misses []miss) {
	limit, name := m.profile.HoldLimit()
	if limit == 0 {
		return nil
	}

	for i, q := range m.byQueue() {
		workers := &q.profile.Workers
		held := longestUnacked(q, limit.Seconds())
		if held < limit.Seconds() {
			continue
		}

		key := workers.PrefetchKey()
		if !workers.Polls() {
			key = keyOfItem(m.profile, i, key)
		}
		text := fmt.Sprintf("a delivery can stay unacked for %s with %s=%d, and %s is %s",
			result.DurationText(held), key, workers.Prefetch, name, result.DurationText(limit.Seconds()))
		misses = append(misses, impliedMiss(consumerTimeout, held, limit.Seconds(), text, causeAt(sim.InWorker, i)))
	}
	return misses
}

// longestUnacked estimates how many seconds a delivery stays unacked when the prefetch buffer or the round is
// full: the wait in the worker plus a slow handler. It returns 0 if that cannot reach a limit.
func longestUnacked(m *model, limit float64) float64 {
	workers := &m.profile.Workers
	waiting := max(0, effectiveWorkers(m.profile)*float64(workers.Prefetch)/m.attemptCapacity()-m.handlerSeconds())
	if workers.Polls() && workers.Prefetch == workers.Concurrency && m.attemptCapacity() == m.workerBound().rate { // all start at once
		waiting = 0
	}
	if waiting+workers.HandlerTimeout.Seconds() < limit {
		return 0
	}

	times, err := handlerTimes(m)
	if err != nil {
		return 0 // the simulation reports the error
	}
	return waiting + min(slices.Max(times), workers.HandlerTimeout).Seconds()
}

// missedByOverdue returns a miss for what the formula does not see, such as an open breaker or a handler that sleeps.
func missedByOverdue(m *model, f *Forecast) []miss {
	overdue := f.FirstRun.Overdue
	if overdue == 0 || len(missedHoldLimit(m)) > 0 {
		return nil
	}

	limit, name := m.profile.HoldLimit()
	text := fmt.Sprintf("%s deliveries stay unacked for longer than %s of %s", format.Count(overdue), name, result.DurationText(limit.Seconds()))
	return []miss{impliedMiss(consumerTimeout, float64(overdue), 0, text, causeAt(sim.InWorker, 0))}
}
