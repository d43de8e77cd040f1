// Package serviceplans tests the plans for a user's service against a known truth. It draws a service and
// a question, makes the runs that the plan asks for, and tries the answer. Runs and truth come from
// a plain simulation.
package serviceplans

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plandoc"
)

// Trial is the plan for a drawn service and question, beside the truth.
type Trial struct {
	Kind string // of the service
	Plan *plan.Plan
	Runs int

	Feasible bool    // some settings truly meet the objectives
	Holds    bool    // the recommended ones do
	Oldest   float64 // their true oldest age in seconds; 0 without a recommendation
	// BrokenLaw says what else is wrong with the plan, or is "".
	BrokenLaw string
}

// Verdict grades a trial.
type Verdict int

// The verdicts.
const (
	Right    Verdict = iota // MET, and it holds
	Withheld                // UNDECIDED, although some settings hold
	Wrong                   // MET, and it does not hold; MISSED, although some settings do; or it has a BrokenLaw
	Excused
)

// Verdict grades the plan. Withholding a MET is excused if no settings meet the
// objectives, or if the plan needs more instances than a run had.
func (p *Trial) Verdict() Verdict {
	switch {
	case p.BrokenLaw != "", p.Plan.Met && !p.Holds, p.Plan.Verdict() == "MISSED" && p.Feasible:
		return Wrong
	case p.Plan.Met:
		return Right
	case !p.Feasible && !p.Holds, p.Plan.Assumption != "":
		return Excused
	default:
		return Withheld
	}
}

// Counts has the number of trials with each Verdict.
type Counts [Excused + 1]int

// Count counts the verdicts of trials.
func Count(trials []*Trial) (counts Counts) {
	for _, t := range trials {
		counts[t.Verdict()]++
	}
	return counts
}

// WithheldShare returns the share of the plans that could have been MET, and were not.
func (c Counts) WithheldShare() float64 { return float64(c[Withheld]) / float64(c[Withheld]+c[Right]) }

// MeetsTargets reports whether no plan was wrong, and at most a tenth were withheld.
func (c Counts) MeetsTargets() bool { return c[Wrong] == 0 && c.WithheldShare() <= 0.1 }

// The kinds of service that Run draws.
const (
	kindWaits      = "waits out an outage"
	kindRetryQueue = "has retry queues"
	kindCapped     = "shares a limit"
	kindKafka      = "reads Kafka partitions"
	kindDelays     = "needs its delays planned"
	kindLatency    = "has an objective on its p99"
	kindBursts     = "gets recorded bursts"
)

// Kinds lists them.
var Kinds = []string{kindWaits, kindRetryQueue, kindCapped, kindKafka, kindDelays, kindLatency, kindBursts}

// Run draws service and question number n, and plans them from runs. The same n gives the same result.
func Run(n int) (*Trial, error) {
	source := rand.New(rand.NewPCG(2, uint64(n)))
	out := &Trial{Kind: Kinds[n%len(Kinds)]}
	s := drawService(out.Kind, source)
	q, err := drawQuestion(out.Kind, s, source)
	if err != nil {
		return nil, err
	}
	p, err := s.profile(source.IntN(2) == 0)
	if err != nil {
		return nil, err
	}
	answer, runs, err := s.measureAndPlan(q.Request, p, pick(source, 0, 0, 0, 1, 2, 3, 4), source)
	if err != nil {
		return nil, fmt.Errorf("service %d: %w", n, err)
	}
	out.Plan = answer.Plan
	out.Runs = len(runs)
	out.Feasible = q.isFeasible(*s, source)
	if rows := out.Plan.Retries; len(out.Plan.Settings) > 0 && len(rows) > 0 {
		row := rows[len(rows)-1]
		out.Oldest, out.Holds = q.truth(s.withRetries(row.DelaysSeconds, row.Attempts), row.Instances, source)
	} else if n := countOf(out.Plan); n > 0 {
		out.Oldest, out.Holds = q.truth(s, n, source)
	}
	out.BrokenLaw, err = s.brokenLaw(q, p, out.Plan, runs, source)
	return out, err
}

// countOf returns the recommended instances, or 0.
func countOf(made *plan.Plan) (count int) {
	for _, setting := range made.Settings {
		if setting.Path == "service.count" {
			count, _ = strconv.Atoi(setting.Value) // a plan writes a number
		}
	}
	return count
}

