package metrics_test

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	dto "github.com/prometheus/client_model/go"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/classes"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/metrics"
	"spillway/internal/observe/stages"
	"spillway/internal/observe/storm"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/testutil/leaktest"
	"spillway/internal/testutil/must"
	"spillway/workers/retry"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

const ms = time.Millisecond

func options(counts func() ledger.Counts) metrics.Options {
	return metrics.Options{
		RunID: "run-1", Profile: "steady", Broker: "jetstream", Version: "1.2.3", Revision: "abc",
		Tiers: []string{"5s", "30s", "5m"}, Faults: []string{"postgres.stop", "workers.fail"}, Latencies: latency.NewSet().WithResponses(),
		Labels: map[string]string{"team": "blue"}, Counts: counts, HasQueues: true, Classes: classes.New(classes.Config{Names: []string{"reset"}, ClassOf: func(int64) int { return 0 }}),
		Settings: describe.Settings{Values: describe.RunSettings((&result.Result{Profile: []byte(`{"load": {"rate": 100}, "workers": {"prefetch": 20}}`)})).Values},
		Changes:  []profile.Change{{Path: "workers.prefetch", Value: "20", Default: "32"}},
		Stages: func() map[string]float64 {
			var totals stages.Totals
			totals.Seconds[stages.Ready] = 22
			return totals.Counters()
		},
		Instances: func() []metrics.Instance {
			return []metrics.Instance{
				{Name: "a", Role: "load", Messages: 19, Lag: 2 * time.Second, CPU: 3 * time.Second, ClockError: 20 * time.Microsecond, EventDelay: 3 * ms},
				{Name: "b", Role: "work", Messages: 20},
			}
		},
	}
}

func noCounts() ledger.Counts { return ledger.Counts{} }

// observers are a run's metrics, with the ledger and the recorders that they export.
type observers struct {
	*metrics.Metrics
	event.Load
	event.Work
	latencies *latency.Set
}

func setup(t *testing.T) (observers, *prometheus.Registry) {
	t.Helper()
	book := ledger.New([]string{"5s", "30s", "5m"}, 0, 0)
	reg, o := prometheus.NewPedanticRegistry(), options(book.Counts)
	m := must.Get(metrics.New(reg, o))(t)
	return observers{m, event.Load{book, o.Latencies, o.Classes}, event.Work{book, o.Latencies, o.Classes}, o.Latencies}, reg
}

func gather(t *testing.T, reg prometheus.Gatherer) []*dto.MetricFamily {
	t.Helper()
	return must.Get(reg.Gather())(t)
}

// value returns the value of an instrument's series with the given label values. For a histogram,
// that is its sum.
func value(t *testing.T, families []*dto.MetricFamily, name string, labels ...string) float64 {
	t.Helper()
	for _, f := range families {
		for _, s := range f.GetMetric() {
			if f.GetName() == name && has(s, labels) {
				return s.GetCounter().GetValue() + s.GetGauge().GetValue() + s.GetHistogram().GetSampleSum()
			}
		}
	}
	t.Fatalf("no series %s with %v", name, labels)
	return 0
}

// has reports whether a series carries the given label values, given as name, value, name, value.
func has(s *dto.Metric, labels []string) bool {
	found := 0
	for i := 0; i < len(labels); i += 2 {
		for _, l := range s.GetLabel() {
			if l.GetName() == labels[i] && l.GetValue() == labels[i+1] {
				found++
			}
		}
	}
	return found == len(labels)/2
}

