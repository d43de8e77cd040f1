package userservice_test

import (
	"fmt"
	"math"
	"math/rand/v2"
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

// withSeries gives a run a load with so many messages applied in each second, and a wait that grows.
func withSeries(r model.Run, growth float64, applied ...float64) model.Run {
	r.Series = &result.Series{Numbers: map[string][]float64{}, Texts: map[string][]string{"phase": slices.Repeat([]string{"load"}, len(applied))}}
	r.Series.Numbers["applied"] = applied
	for i := range applied {
		r.Series.Numbers[result.ElapsedColumn] = append(r.Series.Numbers[result.ElapsedColumn], float64(i+1))
		r.Series.Numbers["oldest_work_seconds"] = append(r.Series.Numbers["oldest_work_seconds"], growth*float64(i))
	}
	return r
}

func level(rate float64) []float64 { return slices.Repeat([]float64{rate}, 20) }

func TestThroughput(t *testing.T) {
	t.Parallel()
	one := fleetRun(t, 1, 5)
	thirteen := func(applied ...float64) []model.Run {
		return []model.Run{one, withSeries(fleetRun(t, 13, 26), 0.5, applied...)}
	}
	skewed := func(count int, handled, growth float64, sets ...profile.Set) model.Run {
		sets = append(sets, profile.Set{Path: "broker", Value: "kafka"}, profile.Set{Path: "kafka.partitions", Value: "6"},
			profile.Set{Path: "message", Value: "{body: order.json, key: a}"})
		return withSeries(serviceRun(t, count, 68, handled, sets...), growth, level(handled)...)
	}
	backlog := profile.Set{Path: "load.backlog", Value: "20000"}
	hot := []model.Run{skewed(3, 22.6, 1-14.0/68), skewed(6, 36.5, 1-19.0/68), again(skewed(6, 36.5, 1-19.0/68))}
	falling := make([]float64, 60)
	for i := range falling {
		falling[i] = 400 / math.Sqrt(float64(i+1))
	}
	uneven := slices.Repeat([]float64{10, 0, 2, 12, 9, 0, 0, 7}, 5)
	aging := func(broker string) []model.Run {
		sets := []profile.Set{{Path: "broker", Value: broker}, {Path: "message", Value: "{body: order.json}"}}
		return []model.Run{serviceRun(t, 1, 50, 10, sets...), serviceRun(t, 2, 50, 20, sets...), withSeries(serviceRun(t, 2, 17, 16.5, sets...), 0.3, level(16.5)...)}
	}
	checkCases(t, map[string]planCase{
		"a partition that lags a little":  {plan.Request{Rate: 17}, aging("kafka"), []string{"UNDECIDED", "they fell behind"}},
		"a retry that waits in its queue": {plan.Request{Rate: 17}, aging("jetstream"), []string{"MET", "service.count=2 "}},
		"a slow start":                    {plan.Request{Rate: 30}, thirteen(append([]float64{0, 3, 4, 5, 11, 20, 31}, level(65)...)...), []string{"MET", "service.count=7 ", "reached 65 msg/s"}},
		"a rate that still rises":         {plan.Request{Rate: 90}, thirteen(0, 3, 4, 5, 11, 15, 20, 26, 31, 35, 40, 44, 48), []string{"UNDECIDED", "21 instances may be enough"}},
		"a rate that still falls":         {plan.Request{Rate: 30}, thirteen(falling...), []string{"UNDECIDED", "did not reach a level rate"}},
		"but far above the rate":          {plan.Request{Rate: 0.2}, thirteen(falling...), []string{"MET", "service.count=1 ", "did not reach a level rate"}},
		"but far above the peak":          {peak(t, 0.2, "15m"), thirteen(falling...), []string{"MET", "did not reach a level rate"}},
		"but with a backlog":              {plan.Request{Rate: 0.2, Backlog: 1000}, thirteen(falling...), []string{"UNDECIDED", "did not reach a level rate"}},
		"a hot partition":                 {plan.Request{Rate: 25}, hot, []string{"MISSED", "each of the 6 partitions has an instance, and the busiest falls behind at 19 msg/s"}},
		"below its rate":                  {plan.Request{Rate: 10}, hot, []string{"MET", "service.count=3 "}},
		"partitions that a backlog hides": {plan.Request{Rate: 25}, []model.Run{skewed(3, 22.6, 1, backlog), skewed(6, 40, 1, backlog)},
			[]string{"UNDECIDED", "whether message.key makes one partition fall behind first"}},
		"a slow message": {peak(t, 1, "5s"), []model.Run{withSeries(one, 0.5, uneven...), withSeries(fleetRun(t, 2, 10), 0.5, level(10)...)},
			[]string{"UNDECIDED", "at the pessimistic end of the range"}},
		"a fast service on an uneven machine": {peak(t, 1, "1s"), []model.Run{withSeries(fleetRun(t, 1, 2000), 0.5, slices.Repeat([]float64{2100, 1900}, 10)...),
			withSeries(fleetRun(t, 2, 4000), 0.5, level(4000)...)}, []string{"MET"}},
		"no slow message": {peak(t, 1, "5s"), []model.Run{withSeries(one, 0.5, level(5)...), withSeries(fleetRun(t, 2, 10), 0.5, level(10)...)}, []string{"MET"}},
	})
}

func TestLatency_isThatOfASuccess(t *testing.T) {
	t.Parallel()
	failing := blocked(t, 20)
	failing.Result.Utilization = &result.Utilization{FastestAckSeconds: new(0.001)}
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 2, 200), failing}
	barely := retrying(t, "barely", 50, 50)
	barely.Result.Latency.Sojourn = &result.Latency{Count: 1e6, Min: 0.02, P50: 0.05, P90: 0.09, P95: 0.095, P99: 0.1, P999: 0.101, Max: 0.101}
	quick := fleetRun(t, 1, 100)
	quick.Result.Utilization.FastestAckSeconds = new(0.015)
	checkCases(t, map[string]planCase{
		"an ack without failures": {plan.Request{Rate: 1, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p99<10ms")}, []model.Run{quick, runs[1]},
			[]string{"MISSED", "the fastest message took 15.0 ms"}},
		"an age": {peak(t, 1, "10ms"), runs, []string{"MISSED"}},
		"one within the noise": {plan.Request{Rate: 50, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p99<102ms")}, append(runs[:2:2], barely),
			[]string{"UNDECIDED", "not if the times are 4 % longer"}},
		"a percentile": {plan.Request{Rate: 1, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p99<10ms")}, runs, []string{"MISSED", "the fastest message took 20.0 ms"}},
	})
}

// search makes the probes of a service with 10 msg/s for each instance up to a ceiling, whose p99 meets the objective
// from so many instances on. The load test with the number noisy misses it anyway.
func search(t *testing.T, req plan.Request, ceiling float64, enough, noisy int) (made *userservice.Answer, tried []string) {
	t.Helper()
	base := fleetRun(t, 1, 10).Profile
	var runs []model.Run
	for probe := userservice.NextProbe(base, nil, nil); probe != nil; probe = userservice.NextProbe(base, runs, made) {
		if len(runs) == userservice.MaxProbes {
			t.Fatalf("it still runs after %q", tried)
		}
		p := must.Get(model.WithSets(base, probe.Sets))(t)
		run := fleetRun(t, p.Service.Count, min(ceiling, 10*float64(p.Service.Count)))
		if !probe.Saturates {
			tried = append(tried, strconv.Itoa(p.Service.Count)+" for "+p.Load.Duration.String())
			run.Profile = p
			run.Result.Rates = result.Rates{Confirmed: &req.Rate, Applied: &req.Rate}
			run.Result.Latency.Sojourn = &result.Latency{Count: int64(req.Rate * p.Load.Duration.Seconds()), Min: 0.1, P50: 0.1, P90: 0.2, P95: 0.3, P99: 0.5, P999: 0.7, Max: 0.8}
			if p.Service.Count < enough || len(tried) == noisy {
				*run.Result.Latency.Sojourn = result.Latency{Count: 1200, Min: 0.1, P50: 1, P90: 3, P95: 3, P99: 3, P999: 3, Max: 3}
			}
		}
		run.Result.Run.ID = fmt.Sprint("run-", len(runs))
		runs = append(runs, run)
		made = planFleet(t, req, runs...)
	}
	return made, tried
}

func TestLoadTests(t *testing.T) {
	t.Parallel()
	steady := plan.Request{Rate: 40, Stacks: 1, Queues: 1}
	quick := steady
	quick.SLOs = plantest.SLO(t, "latency_seconds.sojourn.p99<2s")
	given := quick
	given.Instances = 6
	for name, row := range map[string]struct {
		req           plan.Request
		enough, noisy int
		want          string
	}{
		"no objective":      {steady, 0, 0, "MET service.count=5: 5 for 30s"},
		"a longer run":      {quick, 0, 0, "MET service.count=5: 5 for 30s, 5 for 1m30s"},
		"more instances":    {quick, 8, 0, "MET service.count=8: 5 for 30s, 6 for 30s, 7 for 30s, 9 for 30s, 9 for 59s, 8 for 59s"},
		"a noisy load test": {quick, 8, 4, "MET service.count=8: 5 for 30s, 6 for 30s, 7 for 30s, 9 for 30s, 13 for 30s, 13 for 48s, 11 for 48s, 10 for 48s, 8 for 48s, 8 for 1m4s"},
		"none that fit":     {quick, 17, 0, "UNDECIDED service.count=17: 5 for 30s, 6 for 30s, 7 for 30s, 9 for 30s, 13 for 30s, 16 for 30s"},
		"too few as given":  {given, 8, 0, "MISSED service.count=6: 6 for 30s, 6 for 30s"},
		"enough as given":   {given, 6, 1, "MET service.count=6: 6 for 30s, 6 for 30s, 6 for 1m18s"},
	} {
		made, tried := search(t, row.req, math.Inf(1), row.enough, row.noisy)
		if text := plantest.Text(made.Plan); made.Met && strings.Contains(text, "have not been run") {
			t.Errorf("%s: it denies its runs:\n%s", name, text)
		}
		if got := made.Verdict() + " " + made.Sets()[0] + ": " + strings.Join(tried, ", "); got != row.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, row.want)
		}
	}
}

// A rate of 40 msg/s has its margin only from a capacity of 46 msg/s on.
func TestLoadTests_belowACeiling(t *testing.T) {
	t.Parallel()
	req := plan.Request{Rate: 40, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p99<2s"), Stacks: 1, Queues: 1}
	for ceiling, want := range map[float64]string{
		44: "MET service.count=7: 6 for 30s, 7 for 30s, 7 for 1m10s",
		41: "UNDECIDED service.count=5: ", // no load test could tell
	} {
		made, tried := search(t, req, ceiling, 7, 0)
		if got := made.Verdict() + " " + made.Sets()[0] + ": " + strings.Join(tried, ", "); got != want {
			t.Errorf("ceiling %v:\n got %s\nwant %s", ceiling, got, want)
		}
	}
}

func TestPlateau_isConfirmedByTheSmallestRun(t *testing.T) {
	t.Parallel()
	upTo := func(ceiling float64, counts ...int) []model.Run {
		runs := []model.Run{fleetRun(t, 1, 9.5), fleetRun(t, 2, 19)}
		for _, n := range counts {
			rate := min(ceiling, 9.5*float64(n))
			runs = append(runs, fleetRun(t, n, rate), again(fleetRun(t, n, rate)))
		}
		return runs
	}
	for name, row := range map[string]struct {
		runs []model.Run
		want string
	}{
		"half may be as fast": {upTo(40, 6, 8), "UNDECIDED [service.count=4]"},
		"and it is":           {upTo(40, 4, 6, 8), "MISSED []"},
		"half is slower":      {upTo(45, 6, 8), "UNDECIDED [service.count=12]"},
		"twice adds nothing":  {upTo(45, 6, 8, 12), "MISSED []"},
	} {
		made := planFleet(t, plan.Request{Rate: 60, Stacks: 1, Queues: 1}, row.runs...)
		if got := fmt.Sprint(made.Verdict(), " ", made.MissingRunSets[:min(1, len(made.MissingRunSets))]); got != row.want {
			t.Errorf("%s: %s, want %s", name, got, row.want)
		}
	}
}

// With 3 instances, a fifth of the capacity is spare, so 4 s of lost work take 20 s to make up.
func TestLoadTest_outwaitsASlowStart(t *testing.T) {
	t.Parallel()
	for want, starts := range map[string][2]int{"load.warmup=32s": {5, 5}, "load.warmup=2s": {0, 5}} {
		var runs []model.Run
		for i, n := range []int{1, 3} {
			rate := 10 * float64(n)
			applied := slices.Concat(slices.Repeat([]float64{rate / 5}, 1+starts[i]), level(rate))
			runs = append(runs, withSeries(fleetRun(t, n, rate), 0.5, applied...))
		}
		made := planFleet(t, plan.Request{Rate: 24, Stacks: 1, Queues: 1}, runs...)
		if probe := userservice.NextProbe(runs[0].Profile, runs, made); !slices.Contains(probe.Sets, want) {
			t.Errorf("it runs %q, want %s", probe.Sets, want)
		}
		if check := must.Get(made.NewCheck(0))(t); !slices.Contains(check.Sets, want) {
			t.Errorf("it verifies with %q, want %s", check.Sets, want)
		}
	}
}

func TestMarkUnfinished(t *testing.T) {
	t.Parallel()
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 8, 800)}
	for want, req := range map[string]plan.Request{"3 instances at 200 msg/s": {Rate: 200, Stacks: 1, Queues: 1}, "the capacity of 5 instances": peak(t, 500, "15m")} {
		made := planFleet(t, req, runs...)
		if made.MarkUnfinished(userservice.NextProbe(runs[0].Profile, runs, made)); made.Met || made.Undecided != "no run has shown "+want {
			t.Errorf("%s: %s", made.Verdict(), made.Undecided)
		}
	}
}

