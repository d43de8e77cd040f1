package userservice_test

import (
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
)

func retryQueue(name string, ttl time.Duration, length int64) result.RetryQueue {
	q := result.RetryQueue{Name: name, Limits: result.QueueLimits{TTLSeconds: ttl.Seconds()}, DeclaredTTLSeconds: ttl.Seconds()}
	if length > 0 {
		q.Limits.MaxLength = &length
	}
	return q
}

func withRetryQueues(runs []model.Run, queues ...result.RetryQueue) []model.Run {
	return changed(runs, func(r *result.Result) { r.Service.Path.RetryQueues = queues })
}

// statedOutage asks for 20 msg/s and an outage of 10 minutes. Its 12,000 messages pass the delays
// of 2 s and 10 s, and nearly all of them then wait in the last.
func statedOutage(t *testing.T) plan.Request {
	t.Helper()
	return plan.Request{
		Rate: 20, Outage: 10 * time.Minute, OutageOf: model.OfDependency, SLOs: plantest.SLO(t, model.OldestPath+"<40m"),
		StatedRetries: []string{"topology.tiers=[2s, 10s, 5m]", "retry.attempts=11"},
	}
}

func TestRetryQueueLimits_inAnOutage(t *testing.T) {
	t.Parallel()
	tiers := func(secondLength int64, last result.RetryQueue) []model.Run {
		return withRetryQueues([]model.Run{saturated(t)}, retryQueue("2s", 2*time.Second, 0), retryQueue("10s", 10*time.Second, secondLength), last)
	}
	lowered := retryQueue("5m", 5*time.Minute, 0)
	lowered.Limits.TTLSeconds = 30
	inBytes := retryQueue("5m", 5*time.Minute, 0)
	inBytes.Limits.MaxLengthBytes = new(int64(140))
	expiring := changed(withRetryQueues([]model.Run{saturated(t)}, retryQueue("wait", time.Minute, 0)), func(r *result.Result) {
		r.Service.Publishes = []result.ServicePublishes{{Expiring: true}, {Expiring: true}, {Expiring: true}}
	})
	outage := statedOutage(t)
	outage.Rate = 4 // 2,400 messages, of which 40 at a time wait for 10 s
	checkCases(t, map[string]planCase{
		"a full queue":             {outage, tiers(0, retryQueue("5m", 5*time.Minute, 100)), []string{"UNDECIDED", `retries would wait in queue "5m", whose maximum length is 100`}},
		"a length in bytes":        {outage, tiers(0, inBytes), []string{"UNDECIDED", "whose maximum length is 140"}},
		"room for all":             {outage, tiers(0, retryQueue("5m", 5*time.Minute, 2600)), []string{"MET"}},
		"room for its own delay":   {outage, tiers(100, retryQueue("5m", 5*time.Minute, 0)), []string{"MET"}},
		"no room for its own":      {outage, tiers(30, retryQueue("5m", 5*time.Minute, 0)), []string{"UNDECIDED", `queue "10s", whose maximum length is 30`}},
		"a queue of another delay": {outage, tiers(0, retryQueue("1m", time.Minute, 100)), []string{"UNDECIDED", `queue "1m", whose maximum length is 100`}},
		"a policy lowers the TTL":  {outage, tiers(0, lowered), []string{"UNDECIDED", `the TTL of queue "5m" ends a delay of 5 min after 30 s`}},
		"a TTL below an expiry":    {outage, expiring, []string{"UNDECIDED", `the TTL of queue "wait" ends a delay of 5 min after 1 min`}},
	})
}

// At 150 msg/s, 1 % of failures keep 45 messages in a delay of 30 s.
func TestRetryQueueLimits_inAFleet(t *testing.T) {
	t.Parallel()
	runs := func(length int64, sets ...string) []model.Run {
		return withRetryQueues([]model.Run{fleetRun(t, 1, 100, sets...), fleetRun(t, 8, 800, sets...)}, retryQueue("wait", 30*time.Second, length))
	}
	stated := func(req plan.Request, attempts string) plan.Request {
		req.StatedRetries = []string{"topology.tiers=[30s]", "retry.attempts=" + attempts}
		req.KeysSetByUser = []string{"service.dependency"}
		return req
	}
	const fails = "service.dependency.down=0.01"
	mayPark := stated(blackFriday(t, nil), "3")
	mayPark.SLOs = append(mayPark.SLOs, plantest.SLO(t, model.ParkedPath+"<1000000")...)
	smallParking := changed(runs(0), func(r *result.Result) {
		r.Service.Path.ParkingLimits = &result.QueueLimits{MaxLength: new(int64(1000))}
	})
	checkCases(t, map[string]planCase{
		"an outage":            {stated(blackFriday(t, nil), "40"), runs(10_000), []string{"UNDECIDED", "whose maximum length is 10,000"}},
		"chance failures":      {stated(peak(t, 150, "15m"), "40"), runs(50, fails), []string{"UNDECIDED", "whose maximum length is 50"}},
		"room for those":       {stated(peak(t, 150, "15m"), "40"), runs(100, fails), []string{"MET"}},
		"a full parking queue": {mayPark, smallParking, []string{"UNDECIDED", `would be parked in queue "parked", whose maximum length is 1,000`}},
	})
}
