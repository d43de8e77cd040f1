//go:build all

package main

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/report/plandoc"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

var (
	firstLawSeed = flag.Uint64("law-seed", 0, "the first seed of TestPlanLaws")
	lawSeeds     = flag.Uint64("law-seeds", 6, "the number of its seeds")
)

// TestPlanLaws asks related questions about each random profile, with a limit near what its workers can reach.
func TestPlanLaws(t *testing.T) {
	t.Parallel()
	for seed := *firstLawSeed; seed < *firstLawSeed+*lawSeeds; seed++ {
		broker := profile.BrokerRabbitMQ
		if seed%2 == 1 {
			broker = otherBrokers[seed/2%3]
		}
		t.Run(fmt.Sprint("seed ", seed, " on ", broker), func(t *testing.T) {
			t.Parallel()
			source := rand.New(rand.NewPCG(seed, 134))
			q := drawPlanQuestion(t, broker, seed, source)
			answer := q.ask(t)

			const beyondMargin = 1.25
			for _, factor := range []float64{1 + 0.3*math.Pow(source.Float64(), 3), beyondMargin} {
				looser := q
				looser.limit *= factor
				checkNeedsNoMore(t, "a looser objective", answer, looser.ask(t))
			}

			if q.profile.Workers.Batch.Size == 0 && !answer.profile.HasBreaker() && !answer.holdsOnlyByChance() {
				slower := q
				factor := 1 - 0.5*math.Pow(source.Float64(), 2)
				slower.req.Rate *= factor
				slower.req.Peak *= factor
				checkNeedsNoMore(t, "a lower rate", answer, slower.ask(t))
			}

			if class, path := result.SplitClass(q.path); path == model.OldestPath {
				percentile := q
				percentile.path = pathOf(class, model.P99Path)
				percentile.limit += model.SamplingInterval.Seconds()
				checkNeedsNoMore(t, "a percentile in place of the age", answer, percentile.ask(t))
			}

			checkAskedAgain(t, answer)
			checkHeadroom(t, answer)
		})
	}
}

// planQuestion is a request with at most one objective.
type planQuestion struct {
	description string
	profile     *profile.Profile
	calibration *workermodel.Calibration
	req         plan.Request
	path        string
	limit       float64
}

type planAnswer struct {
	*plan.Plan

	question planQuestion
	profile  *profile.Profile // with the plan's settings
}

func (a *planAnswer) isMissed() bool { return len(a.Misses) > 0 }

// holdsOnlyByChance reports whether a simulated run has missed the limit by half. A percentile is then at a cliff, as the
// p99 is if 1 % of the messages are retried. Another rate has other messages, and may fall on its other side.
func (a *planAnswer) holdsOnlyByChance() bool {
	class, path := result.SplitClass(a.question.path)
	worst := &a.Greatest
	if class != "" {
		worst = worst.OfClass(class)
	}
	return path == model.P99Path && result.OrZero(worst.SojournP99Seconds) > 1.5*a.question.limit
}

func pathOf(class, path string) string {
	if class == "" {
		return path
	}
	return result.ClassPath(class, path)
}

// drawPlanQuestion turns the load of a random profile into a request. Its limit lies between the figure of a plan without
// an objective and that of many workers, mostly near the latter.
func drawPlanQuestion(t *testing.T, broker string, seed uint64, source *rand.Rand) planQuestion {
	t.Helper()
	drawn := drawSettings(broker, seed/drawnProfiles, drawnProfiles)[seed%drawnProfiles]
	p := must.Get(drawn.profile())(t)
	base := must.Get((&setting{changes: changesOn(broker)}).profile())(t)
	q := planQuestion{
		description: drawn.description, profile: p, req: requestFor(p),
		calibration: must.Get(workermodel.Calibrate([]model.Run{{Result: plantest.Measured("one"), Profile: base}}))(t),
	}

	class := ""
	if len(p.Load.Classes) > 0 {
		class = []string{"", "a", "b"}[source.IntN(3)]
	}
	q.path = pathOf(class, model.OldestPath)
	if q.req.Peak == 0 && source.IntN(2) == 0 {
		q.path = pathOf(class, model.P99Path)
	}

	q.limit = model.Day.Seconds()
	if q.req.Peak > 0 {
		q.limit = 10
	}
	fewest := q.ask(t)
	many := q.with(t, "workers.count="+strconv.Itoa(min(256, 8*fewest.profile.TotalWorkers()))).ask(t)
	high := cmp.Or(result.OrZero(fewest.Objectives[0].Observed), 1)
	low := min(high, cmp.Or(result.OrZero(many.Objectives[0].Observed), 1))
	q.limit = (low + (high-low)*math.Pow(source.Float64(), 3)) * (0.95 + 0.3*source.Float64())
	return q
}

