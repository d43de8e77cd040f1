package builtin_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/report/plantest"
)

// planLatency plans for workers whose calls fail at times, with retries that outlast 35 min 35 s.
func planLatency(t *testing.T, objective string, setByUser []string, sets ...string) *plan.Plan {
	t.Helper()
	p := settings(t, append([]string{"topology.tiers=[5s, 30s, 5m]", "retry.attempts=10", "workers.fail.transient=0.03"}, sets...)...)
	return planned(t, plan.Request{Rate: 20, SLOs: plantest.SLO(t, objective), KeysSetByUser: setByUser}, p, from(t, p, "one"))
}

func TestPlan_forALatencyKeepsTheOutage(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		objective  string
		sets, want []string
	}{
		"the first delay":    {"p99<2s", nil, []string{"topology.tiers=[1s, 30s, 5m]", "retry.attempts=11"}},
		"the first two":      {"p99<5s", []string{"workers.fail.transient=0.15", "retry.attempts=12"}, []string{"topology.tiers=[1s, 2s, 5m]", "retry.attempts=13"}},
		"a single delay":     {"p99<2s", []string{"topology.tiers=[30s]"}, []string{"topology.tiers=[1s, 30s]", "retry.attempts=11"}},
		"within the max age": {"p99<2s", []string{"retry.max_age=10m"}, []string{"topology.tiers=[1s, 30s, 5m]"}},
	} {
		made := planLatency(t, "latency_seconds.sojourn."+tt.objective, nil, tt.sets...)
		got := slices.DeleteFunc(made.Sets(), func(set string) bool { return strings.HasPrefix(set, "workers.") })
		if !made.Met || !slices.Equal(got, tt.want) || len(made.Retries) != 2 || made.Retries[1].SurvivesSeconds < made.Retries[0].SurvivesSeconds {
			t.Errorf("%s: want %q, and as long an outage:\n%s", name, tt.want, plantest.Text(made))
		}
	}
}

func TestPlan_showsWhatItChangesInTheRetries(t *testing.T) {
	t.Parallel()
	made := planLatency(t, "latency_seconds.sojourn.p99<2s", nil)
	screen := strings.Join(strings.Fields(plantest.Screen(made, 80)), " ")
	for _, want := range []string{"11 attempts and delays of 1s, 30s, 5m survive an outage of about 40 min 31 s", "about 35 min 35 s", "'topology.tiers=[1s, 30s, 5m]'"} {
		if !strings.Contains(screen, want) {
			t.Errorf("no %q in %s", want, screen)
		}
	}
	if made := planLatency(t, "latency_seconds.sojourn.p99<10s", nil); !made.Met || made.Retries != nil {
		t.Errorf("the current retries meet the objective:\n%s", plantest.Text(made))
	}
}

func TestPlan_missesRatherThanGiveUpTheOutage(t *testing.T) {
	t.Parallel()
	says(t, planLatency(t, "latency_seconds.sojourn.p99<2s", []string{"retry.attempts"}),
		"MISSED", "Offer: --set 'topology.tiers=[1s, 30s, 5m]'", "survives an outage of 35 min 31 s instead of 35 min 35 s")
	says(t, planLatency(t, "latency_seconds.sojourn.p99<6s", nil, "workers.fail.transient=0.35"),
		"MISSED", "Offer: --set 'topology.tiers=[1s]' --set retry.attempts=1000", "survives an outage of 16 min 39 s instead of")
}

func TestPlan_forAPeakGivesTheBacklog(t *testing.T) {
	t.Parallel()
	made := planSingle(t, plan.Request{Rate: 20, Peak: 60, PeakFor: 10 * time.Minute}, "workers.count=4", "workers.service.mean=95ms")
	capacity := made.Scenario.CapacityPerSecond // about 40 msg/s
	backlog := (60 - capacity) * 600
	plantest.Near(t, "backlog", *made.Simulated.BacklogMessages, backlog, 0.08)
	plantest.Near(t, "drain time", *made.Simulated.DrainSeconds, backlog/(capacity-20), 0.15)
	screen := strings.Join(strings.Fields(plantest.Screen(made, 80)), " ")
	for _, want := range []string{"MISSED", "implied: keep up with the busiest minute", " messages at its largest, drained "} {
		if !strings.Contains(screen, want) {
			t.Errorf("no %q in %s", want, screen)
		}
	}
	if never := planSingle(t, plan.Request{Rate: 45, Peak: 60, PeakFor: time.Minute}, "workers.count=4", "workers.service.mean=95ms"); never.Simulated.DrainSeconds != nil {
		t.Errorf("workers that are slower than the load drain its backlog:\n%s", plantest.Text(never))
	}
}
