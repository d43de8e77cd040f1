package serviceplans

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/analysis/stats"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file makes the runs that a plan asks for, from the plain simulation.

// speedError is the largest share by which a run's speed differs from the true one.
const speedError = 0.03

// profile returns the profile of the service. If passesRetries is false, only runs show its delays and attempts.
func (s *service) profile(passesRetries bool) (*profile.Profile, error) {
	const text = `{name: drawn, load: {rate: 5, duration: 10s}, message: {body: order.json}, service: {command: [drawn], queue: orders}}`
	env := "API: '{{dependency}}', DB: '{{postgres}}'"
	sets := []string{fmt.Sprint("service.dependency.down=", s.failShare)}
	if s.partitions > 0 {
		sets = append(sets, "broker=kafka", fmt.Sprint("kafka.partitions=", s.partitions))
	} else {
		sets = append(sets, "message.exchange=orders")
	}
	if s.ceiling > 0 {
		const slots = 4
		sets = append(sets, fmt.Sprint("service.dependency.slots=", slots), fmt.Sprintf("service.dependency.time=%.6fs", slots/s.ceiling))
	}
	if passesRetries && s.delays != nil {
		env += ", RETRIES: '{{retry_delays_ms}} {{retry_attempts}}'"
		sets = append(sets, "topology.tiers=["+model.DelayNames(s.delays)+"]", fmt.Sprint("retry.attempts=", s.attempts), "retry.unknown_attempts=1")
	}
	var parsed []profile.Set
	for _, set := range append(sets, "service.env={"+env+"}") {
		path, value, _ := strings.Cut(set, "=")
		parsed = append(parsed, profile.Set{Path: path, Value: value})
	}
	return profile.Parse(profile.Source{Name: "drawn", Data: []byte(text)}, parsed)
}

// measureAndPlan makes runs until they give a plan, as `spillway plan PROFILE` does. The run with the number noisyRun
// is slowed down.
func (s *service) measureAndPlan(req plan.Request, p *profile.Profile, noisyRun int, source *rand.Rand) (answer *userservice.Answer, runs []model.Run, err error) {
	var made []string
	for probe := userservice.NextProbe(p, nil, nil); probe != nil; probe = userservice.NextProbe(p, runs, answer) {
		if len(made) >= userservice.MaxProbes || slices.Contains(made, probe.Key()) {
			answer.MarkUnfinished(probe)
			break
		}
		made = append(made, probe.Key())
		speed := 1 + speedError*(2*source.Float64()-1)
		if len(made) == noisyRun {
			speed = between(source, 0.3, 0.7)
		}
		run, err := s.run(p, probe, speed, source)
		if err != nil {
			return nil, runs, err
		}
		run.Result.Run.ID = fmt.Sprint("run-", len(made))
		runs = append(runs, run)
		if answer, err = userservice.Build(req, p, runs); err != nil {
			return nil, runs, err
		}
	}
	return answer, runs, nil
}

// untilLevel returns the length of a saturated episode that ends once its rate is level.
func (s *service) untilLevel(e episode, expected float64, seed uint64) float64 {
	series := seriesOf(new(s.simulate(e, rand.New(rand.NewPCG(seed, 0))))).Numbers
	for n := range len(series["applied"]) {
		var waits []float64
		if s.partitions > 0 {
			waits = series["oldest_work_seconds"][:n]
		}
		if stats.HasLevelled(series["applied"][:n], waits, expected) {
			return float64(n)
		}
	}
	return e.steps[0].seconds
}

