package userservice_test

import (
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
)

func TestLongestOutage_needsARunWithAnOutage(t *testing.T) {
	t.Parallel()
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 8, 800)}
	parking := blocked(t, 5)
	parking.Result.Messages.Parked = 70
	partly := shortOutage(t)
	partly.Result.Service.Shortened = &result.ShortenedDelays{Expirations: 1, Incomplete: "the scale is too small"}
	oneDelay := statedOutage(t)
	oneDelay.StatedRetries = []string{"topology.tiers=[5m]", "retry.attempts=11"}
	for name, made := range map[string]*plan.Plan{
		"a peak":                       planFleet(t, peak(t, 500, "15m"), runs...).Plan,
		"a peak, and a run that parks": planFleet(t, peak(t, 500, "15m"), append(runs, parking)...).Plan,
		"a partly shortened run":       planOutage(t, oneDelay, saturated(t), partly).Plan,
		"stated delays":                planOutage(t, statedOutage(t), saturated(t)).Plan,
	} {
		if !made.Met || made.LongestOutageSeconds != nil {
			t.Errorf("%s:\n%s", name, plantest.Text(made))
		}
	}
}

// The objective alone would allow an outage of nearly an hour.
func TestLongestOutage_endsAtTheConsumerTimeout(t *testing.T) {
	t.Parallel()
	req := blackFriday(t, func(r *plan.Request) {
		r.SLOs = plantest.SLO(t, model.OldestPath+"<1h")
		r.Instances = 8
	})
	made := planFleet(t, req, fleetRun(t, 1, 100), fleetRun(t, 8, 800), blocked(t, 20))
	plantest.Near(t, "longest outage", *made.LongestOutageSeconds, result.DefaultConsumerTimeout.Seconds(), 0.04)
}

// At 20 msg/s, the last delay has 1,000 messages after 10 s and a further 50 s.
func TestLongestOutage_endsAtAFullRetryQueue(t *testing.T) {
	t.Parallel()
	runs := withRetryQueues([]model.Run{saturated(t), shortOutage(t)}, retryQueue("10s", 10*time.Second, 0), retryQueue("1m", time.Minute, 1000))
	made := planOutage(t, plan.Request{Rate: 20, Outage: 30 * time.Second}, runs...)
	plantest.Near(t, "longest outage", *made.LongestOutageSeconds, 60, 0.1)
}
