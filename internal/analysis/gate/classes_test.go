package gate_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

// classRuns returns runs with n classes, whose figures vary by sigma on a log scale. The first class's handler is slower
// by a factor, which the totals do not show.
func classRuns(n int, slower, sigma float64, seed uint64) []*result.Result {
	source := rand.New(rand.NewPCG(seed, 1))
	noisy := func(x float64) float64 { return x * math.Exp(sigma*source.NormFloat64()) }
	runs := resulttest.Runs(10, 4, seed)
	for _, r := range runs {
		r.Classes = map[string]*result.Class{}
		for i := range n {
			r.Classes[fmt.Sprint("class-", i)] = &result.Class{
				Latency:   result.ClassLatencies{Service: &result.Latency{P50: noisy(0.02)}, Sojourn: &result.Latency{P99: noisy(1)}},
				OldestAge: result.ClassAges{Unsettled: &result.Age{Max: noisy(2)}},
			}
		}
		r.Classes["class-0"].Latency.Service.P50 *= slower
	}
	return runs
}

func TestClasses_aSmallOneTwiceAsSlowFails(t *testing.T) {
	t.Parallel()
	for _, n := range []int{2, 32} {
		was, now := classRuns(n, 1, 0.03, 1), classRuns(n, 2, 0.03, 2)
		if r := gatetest.Judged(t, was, now, true); r.Status != gate.Fail || !strings.Contains(headlineOf(r), "class-0") {
			t.Errorf("%d classes: %s", n, headlineOf(r))
		}
	}
}

func TestClasses_falseAlarmsDoNotGrowWithTheirNumber(t *testing.T) {
	t.Parallel()
	const trials = 40
	for _, n := range []int{1, 32} {
		failed := 0
		for seed := range uint64(trials) {
			if gatetest.Judged(t, classRuns(n, 1, 0.3, 2*seed), classRuns(n, 1, 0.3, 2*seed+1), true).Status == gate.Fail {
				failed++
			}
		}
		if failed > 1 {
			t.Errorf("%d classes: %d false alarms in %d gates", n, failed, trials)
		}
	}
}

func TestClasses_settingsAreComparedAndWorkloadsAreNot(t *testing.T) {
	t.Parallel()
	with := func(class string) []*result.Result {
		return []*result.Result{{Profile: json.RawMessage(`{"load": {"rate": 5, "classes": [{"name": "a"` + class + `}]}}`)}}
	}
	for class, want := range map[string]struct {
		text       string
		isWorkload bool
	}{
		`, "priority": 3`:             {"load.classes.0.priority: null vs 3", false},
		`, "service": {"mean": 0.04}`: {"load.classes.0.service.mean: nothing vs 40ms", false},
		`, "share": 2`:                {"load.classes.0.share: 1 vs 2", true},
		`, "backlog": 2`:              {"load.classes.0.backlog: 0 vs 2 messages", true},
	} {
		found := compare.SettingDifferences(with(""), with(class))
		if len(found) != 1 || found[0].String() != want.text || (gate.WorkloadDifference(found) != nil) != want.isWorkload {
			t.Errorf("%s: %v, want %+v", class, found, want)
		}
	}
}

func TestClasses_areCompared(t *testing.T) {
	t.Parallel()
	was, now := classRuns(8, 1, 0.03, 1), classRuns(8, 2, 0.03, 2)
	options := compare.Options{Metrics: compare.DefaultFor(slices.Concat(was, now)), OmitAbsent: true, Paired: true}
	c := must.Get(compare.Of(compare.Side{Runs: was}, compare.Side{Runs: now}, options))(t)
	var significant []string
	for _, row := range c.Rows {
		if row.NoData == "" && row.P < 0.05 {
			significant = append(significant, row.Metric.Path)
		}
	}
	if want := []string{"classes.class-0.latency_seconds.service.p50"}; !slices.Equal(significant, want) {
		t.Errorf("significant: %v, want %v", significant, want)
	}
}