// run simulates a run of 1 s with every kind of event.
func run(m observers) {
	m.SetPhase("load")
	m.Arrived(event.Arrival{})
	m.Shed(9, 0)
	m.OutboxRowQueued()
	m.OutboxRowQueued()
	m.OutboxRowRelayed()
	m.latencies.RelayLag.Record(7 * ms)
	m.latencies.DelayError.Record(25 * ms)
	m.latencies.Response.Record(9 * ms)
	m.Responded("accepted")
	m.Sent(event.Sent{Scheduled: 100 * ms, At: 102 * ms})
	m.Sent(event.Sent{Scheduled: 100 * ms, At: 150 * ms, Republish: true})
	m.Settled(event.Settled{Scheduled: 100 * ms, Sent: 102 * ms, At: 140 * ms, Outcome: broker.Nacked})
	m.Settled(event.Settled{Scheduled: 100 * ms, Sent: 150 * ms, At: 160 * ms, Outcome: broker.Confirmed})
	m.Delivered(event.Delivered{Seq: 1, Attempt: 1})
	m.Delivered(event.Delivered{Seq: 1, Attempt: 2, Redelivered: true})
	m.Handled(event.Handled{Seq: 1, Attempt: 1, Result: event.Transient})
	m.Retried(event.Retried{Seq: 1, Attempt: 1, Tier: "5s"})
	m.Republished(broker.Confirmed, 0)
	m.Handled(event.Handled{
		Seq: 1, Attempt: 3, Scheduled: 100 * ms, Started: 395 * ms, Finished: 400 * ms, Result: event.Applied,
	})
	m.Parked(event.Parked{Seq: 2, Attempt: 5, Reason: string(retry.AttemptsExhausted)})
	m.Released(event.Released{Seq: 3, At: 0})
	m.AddDeletedClaims(7)
	m.Acked(4, 0)
	m.Reconnected("producer", 0)
	m.ConsumerCancelled(0)
	breakage(m.Metrics)
	gauges(m.Metrics)
}

// breakage blocks two producers and opens the breaker, and leaves one blocked and the breaker
// half-open.
func breakage(m *metrics.Metrics) {
	m.Blocked("producer", true, 100*ms)
	m.Blocked("producer", true, 300*ms)
	m.Blocked("producer", false, 600*ms)
	m.BreakerChanged("open", 200*ms)
	m.BreakerChanged("half-open", 700*ms)
	m.BreakerChanged("open", 800*ms)
	m.BreakerChanged("closed", 900*ms)
	m.BreakerChanged("open", 950*ms)
	m.BreakerChanged("half-open", time.Second)
}

func gauges(m *metrics.Metrics) {
	m.SetInFlight(11)
	m.SetUnacked(12)
	m.SetRetryDebt(13)
	m.SetDepth(metrics.Work, 14)
	m.SetDepth("30s", 15)
	m.SetOldestAge(metrics.Unsettled, 1500*ms)
	m.SetOldestAge("5m", 2500*ms)
	m.SetFault("postgres.stop", true)
	m.SetPool(3, 2, 8)
	m.SetPoolWait(500 * ms)
	m.SetPoolWait(400 * ms)
	m.SetPoolWait(750 * ms)
	m.SetOfferedRate(1200)
	m.AddDatabaseWrites(4096, 3)
	m.AddDatabaseWrites(-1, -1) // a restarted server may reset its counters
	m.SetDatabase(16, 17)
	m.SetRetryStorm(storm.Rates{Unsmoothed: 21, Smoothed: 7})
	m.SetResult(failedRun())
}