// brokenLaw checks that no predicted age is below the fastest message, and that a further run at the true speed,
// which keeps up, leaves a plan met with no more instances.
func (s *service) brokenLaw(q *question, p *profile.Profile, made *plan.Plan, runs []model.Run, source *rand.Rand) (string, error) {
	fastest := s.fastest()
	for _, run := range runs {
		fastest = min(fastest, run.Result.Latency.Sojourn.Min)
	}
	if age := made.Simulated.OldestAgeMaxSeconds; age != nil && *age < 0.99*fastest {
		return fmt.Sprintf("it predicts an age of %.3f s, and no message takes less than %.3f s", *age, fastest), nil
	}
	count := countOf(made)
	if !made.Met || count == 0 {
		return "", nil
	}
	n := 1 + source.IntN(min(2*count, userservice.MaxRunInstances()))
	load := plan.Load{Rate: s.capacity(n) * between(source, 0.2, 0.7), Arrivals: "constant", Duration: plan.CheckDuration}
	further, err := s.run(p, &plan.Probe{Sets: append(load.Sets(), fmt.Sprint("service.count=", n), "topology.time_scale=1")}, 1, source)
	if err != nil || s.failShare > 0 { // it may show other failures by chance
		return "", err
	}
	further.Result.Run.ID = "further"
	again, err := userservice.Build(q.Request, p, append(runs, further))
	if err == nil && (!again.Met || countOf(again.Plan) > count) {
		return fmt.Sprintf("after a good run of %d instances, it is %s %s", n, again.Verdict(), plandoc.Headline(again.Plan)), nil
	}
	return "", err
}

func (s service) withRetries(delays []float64, attempts int) *service {
	s.delays = nil
	for _, d := range delays {
		s.delays = append(s.delays, time.Duration(d*float64(time.Second)))
	}
	s.attempts = attempts
	return &s
}

// between returns a number whose logarithm is uniform.
func between(source *rand.Rand, low, high float64) float64 {
	return low * math.Pow(high/low, source.Float64())
}

func pick[T any](source *rand.Rand, choices ...T) T { return choices[source.IntN(len(choices))] }

func drawService(kind string, source *rand.Rand) *service {
	s := &service{each: between(source, 5, 25), contention: pick(source, 0, 0, 0.01, 0.03), attempts: 1}
	s.start = pick(source, 0, 0, between(source, 3, 30))
	s.sigma = pick(source, 0, 0, 0, 0.6, 1.2)
	switch kind {
	case kindKafka:
		s.partitions = pick(source, 3, 6, 8, 12)
		s.hotShare = pick(source, 0, between(source, 0.05, 0.5))
		return s
	case kindLatency:
		s.prefetches = source.IntN(2) == 0
		return s
	case kindBursts:
		return s
	case kindCapped:
		if source.IntN(2) == 0 {
			s.ceiling = s.each * between(source, 1.5, 8)
		} else {
			s.contention = between(source, 0.08, 0.4)
		}
	case kindRetryQueue, kindDelays:
		s.failShare = pick(source, 0, 0.001, 0.01, 0.03)
		s.delays = pick(source, []time.Duration{10 * time.Second}, []time.Duration{30 * time.Second},
			[]time.Duration{10 * time.Second, time.Minute}, []time.Duration{30 * time.Second, 2 * time.Minute, 10 * time.Minute})
		s.attempts = pick(source, 5, 10, 25, model.MaxAttempts)
	}
	s.ttl = pick(source, 0, 0, 0, math.Round(between(source, 120, 1800)))
	s.maxLength = pick(source, 0, 0, 0, int(between(source, 2000, 50_000)))
	return s
}

// question is a request, with its objectives as numbers.
type question struct {
	plan.Request

	age, storm, p99 float64 // 0 is no objective
	recorded        []float64
}

