package userservice_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// planCase is a question with its runs, and its verdict followed by texts of the answer.
type planCase struct {
	req  plan.Request
	runs []model.Run
	says []string
}

func checkCases(t *testing.T, cases map[string]planCase) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.req.Stacks = 1
			c.req.Queues = 1
			made := planFleet(t, c.req, c.runs...)
			if plantest.WantText(t, made.Plan, c.says...); made.Verdict() != c.says[0] {
				t.Errorf("the verdict is %s", made.Verdict())
			}
		})
	}
}

// peak asks for a rate for two hours, without an outage.
func peak(t *testing.T, rate float64, age string) plan.Request {
	t.Helper()
	return plan.Request{Rate: rate / 5, Peak: rate, PeakFor: 2 * time.Hour, SLOs: plantest.SLO(t, model.OldestPath+"<"+age), Stacks: 1, Queues: 1}
}

func changed(runs []model.Run, change func(*result.Result)) []model.Run {
	for _, r := range runs {
		change(r.Result)
	}
	return runs
}

// again gives a run the id of a repetition.
func again(r model.Run) model.Run {
	r.Result.Run.ID += "-again"
	return r
}

// cutOff returns runs that handled 300 of 20,000 messages, of which some still wait for their retry.
func cutOff(t *testing.T, waiting int64, sets ...string) []model.Run {
	t.Helper()
	sets = append(sets, "service.env.R='{{retry_delays_ms}} {{retry_attempts}}'", "topology.tiers=[30s, 5m, 30m]", "retry.attempts=4")
	return changed([]model.Run{fleetRun(t, 1, 22, sets...), fleetRun(t, 2, 44, sets...)}, func(r *result.Result) {
		r.Messages = result.Messages{Offered: 20_000, QueuedAtEnd: 19_700 + waiting, Queues: []result.QueueAtEnd{{Role: result.RoleRetry, Messages: waiting}}}
		r.Service.Consumers[0].Acked = 300
	})
}

// At 1 %, about 22 of 216,000 messages fail twice, and wait for 5.5 minutes.
func TestFailures_comeFromHandledMessagesAndWaitingRetries(t *testing.T) {
	t.Parallel()
	checkCases(t, map[string]planCase{
		"as the profile says": {peak(t, 30, "2m"), cutOff(t, 4, "service.dependency.down=0.01"), []string{"MISSED", "expected 5 min 30 s"}},
		"of its own":          {peak(t, 30, "2m"), cutOff(t, 3), []string{"MISSED", "1.0 % of the attempts failed", "expected 5 min 30 s"}},
		"none":                {peak(t, 30, "2m"), cutOff(t, 0), []string{"MET", "MET  2 instances are enough: "}},
		"a third by bad luck": {peak(t, 30, "10m"), cutOff(t, 3, "service.dependency.down=0.01"), []string{"UNDECIDED", "at the pessimistic end of the range", "expected 35 min 3"}},
	})
}

// If it is 10 % slower, one instance lets a backlog of 12 minutes grow. A message that fails waits in it twice, or more often.
func TestFailures_waitInTheBacklogAgain(t *testing.T) {
	t.Parallel()
	failing := func(publishes ...result.ServicePublishes) []model.Run {
		const fails = "service.dependency.down=0.01"
		return changed([]model.Run{fleetRun(t, 1, 100, fails), fleetRun(t, 2, 200, fails)}, func(r *result.Result) {
			r.Service.Publishes = publishes
			r.Service.Path.Retry = nil
		})
	}
	checkCases(t, map[string]planCase{
		"retried in its process": {peak(t, 100, "15m"), failing(), []string{"MET", "MET  1 instance is enough: "}},
		"published again":        {peak(t, 100, "15m"), failing(result.ServicePublishes{RoutingKey: "orders", Published: 3}), []string{"MET", "MET  2 instances are enough: "}},
	})
}

