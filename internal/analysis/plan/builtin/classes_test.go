package builtin_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/report/words"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

const (
	resetAge   = "classes.reset.oldest_age_seconds.unsettled.max"
	mailDrain  = "classes.mail.backlog.drain_seconds"
	campaign   = "load.classes.1.backlog=20000"
	ownQueues  = "topology.queues=[{name: urgent, classes: [reset]}, {name: bulk}]"
	priorities = "load.classes.0.priority=9"
)

// mail returns resets of 20 ms and mails of 45 ms, whose backlog only the measured run had. A commit adds 5 ms.
func mail(t *testing.T, sets ...string) *profile.Profile {
	t.Helper()
	return settings(t, append([]string{
		"load.warmup=0s", "inbox.strategy=transaction", "workers.count=2", "workers.concurrency=4", "workers.prefetch=200",
		"load.classes=[{name: reset, service: {mean: 20ms}}, {name: mail, share: 0, backlog: 100, service: {mean: 45ms}}]",
	}, sets...)...)
}

// mailRequest returns a request for 5 resets a second, in which the user has given the --set arguments.
func mailRequest(t *testing.T, sets []string, slos ...string) plan.Request {
	t.Helper()
	req := plan.Request{Rate: 5, Stacks: 1, Queues: 1}
	for _, set := range sets {
		key, _, _ := strings.Cut(set, "=")
		req.KeysSetByUser = append(req.KeysSetByUser, key)
	}
	for _, slo := range slos {
		req.SLOs = append(req.SLOs, plantest.SLO(t, slo)...)
	}
	return req
}

// fastServers returns the calibration from a run of mail's classes, in which a commit took 5 ms.
func fastServers(t *testing.T, more ...model.Run) *workermodel.Calibration {
	t.Helper()
	return calibrated(t, append([]model.Run{mailRun(t, "one", 1)}, more...)...)
}

func mailRun(t *testing.T, id string, slowdown float64) model.Run {
	t.Helper()
	r := plantest.Measured(id)
	r.Stages = &result.Stages{Database: result.Number(0.005 * slowdown)}
	r.Latency.Confirm.P50 *= slowdown
	return model.Run{Result: r, Profile: mail(t)}
}

func planMail(t *testing.T, sets []string, slos ...string) *plan.Plan {
	t.Helper()
	return planned(t, mailRequest(t, sets, slos...), mail(t, sets...), fastServers(t))
}

func says(t *testing.T, made *plan.Plan, verdict string, texts ...string) {
	t.Helper()
	all := strings.Join(strings.Fields(plantest.Text(made)), " ")
	if made.Offer != nil { // the text has its outcome between the label and the flags
		all += " Offer: " + words.SetFlags(made.Offer.Sets)
	}
	for _, text := range append(texts, "") {
		if made.Verdict() != verdict || (!strings.Contains(all, text) && !strings.Contains(all, verdict+" "+result.Capitalised(text))) {
			t.Fatalf("got %s, want %s and %q in\n%s", made.Verdict(), verdict, text, plantest.Text(made))
		}
	}
}

// 20,000 mails of 50 ms are 1,000 s of work, and 1,200 s if 20 % slower. Within 2 minutes, that takes 3 workers of 4 handlers.
func TestCampaign_fromOneQueueToPrioritiesToAQueueEach(t *testing.T) {
	t.Parallel()
	slos := []string{resetAge + "<2s", mailDrain + "<2m"}
	says(t, planMail(t, []string{campaign}, slos...), "MISSED", "while mail holds the handlers with its backlog", "Offer: --set load.classes.reset.priority=9")

	says(t, planMail(t, []string{campaign, priorities, "workers.prefetch=200", "workers.concurrency=4"}, slos...), "MISSED", "in the prefetch of 200", "Offer: --set workers.prefetch=")

	made := planMail(t, []string{campaign, priorities}, slos...)
	says(t, made, "MET", "20,000 of mail waiting", "Oldest-message age of reset", "drain time of mail")
	if number(t, made, "workers.count") != 3 || number(t, made, "workers.prefetch") > 8 {
		t.Errorf("with priorities: %v", made.Sets())
	}
	plantest.Near(t, "the current wait behind a prefetch", *made.Retries[0].Simulated.Classes["reset"].OldestAgeMaxSeconds, 196*0.05/4, 0.1)

	made = planMail(t, []string{campaign, ownQueues}, slos...)
	says(t, made, "MET", "urgent.workers.count=1 ", "bulk.workers.count=3 ")
	plantest.Near(t, "the drain time", *made.Simulated.Classes["mail"].DrainSeconds, 1000.0/12, 0.03)
	must.Get(model.WithSets(mail(t, ownQueues), made.Sets()))(t)
}

