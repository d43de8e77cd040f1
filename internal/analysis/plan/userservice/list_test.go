package userservice_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
	"spillway/internal/testutil/must"
)

func named(name string, req plan.Request) plan.Request {
	req.Name, req.Stacks, req.Queues = name, 1, 1
	return req
}

func countOf(t *testing.T, p *plan.Plan) int {
	t.Helper()
	return must.Get(strconv.Atoi(p.Settings[slices.IndexFunc(p.Settings, plan.Setting.IsCount)].Value))(t)
}

// tens are the runs of a service whose instances handle 10 msg/s each.
func tens(t *testing.T) []model.Run {
	t.Helper()
	return []model.Run{fleetRun(t, 1, 10), fleetRun(t, 8, 80)}
}

func surgeOf(t *testing.T) plan.Request {
	t.Helper()
	return named("surge", plan.Request{Rate: 10, Peak: 60, PeakFor: time.Hour, SLOs: plantest.SLO(t, "age<15m")})
}

func TestSpare_isAddedToEveryCount(t *testing.T) {
	t.Parallel()
	req := surgeOf(t)
	without := planFleet(t, req, tens(t)...)
	req.Spare = 2
	with := planFleet(t, req, tens(t)...)

	if !with.Met || countOf(t, with.Plan) != countOf(t, without.Plan)+2 || *with.Connections != *without.Connections+2*3 {
		t.Errorf("with two spare:\n%s\nwithout:\n%s", plantest.Text(with.Plan), plantest.Text(without.Plan))
	}
	if got, was := with.Fleet.Scaler, without.Fleet.Scaler; got.Min != was.Min+2 || got.Max != was.Max+2 {
		t.Errorf("the rule is %+v, and was %+v", got, was)
	}

	steady := planFleet(t, named("", plan.Request{Rate: 25, Spare: 1}), tens(t)...)
	if run := must.Get(steady.NewCheck(0))(t); countOf(t, steady.Plan) != 4 || run.Profile.Service.Count != 3 {
		t.Errorf("%d instances, of which %d are verified; want 4 and 3", countOf(t, steady.Plan), run.Profile.Service.Count)
	}
}

func TestBuildAll_hasOneCountAndOneRule(t *testing.T) {
	t.Parallel()
	runs := tens(t)
	list := must.Get(userservice.BuildAll([]plan.Request{named("day", plan.Request{Rate: 25, Spare: 1}), surgeOf(t)}, runs[0].Profile, runs))(t)
	plantest.WantText(t, list.Plan, "MET  For both scenarios, 6 instances are enough", "service.count: surge", "Autoscaler 4 to 6")
}

func TestBuildAll_takesTheRetriesOfTheOutage(t *testing.T) {
	t.Parallel()
	runs := []model.Run{saturated(t), retrying(t, "two", 1000, 400, "service.count=2"), shortOutage(t)}
	reqs := []plan.Request{named("day", plan.Request{Rate: 300}), named("outage", plan.Request{Rate: 20, Outage: 200 * time.Second, OutageOf: model.OfDependency})}
	list := must.Get(userservice.BuildAll(reqs, runs[0].Profile, runs))(t)
	plantest.WantText(t, list.Plan, "MET  For both scenarios, 2 instances are enough with 6 attempts", "retry.attempts: outage; service.count: day")

	check := must.Get(userservice.Check(reqs, runs[0].Profile, runs))(t)
	plantest.WantText(t, check.Plan, "MISSED  The settings miss 2 of 2 scenarios", "--set retry.attempts=6 --set service.count=2")
	plantest.Near(t, "the load that one instance takes", 300*check.Scenarios[0].Headroom.Factor, 200, 0.06)
	plantest.Near(t, "the outage that is survived", 200*check.Scenarios[1].Headroom.Factor, 130, 0.05)
}

func TestCheck_missesIfNoInstanceIsLeft(t *testing.T) {
	t.Parallel()
	runs := tens(t)
	check := must.Get(userservice.Check([]plan.Request{named("day", plan.Request{Rate: 5, Spare: 1})}, runs[0].Profile, runs))(t)
	plantest.WantText(t, check.Plan, "MISSED", "nothing is handled once 1 of 1 are lost", "--set service.count=2")
	if h := check.Scenarios[0].Headroom; h.Factor != 0 {
		t.Errorf("its headroom is %v", h.Factor)
	}
}
