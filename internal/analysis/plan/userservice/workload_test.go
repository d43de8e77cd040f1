package userservice_test

import (
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
)

// 80 messages arrive at once, every 10 s. With one instance of 100 msg/s, the last takes 0.8 s.
func TestRecordedArrivals_haveAMarginOfOneSecond(t *testing.T) {
	t.Parallel()
	var arrivals []time.Duration
	for i := range 80 * 12 {
		arrivals = append(arrivals, time.Duration(i/80)*10*time.Second)
	}
	ask := func(traffic *model.Traffic, age string) plan.Request {
		return plan.Request{Rate: traffic.Mean(), Traffic: traffic, Arrivals: "constant", SLOs: plantest.SLO(t, model.OldestPath+"<"+age)}
	}
	bursts := model.RecordedTraffic(arrivals, 0)
	averaged := model.IntervalTraffic([]float64{8, 9}, time.Minute, 0)
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 2, 200)}
	checkCases(t, map[string]planCase{
		"above the margin":   {ask(bursts, "2s"), runs, []string{"MET", "would be 1.02 s", "includes 1 s for shorter bursts"}},
		"within the margin":  {ask(bursts, "500ms"), runs, []string{"UNDECIDED", "it depends on bursts within a second"}},
		"below the handler":  {ask(bursts, "10ms"), runs, []string{"MISSED", "more instances do not help"}},
		"means of intervals": {ask(averaged, "500ms"), runs, []string{"MET"}},
	})
}

// The one instance handles 100 msg/s, so the backlog of the peak would take 16 years to drain.
func TestEndlessBacklog_isMissed(t *testing.T) {
	t.Parallel()
	req := plan.Request{Rate: 99, Peak: 300, PeakFor: 30 * model.Day, Instances: 1, SLOs: plantest.SLO(t, model.OldestPath+"<1m")}
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 2, 200)}
	checkCases(t, map[string]planCase{"a long peak": {req, runs, []string{"MISSED"}}})
}