func TestCampaign_anOutageComesAtTheWorseMoment(t *testing.T) {
	t.Parallel()
	sets := []string{campaign, ownQueues, "topology.tiers=[20s]", "topology.jitter=false", "workers.count=3"}
	req := mailRequest(t, sets, resetAge+"<2s", mailDrain+"<3m")
	req.Outage = 45 * time.Second
	req.OutageOf = model.OfDependency
	req.Dependency = &profile.Fault{Kind: profile.FaultWorkersFail, Class: "mail", Fail: profile.Fail{Transient: 1}}
	made := planned(t, req, mail(t, sets...), fastServers(t))
	says(t, made, "MET", "only for mail")
	// The last mails fail as it begins, and succeed after three delays.
	plantest.Near(t, "the drain time", *made.Simulated.Classes["mail"].DrainSeconds, 1000.0/12+60, 0.03)
	if item := workermodel.FaultItem(&req.Scenario, 0, time.Second); !strings.Contains(item, "class: mail") {
		t.Errorf("a run would get the fault %s", item)
	}
}

func TestQuota_givesTheRateLimitAndTheEarliestTime(t *testing.T) {
	t.Parallel()
	sets := []string{campaign, ownQueues, "workers.service.quota=105"}
	if made := planMail(t, sets, mailDrain+"<5m"); !made.Met || number(t, made, "workers.rate_limit") != 105 {
		t.Errorf("below the quota:\n%s", plantest.Text(made))
	}
	says(t, planMail(t, sets, mailDrain+"<2m"), "MISSED", "the limit of workers.service.quota=105 is 105 msg/s with any number of workers, so mail drains in 3 min")
}

func TestQuota_burstsNeedNoRateLimit(t *testing.T) {
	t.Parallel()
	made := planMail(t, []string{"workers.service.quota=10"}, "classes.reset.latency_seconds.sojourn.p90<100ms")
	says(t, made, "MET", "would delay bursts")
	if slices.Contains(made.Sets(), "workers.rate_limit=10") {
		t.Errorf("got %v", made.Sets())
	}
}

func TestCalls_havePlans(t *testing.T) {
	t.Parallel()
	const inTransaction = "workers.service={mean: 95ms, in_transaction: true}"
	for name, row := range map[string]struct {
		rate    float64
		sets    []string
		verdict string
		says    string
	}{
		// A worker does 50 / 0.255 s, and 163 msg/s if 20 % slower.
		"a batch":       {300, []string{"workers.concurrency=1", "workers.service.mean=200ms", "workers.batch={size: 50, per_message: 1ms}"}, "MET", "workers.count=2"},
		"its prefetch":  {300, []string{"workers.concurrency=2", "workers.service.mean=200ms", "workers.batch.size=50"}, "MET", "workers.prefetch=100"},
		"a poisoned":    {100, []string{"workers.batch.size=50", "workers.fail.permanent=0.01"}, "MET", "on_failure=each"},
		"above a quota": {60, []string{"workers.service.quota=50"}, "MISSED", "the limit of workers.service.quota=50 is 50"},
		"above a pool":  {110, []string{inTransaction, "workers.pool_size=10"}, "MET", "workers.pool_size=0"},
		"below a pool":  {60, []string{inTransaction, "workers.pool_size=10"}, "MET", "all connections of the shared pool are in use"},
		"a hot row":     {30, []string{inTransaction, "load.sku_draw.hot_share=0.5"}, "MISSED", "the limit of the busiest stock row is 20"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := settings(t, append([]string{"inbox.strategy=transaction"}, row.sets...)...)
			says(t, planned(t, plan.Request{Rate: row.rate}, p, fastServers(t)), row.verdict, row.says)
		})
	}
}