func TestQueueLimits(t *testing.T) {
	t.Parallel()
	limited := func(limits result.QueueLimits, outage model.Run) []model.Run {
		runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 8, 800), outage}
		return changed(runs, func(r *result.Result) { r.Service.Path = &result.MessagePath{BodyBytes: 600, Limits: &limits} })
	}
	requeued := func(times int) model.Run {
		r := blocked(t, 20)
		r.Result.Service.Attempts.Retries = slices.Repeat([]result.ServiceRetry{{Messages: 10}}, times)
		r.Result.Service.Consumers[0].Requeued = int64(10 * times)
		return r
	}
	onVersion := func(version string, runs []model.Run) []model.Run {
		return changed(runs, func(r *result.Result) { r.Environment.Broker.Version = version })
	}
	quorum := result.QueueLimits{DeliveryLimit: new(int64(20))}
	warned := blocked(t, 20)
	warned.Result.Findings = []result.Finding{{Code: result.CodeUnscaledTimer, What: "the TTL of queue \"orders\" is 60 s"}}
	longOutage := blackFriday(t, func(r *plan.Request) {
		r.Outage = 40 * time.Minute
		r.SLOs = plantest.SLO(t, model.OldestPath+"<1h")
	})
	ttl := result.QueueLimits{TTLSeconds: 300}
	checkCases(t, map[string]planCase{
		"a TTL below the outage":    {blackFriday(t, nil), limited(ttl, blocked(t, 20)), []string{"MISSED", "messages expire at the work queue's TTL of 5 min"}},
		"a TTL below the objective": {peak(t, 540, "30m"), limited(ttl, blocked(t, 20)), []string{"MET", "MET  6 instances are enough: "}},
		"no TTL":                    {peak(t, 540, "30m"), limited(result.QueueLimits{}, blocked(t, 20)), []string{"MET", "MET  5 instances are enough: "}},
		"a TTL and a backlog":       {plan.Request{Backlog: 90_000}, limited(ttl, blocked(t, 20)), []string{"MET", "service.count=4 "}},
		"a length":                  {blackFriday(t, nil), limited(result.QueueLimits{MaxLength: new(int64(100_000))}, blocked(t, 20)), []string{"MISSED", "maximum length of 100,000"}},
		"a length in bytes":         {blackFriday(t, nil), limited(result.QueueLimits{MaxLengthBytes: new(int64(6e6))}, blocked(t, 20)), []string{"MISSED", "maximum length of 10,000"}},
		"requeues that count":       {blackFriday(t, nil), onVersion("4.2.5", limited(quorum, requeued(10))), []string{"MISSED", "about 300 times", "delivery limit of 20"}},
		"requeues that may count":   {blackFriday(t, nil), onVersion("4.3.6", limited(quorum, requeued(10))), []string{"UNDECIDED", "if the broker counts its requeues"}},
		"requeues that did not":     {blackFriday(t, nil), onVersion("4.3.6", limited(quorum, requeued(40))), []string{"MET"}},
		"a consumer timeout":        {longOutage, limited(result.QueueLimits{}, blocked(t, 20)), []string{"UNDECIDED", "takes them back after 30 min"}},
		"a longer one":              {longOutage, limited(result.QueueLimits{ConsumerTimeoutSeconds: 7200}, blocked(t, 20)), []string{"MET"}},
		"a queue without one":       {longOutage, limited(result.QueueLimits{NoConsumerTimeout: true}, blocked(t, 20)), []string{"MET", "would have one before RabbitMQ 4.3"}},
		"a run's warning":           {blackFriday(t, nil), limited(result.QueueLimits{}, warned), []string{"UNDECIDED", "run blocked warns: the TTL of queue"}},
	})
}

