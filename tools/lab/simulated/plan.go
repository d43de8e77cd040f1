package simulated

import (
	"fmt"
	"math/rand/v2"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/tools/lab/runs"
)

// The simulated servers: their capacity, and the relative standard deviation of their speed between
// runs.
const (
	serverCapacity = 300.0 // effects per second
	noiseRuns      = 0.05
)

// planned is a load to plan workers for, with its objective.
type planned struct {
	slo       string
	overrides []string
}

func plans() []Question {
	ask := func(known string, s planned) Question {
		return Question{Command: "`plan`", Truth: known, Cost: 10, MinRight: 0.95, MaxWrong: 0.05, answer: s.find}
	}
	return []Question{
		ask("50 ms handlers", planned{"latency_seconds.sojourn.p99<200ms", []string{"workers.service.mean=50ms"}}),
		ask("handlers of uneven length", planned{"latency_seconds.sojourn.p99<1s", []string{"workers.service.mean=50ms", "workers.service.distribution=exponential"}}),
		ask("every fifth attempt fails", planned{"latency_seconds.sojourn.p50<100ms", []string{"workers.service.mean=50ms", "workers.fail.transient=0.2", "topology.tiers=[1s]"}}),
	}
}

// find plans the workers for a random rate of up to about half the servers' capacity, from two
// noisy calibration runs. The plan is right if its workers meet the objective on the true
// (noise-free) servers, and half as many would not.
func (pl planned) find(source *rand.Rand) (Verdict, int, error) {
	const calibrationRuns = 2
	slo, err := profile.ParseThreshold(pl.slo)
	if err != nil {
		return Undecided, 0, err
	}
	p, err := steady(pl.overrides...)
	if err != nil {
		return Undecided, 0, err
	}
	noisy := func() float64 { return 1 + noiseRuns*source.NormFloat64() }
	measured, err := calibrateServers(noisy(), noisy())
	if err != nil {
		return Undecided, calibrationRuns, err
	}
	ask := plan.Request{Rate: serverCapacity * (0.1 + 0.45*source.Float64()), SLOs: []profile.Threshold{slo}, Stacks: 1, Queues: 1}
	built, err := builtin.Build(ask, p, measured)
	if err != nil || !built.Met {
		return Undecided, calibrationRuns, err
	}
	for _, setting := range built.Settings {
		pl.overrides = append(pl.overrides, setting.Path+"="+setting.Value)
	}
	if p, err = steady(pl.overrides...); err != nil {
		return Undecided, calibrationRuns, err
	}
	p.Load.Rate, p.Load.Arrivals, p.Seed = ask.Rate, "poisson", source.Uint64()
	met, err := pl.meets(p, slo)
	if err != nil || !met {
		return Wrong, calibrationRuns, err
	}
	p.Workers.Count /= 2
	if p.Workers.Count == 0 {
		return Right, calibrationRuns, nil
	}
	met, err = pl.meets(p, slo)
	if met {
		return Undecided, calibrationRuns, err
	}
	return Right, calibrationRuns, err
}

// meets reports whether a profile meets an objective on the true (noise-free) servers.
func (planned) meets(p *profile.Profile, slo profile.Threshold) (bool, error) {
	truth, err := calibrateServers(1, 1)
	if err != nil {
		return false, err
	}
	f, err := workermodel.Simulate(p, truth, 0, simulatedEvents)
	if err != nil {
		return false, err
	}
	return result.Evaluate([]profile.Threshold{slo}, f.Result)[0].OK, nil
}

// calibrateServers returns the calibration from a light run and an overload, in which the servers were
// slower than their true speed by these factors.
func calibrateServers(lightSlowdown, overloadSlowdown float64) (*workermodel.Calibration, error) {
	p, err := steady()
	if err != nil {
		return nil, err
	}
	measured := make([]model.Run, 2)
	for i, noisy := range []float64{lightSlowdown, overloadSlowdown} {
		r := &result.Result{Verdict: result.Pass, Run: result.Run{ID: fmt.Sprint(i)}}
		ms := noisy / 1000
		r.Latency.Service = &result.Latency{Count: 5400, Min: 2 * ms, Mean: 5 * ms, P50: 4.5 * ms, P90: 8 * ms, P95: 9 * ms, P99: 12 * ms, P999: 20 * ms, Max: 40 * ms}
		r.Latency.Confirm = &result.Latency{Count: 5400, P50: 2 * ms}
		r.Rates = result.Rates{Offered: result.Number(serverCapacity / 3), Confirmed: result.Number(serverCapacity / 3), Applied: result.Number(serverCapacity / 3)}
		measured[i] = model.Run{Result: r, Profile: p}
	}
	measured[1].Result.Rates = result.Rates{Offered: result.Number(2 * serverCapacity), Confirmed: result.Number(serverCapacity / overloadSlowdown), Applied: result.Number(serverCapacity / overloadSlowdown)}
	measured[0].Result.Bottleneck = &result.Bottleneck{Name: result.BottleneckNone}
	measured[1].Result.Bottleneck = &result.Bottleneck{Name: result.BottleneckBroker}
	return workermodel.Calibrate(measured)
}

// steady returns the profile steady, with overrides.
func steady(changes ...string) (*profile.Profile, error) { return runs.Profile("steady", changes...) }
