package plandoc_test

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/report/plandoc"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func outagePlan(t *testing.T) *plan.Plan {
	t.Helper()
	p := new(plan.Plan)
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile("../../analysis/plan/builtin/testdata/outage.json"))(t), p))
	return p
}

func wantOnScreen(t *testing.T, p *plan.Plan, wants ...string) {
	t.Helper()
	screen := plantest.Screen(p, 80)
	for _, want := range wants {
		if !strings.Contains(strings.Join(strings.Fields(screen), " "), want) {
			t.Errorf("no %q in\n%s", want, screen)
		}
	}
}

func TestPlan_verifiedOutage(t *testing.T) {
	t.Parallel()
	p := outagePlan(t)
	p.Verification = &plan.Verification{Directory: "verify", Run: "a tenth of the outage", Met: true, Rows: []plan.Comparison{
		{Path: model.OldestPath, Predicted: new(88.0), Measured: new(80.0), Unsure: "it rests on few messages"},
		{Path: model.StormPath, Predicted: new(700.0)},
	}}
	documenttest.Golden(t, "outage.txt", plandoc.Plan(p, document.Folder{}))
}

func TestPlan_fullScreenKeepsWhatTheCurrentSettingsPark(t *testing.T) {
	t.Parallel()
	p := outagePlan(t)
	p.Asked.OutageSeconds = 0
	p.Retries = nil
	p.Notes = slices.Repeat([]string{strings.Repeat("a long note ", 20)}, 30)
	p.Before = &plan.Baseline{RetryRow: plan.RetryRow{Simulated: model.Figures{Parked: new(28688.0)}}}

	wantOnScreen(t, p, "Messages parked 28,688, missed 0 = 0 met", "the current settings park 28,688 messages", "--set workers.count=12 ")
}

func TestPlan_saysWhyItWasNotVerified(t *testing.T) {
	t.Parallel()
	p := outagePlan(t)
	p.Unverified = &plan.Unverified{Why: "the hypervisor took 30 % of the CPU time"}
	wantOnScreen(t, p, "; NOT VERIFIED, the run is invalid", "the hypervisor took 30 %")
}

func TestPlan_drawsALimitOnlyOnItsOwnFigure(t *testing.T) {
	t.Parallel()
	for expression, want := range map[string]float64{model.OldestPath + "<2s": 2, model.P99Path + "<2s": 0, model.DrainPath + "<2s": 0} {
		p := outagePlan(t)
		p.Objectives = []result.ThresholdOutcome{{Expression: expression}}
		p.Scenario.Timeline = []plan.Moment{{}, {Seconds: 1}}

		blocks := plandoc.Plan(p, document.Folder{}).Sections[0].Blocks
		if got := blocks[len(blocks)-1].(document.Timeline).Panels[0].Limit; got != want {
			t.Errorf("with %s, the oldest age has a limit of %v", expression, got)
		}
	}
}