func TestCeilings(t *testing.T) {
	t.Parallel()
	capped := func(count int, handled, slotsBusy float64) model.Run {
		r := fleetRun(t, count, handled, "service.dependency={time: 100ms, slots: 4}")
		if slotsBusy > 0 {
			r.Result.Utilization.DependencySlots = &slotsBusy
		}
		return r
	}
	kafka := func(partitions int, counts ...int) (runs []model.Run) {
		for _, n := range counts {
			handled := 9 * float64(min(n, max(partitions, 6)))
			r := serviceRun(t, n, 2*handled, handled, profile.Set{Path: "broker", Value: "kafka"}, profile.Set{Path: "message", Value: "{body: order.json}"},
				profile.Set{Path: "kafka.partitions", Value: strconv.Itoa(partitions)})
			runs = append(runs, r)
		}
		return runs
	}
	flat := []model.Run{fleetRun(t, 1, 8), fleetRun(t, 2, 16), fleetRun(t, 16, 36), again(fleetRun(t, 16, 35))}
	given := peak(t, 35, "15m")
	given.Instances = 4
	checkCases(t, map[string]planCase{
		"a dependency":                        {peak(t, 200, "15m"), []model.Run{capped(1, 9, 0.225), capped(2, 18, 0.45)}, []string{"MISSED", "the dependency takes 40 calls/s (4 slots of 100 ms), which allows 40 msg/s"}},
		"a given count that may scale better": {given, []model.Run{fleetRun(t, 1, 12), fleetRun(t, 2, 19.5), fleetRun(t, 3, 24)}, []string{"UNDECIDED", "no run shows the capacity of 4 instances"}},
		"a disturbed dependency":              {peak(t, 30, "15m"), []model.Run{capped(1, 9, 0.225), capped(2, 10, 0.46), again(capped(2, 18, 0.45))}, []string{"UNDECIDED", "4 instances may be enough"}},
		"noise between two counts":            {peak(t, 100, "15m"), []model.Run{fleetRun(t, 1, 9), fleetRun(t, 5, 47), fleetRun(t, 6, 50)}, []string{"UNDECIDED", "beyond the 6 that ran adds 8.20 msg/s"}},
		"two calls for each message":          {peak(t, 30, "15m"), []model.Run{capped(1, 4.5, 0.225), capped(2, 9, 0.45)}, []string{"MISSED", "which allows 20 msg/s"}},
		"in an earlier release":               {peak(t, 200, "15m"), []model.Run{capped(1, 8, 0), capped(2, 16, 0), capped(16, 36, 0), again(capped(16, 36, 0))}, []string{"MISSED", "the dependency takes 40 calls/s"}},
		"a limit without a name":              {peak(t, 200, "15m"), flat, []string{"UNDECIDED", "Another run is needed", "has flattened at 36 msg/s with 16 instances"}},
		"and a run between":                   {peak(t, 200, "15m"), append(slices.Clone(flat), fleetRun(t, 6, 35.5), again(fleetRun(t, 6, 35))), []string{"MISSED", "6 handled 35.5 msg/s, and 16 handled 36 msg/s"}},
		"below it":                            {peak(t, 30, "15m"), flat, []string{"MET", "12 instances without an outage (interpolated)", "a run with service.count=4 may show that to be enough"}},
		"the busiest consumer":                {peak(t, 35, "15m"), kafka(6, 1, 2, 6), []string{"MET", "MET  6 instances are enough: ", "each of the 6 partitions has an instance"}},
		"four for six partitions":             {given, kafka(6, 1, 2, 6), []string{"MISSED", "With 4 instances"}},
		"too few partitions":                  {peak(t, 1000, "15m"), kafka(6, 1, 2, 12), []string{"MISSED", "kafka.partitions=6", "needs 110 partitions and instances"}},
		"idle consumers":                      {plan.Request{Rate: 45}, kafka(6, 1, 2, 12), []string{"MET", "service.count=6 ", "83 %"}},
		"a partition for each":                {peak(t, 35, "15m"), kafka(0, 1, 2, 5), []string{"MET", "a multiple of 4 partitions"}},
		"runs that differ":                    {plan.Request{Rate: 250}, []model.Run{serviceRun(t, 1, 500, 100), serviceRun(t, 4, 500, 400), serviceRun(t, 4, 600, 300)}, []string{"MET", "service.count=3 ", "10 % slower"}},
		"a rate within the noise":             {plan.Request{Rate: 32.5}, []model.Run{waitingFor(fleetRun(t, 1, 33), result.BottleneckLock, "Lock", "advisory")}, []string{"UNDECIDED", "do not keep up with 32.5 msg/s"}},
	})
}

