//go:build all

package builtin_test

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/model"
	"spillway/internal/report/plantest"
)

func TestPlan_findsTheBurstOfAMonth(t *testing.T) {
	t.Parallel()
	rates := slices.Repeat([]float64{10}, 30*24*60)
	rates[20_000] = 200
	req := dependencyDown(0)
	req.Traffic = model.IntervalTraffic(rates, time.Minute, 0)
	req.SLOs = plantest.SLO(t, model.OldestPath+"<10m")
	made := planFour(t, req)
	plantest.Near(t, "parked today", *made.Retries[0].Simulated.Parked, 200*60+10*25, 0.03)
	plantest.Near(t, "start of the outage", *made.Scenario.OutageFromSeconds, 20_000*60, 0.001)
}

func TestPlan_outageOfADay(t *testing.T) {
	t.Parallel()
	req := dependencyDown(0)
	req.Outage = model.Day
	made := planFour(t, req)
	plantest.Near(t, "parked today", *made.Retries[0].Simulated.Parked, 10*(86_400-35), 0.01)
	plantest.Near(t, "backlog", *made.Simulated.BacklogMessages, 10*86_400, 0.01)
	plantest.WantText(t, made, "MET")
}
