package serviceplans

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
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
		sets = append(sets, "topology.tiers=["+plan.DelayNames(s.delays)+"]", fmt.Sprint("retry.attempts=", s.attempts), "retry.unknown_attempts=1")
	}
	var parsed []profile.Set
	for _, set := range append(sets, "service.env={"+env+"}") {
		path, value, _ := strings.Cut(set, "=")
		parsed = append(parsed, profile.Set{Path: path, Value: value})
	}
	return profile.Parse(profile.Source{Name: "drawn", Data: []byte(text)}, parsed)
}

// measureAndPlan makes runs until they give a plan, as `spillway plan PROFILE` does.
func (s *service) measureAndPlan(req plan.Request, p *profile.Profile, source *rand.Rand) (answer *userservice.Answer, runs []plan.Run, err error) {
	var made []string
	for probe := userservice.NextProbe(p, nil, nil); probe != nil && len(runs) < userservice.MaxProbes; probe = userservice.NextProbe(p, runs, answer) {
		sets := strings.Join(probe.Sets, " ")
		if slices.Contains(made, sets) {
			break
		}
		made = append(made, sets)
		run, err := s.run(p, probe.Sets, source)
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

func (s *service) run(base *profile.Profile, sets []string, source *rand.Rand) (plan.Run, error) {
	p, err := plan.WithSets(base, sets)
	if err != nil {
		return plan.Run{}, err
	}
	length := (p.Load.Warmup + p.Load.Duration).Seconds()
	e := episode{
		steps: []step{{p.Load.Rate, length}}, backlog: int(p.Load.Backlog), even: p.Load.Arrivals == "constant", instances: p.Service.Count,
		speed: 1 + speedError*(2*source.Float64()-1), timeScale: p.Topology.TimeScale, cutOff: length + p.Drain.Timeout.Seconds(),
	}
	r := &result.Result{Verdict: result.Pass, Bottleneck: &result.Bottleneck{Name: result.BottleneckNone}}
	for _, f := range p.Faults {
		e.outageFrom = (p.Load.Warmup + f.From).Seconds()
		e.outageFor = f.For.Seconds()
		r.Faults = append(r.Faults, result.Fault{Kind: f.Kind, StartSeconds: e.outageFrom, EndSeconds: e.outageFrom + e.outageFor})
	}
	o := s.simulate(e, source)
	r.Environment.Host = result.Host{CPUs: 8, MemoryBytes: 32 << 30}
	r.Rates = result.Rates{Confirmed: new(float64(o.offered) / length), Applied: new(float64(o.handledInLoad) / length)}
	r.OldestAge.Unsettled = &result.Age{Max: o.oldest}
	r.Utilization = &result.Utilization{FastestAckSeconds: new(1 / s.each)}
	if s.ceiling > 0 {
		r.Utilization.DependencySlots = new(*r.Rates.Applied / (s.ceiling * e.speed))
	}
	r.Messages = messagesOf(&o)
	r.Service = s.observation(&o, e.instances)
	r.Profile, err = p.MarshalJSON()
	return plan.Run{Result: r, Profile: p}, err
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