func TestNextProbe_measuresBetweenThePoints(t *testing.T) {
	t.Parallel()
	runs := []model.Run{fleetRun(t, 1, 8), fleetRun(t, 2, 16), fleetRun(t, 16, 36), again(fleetRun(t, 16, 35))}
	for rate, want := range map[float64]string{30: "the capacity of 4 instances", 200: "the capacity of 6 instances"} {
		if probe := userservice.NextProbe(runs[0].Profile, runs, planFleet(t, peak(t, rate, "15m"), runs...)); probe.Purpose != want {
			t.Errorf("a peak of %v measures %s, want %s", rate, probe.Purpose, want)
		}
	}
}

func TestNextProbe_reachesEveryTypeOfMessage(t *testing.T) {
	t.Parallel()
	const types = "message.versions=[{body: a.json}, {body: b.json}, {body: c.json}]"
	runs := []model.Run{fleetRun(t, 1, 8, types, "load.aggregates.open=8")}
	probe := userservice.NextProbe(runs[0].Profile, runs, planFleet(t, peak(t, 10, "15m"), runs...))
	if !slices.Contains(probe.Sets, "load.aggregates.open=20") { // 240 messages are four rounds of 3 x 20
		t.Errorf("the second run has %q", probe.Sets)
	}
	if made := planFleet(t, peak(t, 10, "15m"), append(runs, fleetRun(t, 2, 16, types, "load.aggregates.open=20"))...); !made.Met {
		t.Errorf("with it, the plan is %s: %s", made.Verdict(), made.Certainty.Excluded)
	}
}

// With 480 msg/s, the oldest age is the objective. Five instances of 97 msg/s are 1 % above that.
func TestFleet_rangeDecides(t *testing.T) {
	t.Parallel()
	five := blackFriday(t, func(r *plan.Request) { r.Instances = 5 })
	runs := func(each float64) []model.Run {
		return []model.Run{fleetRun(t, 1, each), fleetRun(t, 5, 5*each), blocked(t, 20)}
	}
	checkCases(t, map[string]planCase{
		"throughout":      {five, runs(102), []string{"MET", "5 instances with the outage (measured)", "Utilization", "98 %", "one instance fewer: at the pessimistic end (4 % slower), oldest age 4"}},
		"in the middle":   {five, runs(97), []string{"UNDECIDED", "5 instances may be enough", "at the pessimistic end of the range"}},
		"at the good end": {five, runs(94), []string{"UNDECIDED", "at the pessimistic end of the range"}},
		"nowhere":         {five, runs(90), []string{"MISSED", "With 5 instances"}},
	})
}

func TestFleet_namesTheOutageThatBreaksIt(t *testing.T) {
	t.Parallel()
	req := blackFriday(t, nil)
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 8, 800), blocked(t, 20)}
	longest := *planFleet(t, req, runs...).LongestOutageSeconds
	plantest.Near(t, "longest outage, in which the first message waits for the objective", longest, 900, 0.04)
	req.Instances = 6
	req.Outage = time.Duration(longest) * time.Second
	if made := planFleet(t, req, runs...); !made.Met {
		t.Errorf("that outage is %s", made.Verdict())
	}
}

func TestVerification_doesNotRemoveAWarningAboutATimer(t *testing.T) {
	t.Parallel()
	runs := []model.Run{saturated(t), shortOutage(t)}
	runs[1].Result.Findings = []result.Finding{{Code: result.CodeUnscaledTimer, What: "the TTL would have expired messages"}}
	runs[1].Result.Service.Path = nil // as in an earlier release
	runs[0].Result.Service.Path = nil
	made := planOutage(t, plan.Request{Rate: 20, Outage: 100 * time.Second}, runs...)
	check := must.Get(made.NewCheck(0))(t)
	r := verificationRun(t, runs[0].Profile, check.Sets)
	r.OldestAge.Unsettled = &result.Age{Max: 130 * check.TimeScale}
	if check.Judge(r, "verify-01"); !made.Verification.Met || !strings.Contains(made.Undecided, "the TTL would have expired messages") {
		t.Errorf("%s %s, after %+v", made.Verdict(), made.Undecided, made.Verification)
	}
}
