package monitor

import "spillway/internal/measure/ledger"

// columnGaps lists the series columns that stay empty for each gap: a kind of measurement that is
// unavailable in a run.
var columnGaps = []struct {
	gaps    ledger.Gaps
	columns []string
}{
	{ledger.NoDeliveries, []string{"delivered", "retried", "returned_from_retry", "storm_returns_per_second"}},
	{ledger.NoAcks, []string{"acked"}},
	{ledger.NoEffects | ledger.NoMessages, []string{"applied"}},
	{ledger.NoHandlers, []string{"duplicates", "refused"}},
	{ledger.NoInternals, []string{"breaker_state"}},
	{ledger.NoMessages, []string{
		"parked", "unacked", "retry_debt", "in_flight", "oldest_work_seconds", "oldest_retry_seconds", "oldest_parking_seconds", "oldest_unsettled_seconds",
	}},
}

func emptyColumns(gaps ledger.Gaps) (columns []string) {
	for _, c := range columnGaps {
		if gaps.Has(c.gaps) {
			columns = append(columns, c.columns...)
		}
	}
	return columns
}

func (m *Monitor) gaps() ledger.Gaps {
	if m.cfg.Gaps == nil {
		return 0
	}
	return m.cfg.Gaps()
}

// nilIfUnmeasured returns x, or nil if the run has one of the gaps.
func (m *Monitor) nilIfUnmeasured(gaps ledger.Gaps, x *float64) *float64 {
	if m.gaps().Has(gaps) {
		return nil
	}
	return x
}

// breakerStateOr returns the state of the circuit breaker, or unknown if it cannot be observed.
func (m *Monitor) breakerStateOr(unknown string) string {
	if m.gaps().Has(ledger.NoInternals) {
		return unknown
	}
	return m.breakerNow()
}