// shown are the expected series values after run.
var shown = []struct {
	name   string
	labels []string
	want   float64
}{
	{"spillway_build_info", []string{"version", "1.2.3", "revision", "abc"}, 1},
	{"spillway_arrivals_total", nil, 1},
	{"spillway_shed_total", nil, 1},
	{"spillway_publishes_total", []string{"write", "first"}, 1},
	{"spillway_publishes_total", []string{"write", "again"}, 1},
	{"spillway_publish_outcomes_total", []string{"outcome", "confirmed"}, 1},
	{"spillway_publish_outcomes_total", []string{"outcome", "nacked"}, 1},
	{"spillway_publish_outcomes_total", []string{"outcome", "unknown"}, 0},
	{"spillway_schedule_lag_seconds", nil, 0.002},
	{"spillway_confirm_latency_seconds", nil, 0.010},
	{"spillway_acceptance_latency_seconds", nil, 0.060},
	{"spillway_deliveries_total", []string{"redelivered", "true"}, 1},
	{"spillway_deliveries_total", []string{"redelivered", "false"}, 1},
	{"spillway_handled_total", []string{"result", "applied"}, 1},
	{"spillway_handled_total", []string{"result", "transient"}, 1},
	{"spillway_retries_total", []string{"tier", "5s"}, 1},
	{"spillway_parked_total", []string{"reason", "attempts-exhausted"}, 1},
	{"spillway_message_retries", nil, 2 + 4},
	{"spillway_sojourn_seconds", nil, 0.3},
	{"spillway_service_seconds", nil, 0.005},
	{"spillway_released_total", nil, 1},
	{"spillway_inbox_forgotten_total", nil, 7},
	{"spillway_acks_total", nil, 4},
	{"spillway_worker_publish_outcomes_total", []string{"outcome", "confirmed"}, 1},
	{"spillway_reconnects_total", []string{"role", "producer"}, 1},
	{"spillway_reconnects_total", []string{"role", "worker"}, 0},
	{"spillway_consumer_cancels_total", nil, 1},
	{"spillway_blocked_connections", []string{"role", "producer"}, 1},
	{"spillway_blocked_seconds_total", []string{"role", "producer"}, 0.2 + 2*0.3},
	{"spillway_breaker_state", []string{"state", "half-open"}, 1},
	{"spillway_breaker_state", []string{"state", "closed"}, 0},
	{"spillway_breaker_opens_total", nil, 3},
	{"spillway_breaker_open_seconds_total", nil, 0.7 + 0.05},
	{"spillway_in_flight_messages", nil, 11},
	{"spillway_unacked_messages", nil, 12},
	{"spillway_retry_debt_messages", nil, 13},
	{"spillway_queue_ready_messages", []string{"queue", "work"}, 14},
	{"spillway_queue_ready_messages", []string{"queue", "30s"}, 15},
	{"spillway_oldest_age_seconds", []string{"place", "unsettled"}, 1.5},
	{"spillway_oldest_age_seconds", []string{"place", "5m"}, 2.5},
	{"spillway_phase", []string{"phase", "load"}, 1},
	{"spillway_phase", []string{"phase", "drain"}, 0},
	{"spillway_fault_active", []string{"kind", "postgres.stop"}, 1},
	{"spillway_fault_active", []string{"kind", "workers.fail"}, 0},
	{"spillway_pool_connections", []string{"state", "acquired"}, 3},
	{"spillway_pool_connections", []string{"state", "idle"}, 2},
	{"spillway_pool_limit_connections", nil, 8},
	{"spillway_pool_wait_seconds_total", nil, 0.75},
	{"spillway_delay_error_seconds", nil, 0.025},
	{"spillway_response_seconds", nil, 0.009},
	{"spillway_responses_total", []string{"class", "accepted"}, 1},
	{"spillway_distinct_deliveries_total", nil, 1},
	{"spillway_retry_returns_total", nil, 1},
	{"spillway_offered_messages_per_second", nil, 1200},
	{"spillway_postgres_wal_bytes_total", nil, 4096},
	{"spillway_postgres_commits_total", nil, 3},
	{"spillway_postgres_dead_tuples", nil, 16},
	{"spillway_postgres_lock_waits", nil, 17},
	{"spillway_retry_storm_per_second", nil, 21},
	{"spillway_retry_storm_smoothed_per_second", nil, 7},
	{"spillway_stage_seconds_total", []string{"stage", "ready"}, 22},
	{"spillway_verdict", []string{"verdict", "fail"}, 1},
	{"spillway_verdict", []string{"verdict", "pass"}, 0},
	{"spillway_account_messages", []string{"entry", "lost"}, 18},
	{"spillway_instance_messages_total", []string{"instance", "a", "role", "load"}, 19},
	{"spillway_instance_messages_total", []string{"instance", "b", "role", "work"}, 20},
	{"spillway_instance_schedule_lag_seconds_total", []string{"instance", "a"}, 2},
	{"spillway_instance_cpu_seconds_total", []string{"instance", "a"}, 3},
	{"spillway_instance_clock_error_seconds", []string{"instance", "a"}, 0.00002},
	{"spillway_instance_event_delay_seconds", []string{"instance", "a"}, 0.003},
}

