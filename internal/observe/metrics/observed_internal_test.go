package metrics

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/observe/classes"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/storm"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestUnmeasuredSeriesAreAbsent(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	m := must.Get(New(registry, Options{Latencies: latency.NewSet(), Counts: ledger.New(nil, 0, 0).Counts, HasQueues: true, Classes: classes.New(classes.Config{Names: []string{"a"}})}))(t)
	m.SetRetryStorm(storm.Rates{})
	m.SetClassStorm("a", 0)
	m.SetWorkQueueAge("a", 0, 0)
	m.SetWorkQueueDepth("a", 0)
	without := func(unseen result.Observed) map[string]int {
		out := map[string]int{}
		for _, f := range must.Get(m.OmitUnmeasured(registry, func() result.Observed { return result.SeeAll &^ unseen }).Gather())(t) {
			out[strings.TrimPrefix(f.GetName(), "spillway_")] = len(f.GetMetric())
		}
		return out
	}
	all := without(0)
	for key := range needs {
		if name, _, _ := strings.Cut(key, " "); all[name] == 0 {
			t.Errorf("%s is not a metric", name)
		}
	}
	wire := without(result.SeeHandlers | result.SeeInternals)
	if wire["breaker_state"] != 0 || wire["handled_total"] != 1 || wire["deliveries_total"] != 2 {
		t.Errorf("on the wire: %v, want deliveries and applied messages, and no breaker", wire)
	}
	m.SetDatabase(0, 0)
	if polled := without(result.SeeInternals); wire["postgres_lock_waits"] != 0 || polled["postgres_lock_waits"] != 1 || polled["breaker_state"] != 0 {
		t.Errorf("before a poll of the database: %v\nafter it: %v; want its statistics only then", wire, polled)
	}
	if outside := without(result.SeeDeliveries); outside["deliveries_total"]+outside["retry_storm_per_second"] != 0 || outside["arrivals_total"] != 1 {
		t.Errorf("from outside: %v, want arrivals and no deliveries", outside)
	}
}