func TestVerification_needsTheIntervalOfAPercentile(t *testing.T) {
	t.Parallel()
	runs := []model.Run{fleetRun(t, 1, 100), fleetRun(t, 4, 400)}
	req := plan.Request{Rate: 200, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p99<1s"), Stacks: 1, Queues: 1}
	for count, want := range map[int64]string{6000: "", 1000: "--verify-for 3m16s"} {
		made := planFleet(t, req, runs...)
		check := must.Get(made.NewCheck(30 * time.Second))(t)
		r := verificationRun(t, runs[0].Profile, check.Sets)
		r.Rates.Offered = new(200.0)
		r.Latency.Sojourn.Count = count
		if check.Judge(r, "verify-01"); made.Met != (want == "") || !strings.HasSuffix(made.Undecided, want) {
			t.Errorf("%d messages: %s %s", count, made.Verdict(), made.Undecided)
		}
	}
}

func TestInstances_aTrueRunNeverRaisesTheCount(t *testing.T) {
	t.Parallel()
	for seed := range uint64(40) {
		source := rand.New(rand.NewPCG(seed, 0))
		contention := 0.1 * source.Float64()
		capacity := func(n int) float64 { return 10 * float64(n) / (1 + contention*float64(n-1)) }
		runs := []model.Run{serviceRun(t, 1, 500, capacity(1)), serviceRun(t, 12, 500, capacity(12))}
		req := plan.Request{Rate: 0.8 * capacity(12) * (0.1 + 0.9*source.Float64()), Stacks: 1, Queues: 1}
		before := userservice.MaxRunInstances()
		for i := range 5 {
			made := planFleet(t, req, runs...)
			count := must.Get(strconv.Atoi(made.Settings[0].Value))(t)
			if !made.Met || count > before || capacity(count) < req.Rate {
				t.Fatalf("seed %d: %s with %d instances after %d, from %+v", seed, made.Verdict(), count, before, made.Instances)
			}
			before = count
			n := 1 + source.IntN(16)
			offered := capacity(n) * []float64{0.3, 0.9, 2}[source.IntN(3)]
			further := serviceRun(t, n, offered, min(offered, capacity(n)))
			further.Result.Run.ID = fmt.Sprint("further-", i)
			runs = append(runs, further)
		}
	}
}

func TestLoadTest_evenArrivalsProveNothingForRandomOnes(t *testing.T) {
	t.Parallel()
	request := func(arrivals string) plan.Request {
		return plan.Request{Rate: 50, Arrivals: arrivals, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p99<2s")}
	}
	runs := func(arrivals string) []model.Run {
		atRate := serviceRun(t, 1, 50, 50, profile.Set{Path: "load.arrivals", Value: arrivals})
		return []model.Run{serviceRun(t, 1, 500, 100), serviceRun(t, 4, 500, 400), atRate}
	}
	checkCases(t, map[string]planCase{
		"an even run for random arrivals":  {request("poisson"), runs("constant"), []string{"UNDECIDED", "no run at this rate and arrival pattern"}},
		"an even run for even arrivals":    {request("constant"), runs("constant"), []string{"MET"}},
		"a random run for random arrivals": {request("poisson"), runs("poisson"), []string{"MET"}},
	})
}

// One message in twenty takes a second whatever the count, so a p99 of 1.19 s needs a long run, and no more instances.
func TestLoadTests_lengthenRunForSlowHandler(t *testing.T) {
	t.Parallel()
	req := plan.Request{Rate: 100, SLOs: plantest.SLO(t, "latency_seconds.sojourn.p99<3s"), Stacks: 1, Queues: 1}
	runs := []model.Run{fleetRun(t, 1, 41.5), fleetRun(t, 2, 84.8), fleetRun(t, 3, 120)}
	base := runs[0].Profile
	made := planFleet(t, req, runs...)

	var tried []string
	for probe := userservice.NextProbe(base, runs, made); probe != nil && len(runs) < userservice.MaxProbes; probe = userservice.NextProbe(base, runs, made) {
		p := must.Get(model.WithSets(base, probe.Sets))(t)
		run := fleetRun(t, p.Service.Count, 40*float64(p.Service.Count))
		if !probe.Saturates {
			run.Profile = p
			run.Result.Rates = result.Rates{Confirmed: &req.Rate, Applied: &req.Rate}
			run.Result.Latency.Sojourn = &result.Latency{Count: int64(req.Rate * p.Load.Duration.Seconds()), Min: 0.02, P50: 0.03, P90: 0.3, P95: 1, P99: 1.19, P999: 1.5, Max: 1.6}
		}
		run.Result.Run.ID = fmt.Sprint("run-", len(runs))
		runs = append(runs, run)
		tried = append(tried, probe.Purpose)
		made = planFleet(t, req, runs...)
	}

	const want = "MET service.count=3: 3 instances at 100 msg/s; 3 instances at 100 msg/s for 5m39s, to confirm a percentile"
	if got := made.Verdict() + " " + made.Sets()[0] + ": " + strings.Join(tried, "; "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestThroughput_limitedBacklogIsNoCapacity(t *testing.T) {
	t.Parallel()
	limited := func(count int) model.Run {
		r := withSeries(serviceRun(t, count, 100, 100, profile.Set{Path: "load.backlog", Value: "55"}), 0, level(100)...)
		r.Result.Backlog = &result.Backlog{ToppedUp: true, RateLimited: true}
		r.Result.Messages.Queues = []result.QueueAtEnd{{Role: result.RoleWork}} // slow handlers leave their messages behind
		return r
	}
	filled := withSeries(serviceRun(t, 1, 100, 20, profile.Set{Path: "load.backlog", Value: "2000"}), 0, slices.Concat(level(0), level(0), level(100)[:6])...)
	filled.Series.Numbers["ready"] = slices.Repeat([]float64{500}, 46)
	filled.Result.Backlog = &result.Backlog{FillSeconds: 40, RateLimited: true}

	checkCases(t, map[string]planCase{
		"below the limit":      {plan.Request{Rate: 50}, []model.Run{limited(1), limited(2)}, []string{"MET", "service.count=1 "}},
		"above the limit":      {plan.Request{Rate: 300}, []model.Run{limited(1), limited(2)}, []string{"UNDECIDED", "the highest rate that any run reached"}},
		"the time of its fill": {plan.Request{Rate: 50}, []model.Run{filled, serviceRun(t, 2, 400, 200)}, []string{"MET", "service.count=1 ", "reached 100 msg/s"}},
	})
}
