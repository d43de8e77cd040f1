package monitor

import "spillway/internal/result"

// columnNeeds lists what a run must see to fill each column of the series.
var columnNeeds = []struct {
	needs   result.Observed
	columns []string
}{
	{result.SeeDeliveries, []string{"delivered", "retried", "returned_from_retry", "storm_returns_per_second", "storm_smoothed_per_second"}},
	{result.SeeAcks, []string{"acked"}},
	{result.SeeEffects | result.SeeMessages, []string{"applied", "sojourn_p50_seconds", "sojourn_p99_seconds"}},
	{result.SeeUnacked | result.SeeMessages, []string{"unacked"}},
	{result.SeeHandlers, []string{"duplicates", "refused"}},
	{result.SeeInternals, []string{"breaker_state"}},
	{result.SeeMessages, []string{
		"parked", "retry_debt", "in_flight", "oldest_work_seconds", "oldest_retry_seconds", "oldest_parking_seconds", "oldest_unsettled_seconds",
		result.UnfinishedColumn,
	}},
}

func emptyColumns(observed result.Observed) (columns []string) {
	for _, c := range columnNeeds {
		if observed.Lacks(c.needs) {
			columns = append(columns, c.columns...)
		}
	}
	return columns
}

func (m *Monitor) observed() result.Observed {
	if m.cfg.Observed == nil {
		return result.SeeAll
	}
	return m.cfg.Observed()
}

// nilIfUnmeasured returns x, or nil if the run does not see all that it needs.
func (m *Monitor) nilIfUnmeasured(needs result.Observed, x *float64) *float64 {
	if m.observed().Lacks(needs) {
		return nil
	}
	return x
}

// breakerStateOr returns the state of the circuit breaker, or unknown if it cannot be observed.
func (m *Monitor) breakerStateOr(unknown string) string {
	if m.observed().Lacks(result.SeeInternals) {
		return unknown
	}
	return m.breakerNow()
}