func drawQuestion(kind string, s *service, source *rand.Rand) (*question, error) {
	seconds := func(low, high float64) time.Duration { return time.Duration(between(source, low, high)) * time.Second }
	q := &question{Request: plan.Request{Stacks: 1, Queues: 1, OutageOf: model.OfDependency}}
	if kind == kindLatency {
		q.Rate = math.Ceil(s.each * between(source, 0.8, 5))
		q.p99 = math.Exp(2*s.sigma) / s.each * between(source, 1.5, 20)
		err := q.addObjectives(fmt.Sprintf("latency_seconds.sojourn.p99<%.6fs", q.p99))
		return q, err
	}
	if kind == kindBursts {
		err := q.drawBursts(s, source)
		return q, err
	}
	if kind == kindDelays {
		q.Rate = s.each * between(source, 0.2, 1.5)
		q.Outage = seconds(30, 300)
		q.storm = pick(source, 0, 0, math.Round(q.Rate*between(source, 2, 15)))
	} else {
		q.Peak = s.each * between(source, 0.8, 7)
		q.Rate = q.Peak / between(source, 1.5, 6)
		q.PeakFor = seconds(300, 2400)
		q.Outage = pick(source, 0, seconds(30, 600), seconds(30, 600))
		q.Instances = pick(source, 0, 0, 0, int(math.Ceil(q.Peak/s.each*between(source, 0.8, 1.4))))
	}
	if kind == kindKafka {
		q.Outage = 0
	}
	q.age = (q.Outage + seconds(60, 1200)).Seconds()
	texts := []string{fmt.Sprintf("%s<%.0fs", model.OldestPath, q.age)}
	if q.storm > 0 {
		texts = append(texts, fmt.Sprintf("%s<%.0f", model.StormPath, q.storm))
	}
	err := q.addObjectives(texts...)
	return q, err
}

func (q *question) addObjectives(texts ...string) error {
	for _, text := range texts {
		objective, err := profile.ParseThreshold(text)
		if err != nil {
			return err
		}
		q.SLOs = append(q.SLOs, objective)
	}
	return nil
}

// drawBursts asks for two minutes of messages that arrive within a few milliseconds, several seconds apart.
func (q *question) drawBursts(s *service, source *rand.Rand) error {
	const length = 120
	gap := math.Round(between(source, 5, 30))
	size := int(s.each * between(source, 0.5, 10))
	var arrivals []time.Duration
	for at := 0.0; at < length; at += gap {
		for i := range size {
			q.recorded = append(q.recorded, at+float64(i)/1e5)
			arrivals = append(arrivals, time.Duration(q.recorded[len(q.recorded)-1]*float64(time.Second)))
		}
	}
	q.Traffic = model.RecordedTraffic(arrivals, 0)
	q.Rate = q.Traffic.Mean()
	q.age = between(source, 0.5, 20)
	return q.addObjectives(fmt.Sprintf("%s<%.6fs", model.OldestPath, q.age))
}

// truth returns the oldest age of some instances, and whether they meet the objectives and the queue's
// limits. In a peak, it tries the outage at its start, in its middle, at its end and after it.
func (q *question) truth(s *service, instances int, source *rand.Rand) (oldest float64, holds bool) {
	const before = 30
	outage := q.Outage.Seconds()
	peak := q.PeakFor.Seconds()
	e := episode{
		steps: []step{{q.Rate, before}, {q.Peak, peak}, {q.Rate, 4*outage + before}}, outageFor: outage, instances: instances,
		speed: 1, timeScale: 1, cutOff: math.Inf(1), recorded: q.recorded,
	}
	if q.p99 > 0 {
		const messages = 200_000
		e.steps = []step{{q.Rate, messages / q.Rate}}
	}
	holds = q.Rate < s.capacity(instances) // the load goes on for longer than the episode
	for _, from := range slices.Compact([]float64{0, max(0, peak-outage) / 2, max(0, peak-outage), peak}) {
		e.outageFrom = before + from
		o := s.simulate(e, source)
		oldest = max(oldest, o.oldest)
		holds = holds && q.allows(s, &o)
		if outage == 0 {
			break
		}
	}
	return oldest, holds
}

func (q *question) allows(s *service, o *observed) bool {
	within := func(x, limit float64) bool { return limit == 0 || x < limit }
	if q.p99 > 0 {
		return latencyOf(o.sojourns).P99 < q.p99
	}

	meetsObjectives := within(o.oldest, q.age) && within(float64(o.storm), q.storm)
	survivesOutage := o.parked == 0 || q.Outage == 0
	fitsQueue := within(o.longestWait, s.ttl) && within(float64(o.longestQueue), float64(s.maxLength))
	return meetsObjectives && survivesOutage && fitsQueue
}

// isFeasible reports whether the given instances, or else the most that a run can start, meet the objectives.
// At a constant rate, they may have another delay.
func (q *question) isFeasible(s service, source *rand.Rand) bool {
	const most = 64
	instances := most
	if q.Instances > 0 {
		instances = q.Instances
	}
	_, holds := q.truth(&s, instances, source)
	for _, delay := range []float64{5, 30, 120, 600} {
		if !holds && q.Peak == 0 && q.Outage > 0 {
			_, holds = q.truth(s.withRetries([]float64{delay}, model.MaxAttempts), instances, source)
		}
	}
	return holds
}