func TestClasses_haveObjectivesInEveryQuestion(t *testing.T) {
	t.Parallel()
	sets := []string{priorities, "load.classes.1.share=9"}
	for name, change := range map[string]func(*plan.Request){
		"a rate":    func(*plan.Request) {},
		"a peak":    func(r *plan.Request) { r.Peak, r.PeakFor = 400, time.Minute },
		"a backlog": func(r *plan.Request) { r.Backlog = 5000 },
		"an outage": func(r *plan.Request) { r.Outage = 5 * time.Second },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			req := mailRequest(t, sets, resetAge+"<1m", "classes.mail.oldest_age_seconds.unsettled.max<2m", "classes.mail.messages.parked==0")
			req.Rate = 100
			change(&req)
			made := planned(t, req, mail(t, sets...), fastServers(t))
			says(t, made, "MET", "Oldest-message age of reset", "Messages parked of mail")
			if c := made.Simulated.Classes; req.Outage == 0 && !(*c["reset"].OldestAgeMaxSeconds < *c["mail"].OldestAgeMaxSeconds) {
				t.Errorf("the priority does not act:\n%s", plantest.Text(made))
			}
		})
	}
}

func TestClasses_badQuestionsGetOneSentence(t *testing.T) {
	t.Parallel()
	for want, row := range map[string]struct {
		slo    string
		sets   []string
		change func(*plan.Request)
	}{
		`"other" is no class; load.classes has reset, mail`:      {slo: "classes.other.messages.parked==0"},
		"mail gets no message":                                   {slo: mailDrain + "<1m"},
		"needs a backlog":                                        {slo: "classes.reset.backlog.drain_seconds<1m"},
		"--queues cannot be combined with topology.queues":       {resetAge + "<1s", []string{ownQueues}, func(r *plan.Request) { r.Queues = 2 }},
		"the backlog of a class cannot be combined with varying": {resetAge + "<1s", []string{campaign}, func(r *plan.Request) { r.Day = []float64{1} }},
	} {
		req := mailRequest(t, row.sets, row.slo)
		if row.change != nil {
			row.change(&req)
		}
		if err := builtin.CheckRequest(&req, mail(t, row.sets...)); !errors.Is(err, model.ErrRequest) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestClasses_whatNoRunOrSampleShowsIsUndecided(t *testing.T) {
	t.Parallel()
	withoutMail := planMail(t, nil, resetAge+"<1s")
	says(t, withoutMail, "MET", "mail gets no message")
	must.Get(builtin.NewCheck(withoutMail, mailRequest(t, nil, resetAge+"<1s"), mail(t), fastServers(t), 0))(t)
	says(t, planMail(t, []string{"load.classes=[{name: x}]"}), "UNDECIDED", "no run had the classes x")
	says(t, planMail(t, []string{"topology.queues=[{name: all, count: 20}]"}), "UNDECIDED", "no run had more than 1", "cost of 20 queues is not modelled")
	for _, share := range []string{"0.0001", "0.0000001"} {
		rare := planMail(t, []string{"load.classes.1.share=" + share}, "classes.mail.latency_seconds.sojourn.p99<1s")
		says(t, rare, "UNDECIDED", "too few to judge classes.mail")
	}
	old := mailRun(t, "old", 1)
	old.Result.Environment.Broker.Version = "4.1.0"
	says(t, planned(t, mailRequest(t, nil), mail(t, priorities), calibrated(t, old)), "UNDECIDED", "strict priorities")
}

// The run has a part of the campaign. Its drain time is scaled up, and the wait of a reset is not.
func TestCampaign_isVerifiedInPart(t *testing.T) {
	t.Parallel()
	sets := []string{campaign, ownQueues}
	req := mailRequest(t, sets, resetAge+"<2s", mailDrain+"<2m")
	for name, row := range map[string]struct {
		slowdown, resetAge float64
		hasResets          bool
		verdict            string
	}{
		"as predicted": {1, 1.5, true, "MET"},
		"slow mails":   {1.5, 0.1, true, "MISSED"},
		"slow resets":  {1, 2.5, true, "MISSED"},
		"disturbed":    {1.5, 2.5, true, "UNDECIDED"},
		"aged backlog": {1, 2.5, true, "UNDECIDED"},
		"no reset":     {1, 0, false, "UNDECIDED"},
	} {
		p := mail(t, sets...)
		made := planned(t, req, p, fastServers(t))
		check := must.Get(builtin.NewCheck(made, req, p, fastServers(t), 10*time.Second))(t)
		plantest.Near(t, "the backlog of the run", float64(check.Profile.Load.Classes[1].Backlog), 2400, 0.05)
		r := must.Get(workermodel.Simulate(check.Profile, fastServers(t), 0, model.SearchEvents))(t).Result
		*r.Classes["mail"].Backlog.DrainSeconds *= row.slowdown
		r.Classes["reset"].OldestAge.Unsettled.Max = row.resetAge
		if name == "disturbed" {
			r.Process.OthersShareOfMachine = new(0.9)
			check.Profile.Expect.BusyMachine = true
		}
		if name == "aged backlog" {
			r.Backlog = &result.Backlog{RateLimited: true}
		}
		if !row.hasResets {
			r.Classes["reset"] = nil
		}
		if check.Judge(r, "verify-01"); made.Verdict() != row.verdict {
			t.Errorf("%s: got\n%s", name, plantest.Text(made))
		}
	}
}

// drawMail returns a profile with two classes that share nothing but, perhaps, their queue.
func drawMail(t *testing.T, source *rand.Rand, rate float64, workers int) *profile.Profile {
	t.Helper()
	sets := []string{
		"load.classes.1.backlog=0", fmt.Sprint("load.classes.1.share=", 1+source.IntN(4)), "load.arrivals=poisson", "load.duration=4m", "seed=1",
		fmt.Sprint("workers.prefetch=", 4+source.IntN(60)), "load.classes.1.service.distribution=" + []string{"fixed", "exponential"}[source.IntN(2)],
		fmt.Sprint("load.rate=", rate), fmt.Sprint("workers.count=", workers),
	}
	return mail(t, append(sets, []string{priorities, ownQueues, "name=plain"}[source.IntN(3)])...)
}

func TestLaw_moreWorkersOrALowerRateMakeNoClassWorse(t *testing.T) {
	t.Parallel()
	for seed := range uint64(12) {
		forecast := func(rate float64, workers int) *result.Result {
			p := drawMail(t, rand.New(rand.NewPCG(seed, 124)), rate, workers)
			return must.Get(workermodel.Simulate(p, fastServers(t), 0, model.SearchEvents))(t).Result
		}
		rate := 60 + 15*float64(seed)
		base := forecast(rate, 2)
		for what, easier := range map[string]*result.Result{"more workers": forecast(rate, 3), "a lower rate": forecast(0.7*rate, 2)} {
			for name, c := range base.Classes {
				const noise = 1.1
				if before, after := c.Latency.Sojourn, easier.Classes[name].Latency.Sojourn; after.Mean > noise*before.Mean || after.P99 > noise*before.P99 {
					t.Errorf("seed %d: with %s, %s takes %+v, and not %+v", seed, what, name, after, before)
				}
			}
		}
	}
}

func TestLaw_aDisturbedRunNeverTurnsMetIntoMissed(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		source := rand.New(rand.NewPCG(seed, 125))
		p := drawMail(t, source, 50, 2)
		req := mailRequest(t, nil, fmt.Sprintf("classes.reset.latency_seconds.sojourn.p90<%dms", 30+source.IntN(100)))
		req.Rate = 50
		says(t, planned(t, req, p, fastServers(t)), "MET")
		disturbed := mailRun(t, "disturbed", 2+50*source.Float64())
		disturbed.Result.Verdict = []result.Verdict{result.Pass, result.Invalid}[seed%2]
		if made := planned(t, req, p, fastServers(t, disturbed)); made.Verdict() == "MISSED" {
			t.Errorf("seed %d:\n%s", seed, plantest.Text(made))
		}
	}
}
