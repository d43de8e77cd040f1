package metrics

import (
	"slices"
	"strings"

	"spillway/internal/result"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// needs lists what a run must see for each metric to be in a scrape. A key of the form
// "name label=value" applies to that series only, and takes precedence.
var needs = map[string]result.Observed{
	"deliveries_total":                result.SeeDeliveries,
	"distinct_deliveries_total":       result.SeeDeliveries,
	"released_total":                  result.SeeEachDelivery,
	"retries_total":                   result.SeeDeliveries,
	"retry_returns_total":             result.SeeDeliveries,
	"retry_storm_per_second":          result.SeeDeliveries,
	"retry_storm_smoothed_per_second": result.SeeDeliveries,
	"worker_publish_outcomes_total":   result.SeeEachDelivery,
	"message_retries":                 result.SeeEachDelivery | result.SeeEffects,
	"acks_total":                      result.SeeAcks,

	"handled_total":                result.SeeHandlers,
	"handled_total result=applied": result.SeeEffects | result.SeeMessages,
	"service_seconds":              result.SeeHandlers,
	"delay_error_seconds":          result.SeeHandlers,

	"breaker_state":                          result.SeeInternals,
	"breaker_opens_total":                    result.SeeInternals,
	"breaker_open_seconds_total":             result.SeeInternals,
	"pool_connections":                       result.SeeInternals,
	"pool_limit_connections":                 result.SeeInternals,
	"pool_wait_seconds_total":                result.SeeInternals,
	"consumer_cancels_total":                 result.SeeInternals,
	"reconnects_total role=worker":           result.SeeInternals,
	"reconnects_total role=republisher":      result.SeeInternals,
	"blocked_connections role=worker":        result.SeeInternals,
	"blocked_connections role=republisher":   result.SeeInternals,
	"blocked_seconds_total role=worker":      result.SeeInternals,
	"blocked_seconds_total role=republisher": result.SeeInternals,
	"inbox_forgotten_total":                  result.SeeInternals,
	"postgres_wal_bytes_total":               result.SeeInternals,
	"postgres_commits_total":                 result.SeeInternals,
	"postgres_dead_tuples":                   result.SeeInternals,
	"postgres_lock_waits":                    result.SeeInternals,

	"oldest_age_seconds":         result.SeeMessages,
	"in_flight_messages":         result.SeeMessages,
	"unacked_messages":           result.SeeMessages | result.SeeUnacked,
	"retry_debt_messages":        result.SeeMessages,
	"parked_total":               result.SeeMessages,
	"schedule_lag_seconds":       result.SeeMessages,
	"confirm_latency_seconds":    result.SeeMessages,
	"acceptance_latency_seconds": result.SeeMessages,
	"sojourn_seconds":            result.SeeMessages | result.SeeEffects,

	queueAgeGauge:           result.SeeMessages,
	classStormGauge:         result.SeeEachDelivery,
	"class_sojourn_seconds": result.SeeEffects,
	"class_applied_total":   result.SeeEffects,
}

// OmitUnmeasured filters out the series that the run cannot measure. It calls observed on each scrape.
// PostgreSQL's statistics are measured once they are polled, whatever else the run sees.
func (m *Metrics) OmitUnmeasured(gatherer prometheus.Gatherer, observed func() result.Observed) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := gatherer.Gather()
		seen := observed()
		if seen == result.SeeAll {
			return families, err
		}
		return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool {
			name := strings.TrimPrefix(f.GetName(), namespace+"_")
			if strings.HasPrefix(name, "postgres_") && m.databasePolled.Load() {
				return false
			}
			f.Metric = slices.DeleteFunc(f.Metric, func(series *dto.Metric) bool { return seen.Lacks(needsOf(name, series)) })
			return len(f.Metric) == 0
		}), err
	})
}

func needsOf(name string, m *dto.Metric) result.Observed {
	for _, l := range m.GetLabel() {
		if needed, listed := needs[name+" "+l.GetName()+"="+l.GetValue()]; listed {
			return needed
		}
	}
	return needs[name]
}