func (s *service) run(base *profile.Profile, probe *plan.Probe, speed float64, source *rand.Rand) (model.Run, error) {
	p, err := model.WithSets(base, probe.Sets)
	if err != nil {
		return model.Run{}, err
	}
	length := (p.Load.Warmup + p.Load.Duration).Seconds()
	e := episode{
		steps: []step{{p.Load.Rate, length}}, backlog: int(p.Load.Backlog), even: p.Load.Arrivals == "constant", instances: p.Service.Count,
		speed: speed, timeScale: p.Topology.TimeScale, cutOff: length, topUp: probe.Saturates, startsLate: probe.Saturates,
	}
	seed := source.Uint64()
	if probe.Saturates {
		length = s.untilLevel(e, probe.ExpectedRate, seed)
		e.steps[0].seconds = length
	}
	e.cutOff = length + p.Drain.Timeout.Seconds()
	r := &result.Result{Verdict: result.Pass, Bottleneck: &result.Bottleneck{Name: result.BottleneckNone}}
	for _, f := range p.Faults {
		e.outageFrom = (p.Load.Warmup + f.From).Seconds()
		e.outageFor = f.For.Seconds()
		r.Faults = append(r.Faults, result.Fault{Kind: f.Kind, StartSeconds: e.outageFrom, EndSeconds: e.outageFrom + e.outageFor})
	}
	o := s.simulate(e, rand.New(rand.NewPCG(seed, 0)))
	r.Environment.Host = result.Host{CPUs: 8, MemoryBytes: 32 << 30}
	r.Rates = result.Rates{Confirmed: new(float64(o.offered) / length), Applied: new(float64(o.handledInLoad) / length)}
	r.OldestAge.Unsettled = &result.Age{Max: o.oldest}
	r.Utilization = &result.Utilization{FastestAckSeconds: new(s.fastest())}
	r.Latency.Sojourn = latencyOf(o.sojourns)
	if s.ceiling > 0 {
		r.Utilization.DependencySlots = new(*r.Rates.Applied / (s.ceiling * e.speed))
	}
	r.Messages = messagesOf(&o)
	if probe.Saturates {
		r.Backlog = &result.Backlog{ToppedUp: true}
		r.Messages.Queues = append(r.Messages.Queues, result.QueueAtEnd{Role: result.RoleWork})
	}
	r.Service = s.observation(&o, e.instances)
	r.Profile, err = p.MarshalJSON()
	return model.Run{Result: r, Profile: p, Series: seriesOf(&o)}, err
}

// fastest returns the time of the fastest message in a run.
func (s *service) fastest() float64 { return 0.7 * math.Exp(-2*s.sigma) / s.each }

func seriesOf(o *observed) *result.Series {
	series := &result.Series{Numbers: map[string][]float64{}, Texts: map[string][]string{"phase": slices.Repeat([]string{"load"}, len(o.seconds))}}
	for i, second := range o.seconds {
		for column, value := range map[string]float64{result.ElapsedColumn: float64(i + 1), "applied": float64(second.handled), "oldest_work_seconds": second.wait} {
			series.Numbers[column] = append(series.Numbers[column], value)
		}
	}
	return series
}

func latencyOf(sojourns []float64) *result.Latency {
	if len(sojourns) == 0 {
		return nil
	}
	slices.Sort(sojourns)
	at := func(share float64) float64 { return sojourns[int(share*float64(len(sojourns)-1))] }
	return &result.Latency{Count: int64(len(sojourns)), Min: at(0), P50: at(0.5), P90: at(0.9), P95: at(0.95), P99: at(0.99), P999: at(0.999), Max: at(1)}
}

func messagesOf(o *observed) result.Messages {
	m := result.Messages{
		Offered: int64(o.offered), Parked: int64(o.parked), QueuedAtEnd: int64(o.offered - o.handled - o.parked), RetriesScheduled: int64(o.failed),
	}
	if o.waitingRetries > 0 {
		m.Queues = []result.QueueAtEnd{{Role: result.RoleRetry, Messages: int64(o.waitingRetries)}}
	}
	return m
}

// observation returns what a run sees of the service itself.
func (s *service) observation(o *observed, instances int) *result.UserService {
	const coresEach, bytesEach = 0.02, 1e8
	seen := &result.UserService{CPUCores: new(coresEach * float64(instances)), MemoryPeakBytes: new(bytesEach * float64(instances))}
	if s.partitions > 0 {
		return seen
	}
	deliveries := int64(o.handled + o.parked + o.failed)
	seen.Consumers = []result.ServiceConsumer{{Queue: "orders", Prefetch: 1, Deliveries: deliveries, Acked: deliveries}}
	seen.Shortened = &result.ShortenedDelays{}
	seen.Path = &result.MessagePath{Limits: &result.QueueLimits{TTLSeconds: s.ttl}}
	for _, d := range s.delays {
		seen.Path.Retry = append(seen.Path.Retry, d.String())
	}
	if s.maxLength > 0 {
		seen.Path.Limits.MaxLength = new(int64(s.maxLength))
	}
	seen.Attempts = &result.ServiceAttempts{SuccessSeconds: new(1 / s.each), Retries: append([]result.ServiceRetry{}, o.retries...)}
	if len(o.retries) > 0 {
		seen.Attempts.FailureSeconds = new(refusalShare / s.each)
	}
	return seen
}