func requestFor(p *profile.Profile) plan.Request {
	req := plan.Request{Rate: p.Load.Rate, Stacks: 1, Queues: 1}
	hasCampaign := p.Load.TotalBacklog() > p.Load.Backlog
	switch {
	case hasCampaign:
		req.KeysSetByUser = []string{"load.classes.1.backlog"}
	case p.Load.Backlog > 0:
		req.Backlog = p.Load.Backlog
		return req
	case len(p.Load.Shape) > 0:
		req.Peak = 2 * req.Rate
		req.PeakFor = 20 * time.Second
	}

	for _, fault := range p.Faults {
		if fault.HitsSomeWorkers() {
			req.WorkerFault = fault
			continue
		}

		req.Outage = 10 * time.Second
		if fault.HitsHandlers() {
			fault.Fail = profile.Fail{Transient: fault.Fail.Transient, Time: fault.Fail.Time}
			req.OutageOf = model.OfDependency
			req.Dependency = &fault
		}
	}
	return req
}

// with returns the question with arguments of --set.
func (q planQuestion) with(t *testing.T, sets ...string) planQuestion {
	t.Helper()
	q.profile = must.Get(model.WithSets(q.profile, sets))(t)
	q.req.KeysSetByUser = slices.Clone(q.req.KeysSetByUser)
	for _, set := range sets {
		key, _, _ := strings.Cut(set, "=")
		q.req.KeysSetByUser = append(q.req.KeysSetByUser, key)
	}
	return q
}

func (q planQuestion) ask(t *testing.T) *planAnswer {
	t.Helper()
	req := q.req
	req.SLOs = plantest.SLO(t, fmt.Sprintf("%s<%.4fs", q.path, q.limit))
	made := must.Get(builtin.Build(req, q.profile, q.calibration))(t)
	return &planAnswer{made, q, must.Get(model.WithSets(q.profile, made.Sets()))(t)}
}

func (a *planAnswer) String() string {
	return fmt.Sprintf("%s, %s, expected %s: %q %q", plandoc.Headline(a.Plan), a.Objectives[0].Expression, a.Objectives[0].Text(), a.Sets(), a.Misses)
}

// remedies returns the keys that a plan changes, besides the workers and what follows from them.
func (a *planAnswer) remedies() (keys []string) {
	for _, s := range a.Settings {
		follows := slices.ContainsFunc([]string{".count", ".prefetch", ".ack_batch", ".window", ".min_samples", ".max_age", ".partitions"}, func(end string) bool { return strings.HasSuffix(s.Path, end) })
		if s.Value != s.Current && !follows {
			keys = append(keys, s.Path)
		}
	}
	return keys
}

func checkNeedsNoMore(t *testing.T, what string, harder, easier *planAnswer) {
	t.Helper()
	oneWorker := 0.0 // for each queue, which is the smallest step of a plan
	for i, workers := range harder.profile.WorkersByQueue() {
		queues := 1
		if items := harder.profile.Topology.Queues; len(items) > 0 {
			queues = items[i].Count
		}
		oneWorker += float64(queues * workers.Concurrency)
	}

	needsMore := float64(easier.profile.TotalHandlers()) > 1.05*float64(harder.profile.TotalHandlers())+oneWorker
	switch {
	case harder.isMissed():
	case easier.isMissed():
		t.Errorf("%s is missed for %s:\n%s\n%s", what, harder.question.description, harder, easier)
	case needsMore && slices.Equal(harder.remedies(), easier.remedies()):
		t.Errorf("%s needs more handlers for %s:\n%s\n%s", what, harder.question.description, harder, easier)
	}
}

func checkAskedAgain(t *testing.T, first *planAnswer) {
	t.Helper()
	again := first.question.with(t, first.Sets()...).ask(t)
	if again.Verdict() != first.Verdict() || len(model.DifferingKeys(again.profile, first.profile)) > 0 {
		t.Errorf("asked again, the plan differs for %s:\n%s\n%s", first.question.description, first, again)
	}

	if first.Offer != nil {
		if next := first.question.with(t, first.Offer.Sets...).ask(t); next.isMissed() {
			t.Errorf("the offer %q is missed for %s:\n%s\n%s", first.Offer.Sets, first.question.description, first, next)
		}
	}
}

func checkHeadroom(t *testing.T, first *planAnswer) {
	t.Helper()
	for _, limit := range first.Limits {
		if !strings.HasPrefix(limit.What, "an objective") {
			continue
		}

		faster := first.question.with(t, first.Sets()...)
		faster.req.Rate = limit.RatePerSecond
		if answer := faster.ask(t); answer.isMissed() {
			t.Errorf("the objective does not hold at %v msg/s for %s:\n%s\n%s", limit.RatePerSecond, first.question.description, first, answer)
		}
	}
}