// TestMetrics_allSeries also checks that every instrument changes, and that the names pass the
// linter.
func TestMetrics_allSeries(t *testing.T) {
	t.Parallel()
	m, reg := setup(t)
	run(m)
	families := gather(t, reg)
	for _, row := range shown {
		labels := append([]string{"run_id", "run-1", "profile", "steady", "broker", "jetstream", "label_team", "blue"}, row.labels...)
		if got := value(t, families, row.name, labels...); math.Abs(got-row.want) > 0.001*row.want { // recorders keep three digits
			t.Errorf("%s %v is %v, want %v", row.name, row.labels, got, row.want)
		}
	}
	for _, f := range families {
		moved := false
		for _, s := range f.GetMetric() {
			moved = moved || s.GetCounter().GetValue()+s.GetGauge().GetValue() > 0 || s.GetHistogram().GetSampleCount() > 0
		}
		if !moved {
			t.Errorf("%s never moved", f.GetName())
		}
	}
	problems := must.Get(testutil.GatherAndLint(reg))(t)
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
}

func TestInstances_absentForSingleProcess(t *testing.T) {
	t.Parallel()
	reg, alone := prometheus.NewPedanticRegistry(), options(noCounts)
	alone.Instances = nil
	must.Get(metrics.New(reg, alone))(t)
	for _, f := range gather(t, reg) {
		if strings.HasPrefix(f.GetName(), "spillway_instance_") {
			t.Errorf("there is %s", f.GetName())
		}
	}
}

func TestMetrics_unknownLabelValue(t *testing.T) {
	t.Parallel()
	m, reg := setup(t)
	m.Retried(event.Retried{Tier: "7s"})
	m.Parked(event.Parked{Attempt: 1, Reason: "id 4711: no such row"})
	m.Reconnected("bystander", 0)
	m.SetPhase("lunch")
	families := gather(t, reg)
	for name, label := range map[string]string{
		"spillway_retries_total": "tier", "spillway_parked_total": "reason", "spillway_reconnects_total": "role",
		"spillway_phase": "phase",
	} {
		if got := value(t, families, name, label, "other"); got != 1 {
			t.Errorf("%s has %v under other, want 1", name, got)
		}
	}
	m.SetPhase("audit")
	if got := value(t, gather(t, reg), "spillway_phase", "phase", "other"); got != 0 {
		t.Errorf("phase other is %v after a known one, want 0", got)
	}
}

func TestNew_duplicateRegistration(t *testing.T) {
	t.Parallel()
	_, reg := setup(t)
	var twice prometheus.AlreadyRegisteredError
	if _, err := metrics.New(reg, options(noCounts)); !errors.As(err, &twice) {
		t.Errorf("error %v, want that it is registered already", err)
	}
	second := options(noCounts)
	second.RunID = "run-2"
	if _, err := metrics.New(reg, second); err != nil {
		t.Errorf("a second run id: %v", err)
	}
	second.RunID = "\xff"
	if _, err := metrics.New(reg, second); err == nil {
		t.Error("a run id that is not UTF-8 was taken")
	}
}

func TestMetrics_retriesHistogram(t *testing.T) {
	t.Parallel()
	m, reg := setup(t)
	for i, attempt := range []int{1, 1, 3, 9, 1000} {
		m.Parked(event.Parked{Seq: int64(i), Attempt: attempt, Reason: "attempts-exhausted"})
	}
	for _, f := range gather(t, reg) {
		if f.GetName() != "spillway_message_retries" {
			continue
		}
		for _, b := range f.GetMetric()[0].GetHistogram().GetBucket() {
			want := map[float64]uint64{0: 2, 1: 2, 2: 3, 7: 3, 10: 4, 50: 4}
			if n, told := want[b.GetUpperBound()]; told && n != b.GetCumulativeCount() {
				t.Errorf("%d messages of at most %v retries, want %d", b.GetCumulativeCount(), b.GetUpperBound(), n)
			}
		}
		if h := f.GetMetric()[0].GetHistogram(); h.GetSampleCount() != 5 {
			t.Errorf("%d messages, want 5", h.GetSampleCount())
		}
	}
}
