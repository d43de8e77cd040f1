package metrics

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"spillway/internal/measure/ledger"
)

// removedByGaps lists, for each metric, the gaps (measurements that a run cannot make) of which any
// one removes it from a scrape. A key of the form "name label=value" applies to that series only,
// and takes precedence.
var removedByGaps = map[string]ledger.Gaps{
	"deliveries_total":              ledger.NoDeliveries,
	"distinct_deliveries_total":     ledger.NoDeliveries,
	"released_total":                ledger.NoDeliveries,
	"retries_total":                 ledger.NoDeliveries,
	"retry_returns_total":           ledger.NoDeliveries,
	"retry_storm_per_second":        ledger.NoDeliveries,
	"worker_publish_outcomes_total": ledger.NoDeliveries,
	"message_retries":               ledger.NoDeliveries | ledger.NoEffects,
	"acks_total":                    ledger.NoAcks,

	"handled_total":                ledger.NoHandlers,
	"handled_total result=applied": ledger.NoEffects | ledger.NoMessages,
	"service_seconds":              ledger.NoHandlers,
	"delay_error_seconds":          ledger.NoHandlers,

	"breaker_state":                     ledger.NoInternals,
	"breaker_opens_total":               ledger.NoInternals,
	"breaker_open_seconds_total":        ledger.NoInternals,
	"pool_connections":                  ledger.NoInternals,
	"pool_limit_connections":            ledger.NoInternals,
	"pool_wait_seconds_total":           ledger.NoInternals,
	"consumer_cancels_total":            ledger.NoInternals,
	"reconnects_total role=worker":      ledger.NoInternals,
	"reconnects_total role=republisher": ledger.NoInternals,
	"inbox_forgotten_total":             ledger.NoInternals,
	"postgres_wal_bytes_total":          ledger.NoInternals,
	"postgres_commits_total":            ledger.NoInternals,
	"postgres_dead_tuples":              ledger.NoInternals,
	"postgres_lock_waits":               ledger.NoInternals,

	"oldest_age_seconds":         ledger.NoMessages,
	"in_flight_messages":         ledger.NoMessages,
	"unacked_messages":           ledger.NoMessages,
	"retry_debt_messages":        ledger.NoMessages,
	"parked_total":               ledger.NoMessages,
	"schedule_lag_seconds":       ledger.NoMessages,
	"confirm_latency_seconds":    ledger.NoMessages,
	"acceptance_latency_seconds": ledger.NoMessages,
	"sojourn_seconds":            ledger.NoMessages | ledger.NoEffects,
}

// OmitUnmeasured filters out the series that the run cannot measure. It calls gaps on each scrape.
func OmitUnmeasured(gatherer prometheus.Gatherer, gaps func() ledger.Gaps) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := gatherer.Gather()
		missing := gaps()
		if missing == 0 {
			return families, err
		}
		return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool {
			name := strings.TrimPrefix(f.GetName(), namespace+"_")
			f.Metric = slices.DeleteFunc(f.Metric, func(m *dto.Metric) bool { return missing.Has(gapsOf(name, m)) })
			return len(f.Metric) == 0
		}), err
	})
}

func gapsOf(name string, m *dto.Metric) ledger.Gaps {
	for _, l := range m.GetLabel() {
		if gaps, listed := removedByGaps[name+" "+l.GetName()+"="+l.GetValue()]; listed {
			return gaps
		}
	}
	return removedByGaps[name]
}
