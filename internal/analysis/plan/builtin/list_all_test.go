//go:build all

package builtin_test

import (
	"slices"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
	"spillway/internal/testutil/must"
)

func TestBuildAll_namesWhatCannotBeMet(t *testing.T) {
	t.Parallel()
	impossible := outage()
	impossible.SLOs = plantest.SLO(t, "age<30s")
	wantVerdict(t, plannedForAll(t, tens(t), day(t), impossible), "MISSED", "No settings were found that meet the scenario outage")

	// Failures by chance need a short first delay, with which the retries of an outage exceed the limit. The breaker is ruled out.
	flaky := model.Scenario{Name: "flaky", Rate: 20, Conditions: []string{"workers.fail.transient=0.2"}, SLOs: plantest.SLO(t, "p99<4s")}
	calm := outage()
	calm.SLOs = plantest.SLO(t, "storm<70/s")
	calm.KeysSetByUser = []string{model.BreakerKey}
	flaky.KeysSetByUser = calm.KeysSetByUser
	both := plannedForAll(t, tens(t), flaky, calm)
	wantVerdict(t, both, "MISSED", "The scenarios flaky and outage contradict each other")
}

// Four workers handle 40 msg/s. A peak of a minute at P leaves a backlog of 60 (P - 40), which must be at most 400 for an
// age of 10 s, so P is 46.7.
func TestCheck_agreesWithArithmetic(t *testing.T) {
	t.Parallel()
	answer := checked(t, tens(t), day(t), surge(t), outage())
	wantVerdict(t, answer, "MISSED", "The settings miss 2 of 3 scenarios: surge, outage", "the outage parks")
	plantest.Near(t, "the peak that is survived", 60*answer.Scenarios[1].Headroom.Factor, 46.7, 0.08)
	plantest.Near(t, "the outage that is survived", 60*answer.Scenarios[2].Headroom.Factor, 6, 0.1)
	if h := answer.Scenarios[0].Headroom; h.Factor < 1.6 || h.Factor > 2 || len(answer.Settings) > 0 {
		t.Errorf("the day has a headroom of %v, and the check has the settings %v", h.Factor, answer.Settings)
	}

	fixed := must.Get(model.WithSets(tens(t), (&plan.Plan{Settings: answer.Fix}).Sets()))(t)
	if !checked(t, fixed, day(t), surge(t), outage()).Met || fixed.TotalHandlers() != 6 {
		t.Errorf("the fix has %d handlers, want 6 and every scenario met:\n%s", fixed.TotalHandlers(), plantest.Text(answer))
	}
	if i := slices.IndexFunc(answer.Fix, plan.Setting.IsCount); i < 0 || !slices.Equal(answer.Fix[i].DecidedBy, []string{"surge"}) {
		t.Errorf("the fix is %+v", answer.Fix)
	}
}

func TestCheck_appliesTheConditionsOfOnlyTheirScenario(t *testing.T) {
	t.Parallel()
	slow, lost, all, quota := day(t), day(t), day(t), day(t)
	slow.Name, slow.Slower = "slow", 2.2
	lost.Name, lost.Spare = "lost", 1
	all.Name, all.Spare = "all", 4
	quota.Name, quota.Conditions = "quota", []string{"workers.service.quota=10"}

	answer := checked(t, tens(t), slow, day(t), lost, all, quota)
	if got := answer.ScenarioNames((*plan.Plan).IsMissed); !slices.Equal(got, []string{"slow", "all", "quota"}) {
		t.Errorf("missed: %v\n%s", got, plantest.Text(answer))
	}
	plantest.Near(t, "the share of the headroom that three workers keep", answer.Scenarios[2].Headroom.Factor/answer.Scenarios[1].Headroom.Factor, 0.75, 0.06)
}
