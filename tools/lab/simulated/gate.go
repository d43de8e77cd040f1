package simulated

import (
	"context"
	"encoding/json"
	"math/rand/v2"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result"
)

// Standard deviations between runs of the profile gate, as shares of the value, on two CPUs shared
// with the servers.
const (
	noiseGoodput     = 0.015
	noiseHandler     = 0.011
	noiseCPU         = 0.035
	noiseAllocations = 0.002
	noiseWAL         = 0.049
)

// change describes how a gate's candidate differs from the baseline, and how noisy the machine is.
// Increases are shares of the baseline's value.
type change struct {
	handler  float64 // increase in handler time
	wal, cpu float64 // increase in WAL bytes and CPU time per message
	noise    float64 // noise as a multiple of a quiet machine's
	slowRuns float64 // probability that another process slows a run by neighbourSlowdown
}

// neighbourSlowdown is the factor by which another busy process lengthens the handler time.
const neighbourSlowdown = 1.3

// runGenerator generates simulated runs for a gate's baseline or candidate.
type runGenerator interface {
	generate(source *rand.Rand, candidate bool) *result.Result
}

func gates() []Question {
	ask := func(known string, runs runGenerator, want gate.Status, minShare float64) Question {
		return Question{Command: "`gate`", Truth: known, Cost: 1, MinRight: minShare, MaxWrong: 0.01, answer: func(source *rand.Rand) (Verdict, int, error) {
			status, pairs, err := decide(runs, source)
			switch status {
			case want:
				return Right, 2 * pairs, err
			case gate.Pass, gate.Fail:
				return Wrong, 2 * pairs, err
			default:
				return Undecided, 2 * pairs, err
			}
		}}
	}
	return []Question{
		ask("no change", change{noise: 1}, gate.Pass, 0.99),
		ask("no change, twice the noise", change{noise: 2}, gate.Pass, 0.95),
		ask("no change, each tenth run disturbed", change{noise: 1, slowRuns: 0.1}, gate.Pass, 0.95),
		ask("handler 10 % slower", change{handler: 0.1, noise: 1}, gate.Fail, 0.95),
		ask("handler 7 % slower", change{handler: 0.07, noise: 1}, gate.Fail, 0.95),
		ask("handler 10 % slower, each tenth run disturbed", change{handler: 0.1, noise: 1, slowRuns: 0.1}, gate.Fail, 0.95),
		ask("handler 4 times slower, ten times the noise", change{handler: 3, noise: 10}, gate.Fail, 0.99),
		ask("own service with waits of 1.6 ms, no change", service{0.0016, 0.0016}, gate.Pass, 0.99),
		ask("own service with waits of 1.6 ms, 1 ms slower", service{0.0016, 0.0026}, gate.Fail, 0.95),
		ask("own service with waits of 1.6 ms, 15 ms slower", service{0.0016, 0.0166}, gate.Fail, 0.99),
		ask("own service with waits of 20 ms, 10 % slower", service{0.020, 0.022}, gate.Fail, 0.99),
	}
}

func (c change) generate(source *rand.Rand, candidate bool) *result.Result {
	noisy := func(x, by float64) float64 { return x * max(0.01, 1+by*c.noise*source.NormFloat64()) }
	handler := 0.040
	wal := 700.0
	cpu := 310.0
	if candidate {
		handler *= 1 + c.handler
		wal *= 1 + c.wal
		cpu *= 1 + c.cpu
	}
	if source.Float64() < c.slowRuns {
		handler *= neighbourSlowdown
	}
	return &result.Result{
		Schema: result.Schema, Verdict: result.Pass, Profile: json.RawMessage(`{"name":"gate"}`), Run: result.Run{Name: "gate"},
		Messages:   result.Messages{Offered: 5400, Applied: 5400},
		Rates:      result.Rates{Applied: result.Number(noisy(32/handler, noiseGoodput))},
		Latency:    result.Latencies{Service: &result.Latency{Count: 5400, P50: noisy(handler, noiseHandler)}},
		RetryStorm: result.Storm{Amplification: result.Number(1)},
		Inbox:      result.Inbox{WALBytesPerMessage: result.Number(noisy(wal, noiseWAL)), CommitsPerMessage: result.Number(1)},
		Process:    result.Process{CPUMicrosecondsPerMessage: result.Number(noisy(cpu, noiseCPU)), AllocationsPerMessage: result.Number(noisy(90, noiseAllocations))},
	}
}

// maxPairs is the gate's default of --pairs.
const maxPairs = 15

// decide runs a gate on generated runs, and returns its status and the number of pairs that it
// used.
func decide(runs runGenerator, source *rand.Rand) (gate.Status, int, error) {
	baseline := make([]*result.Result, maxPairs)
	candidate := make([]*result.Result, maxPairs)
	for i := range baseline {
		baseline[i], candidate[i] = runs.generate(source, false), runs.generate(source, true)
	}
	r, pairs, err := Decide(baseline, candidate)
	if err != nil {
		return gate.Invalid, pairs, err
	}
	return r.Status, pairs, nil
}

// Decide runs a default gate on existing runs, and returns its report and the number of pairs that
// it used.
func Decide(baseline, candidate []*result.Result) (r *gate.Report, pairs int, err error) {
	runsBySide := map[string][]*result.Result{compare.A: baseline, compare.B: candidate}
	r, err = gate.Gate{Policy: gate.Default(), StopEarly: true}.Run(context.Background(), compare.Loop{
		Pairs: len(baseline),
		Run: func(_ context.Context, step compare.Step) (*result.Result, error) {
			pairs = step.Pair
			return runsBySide[step.Side][step.Pair-1], nil
		},
	})
	return r, pairs, err
}

// Standard deviations of 30 runs of examples/inventory at 300 messages/s, on two CPUs shared with
// the servers. The latency was 1.6 ms.
const (
	noiseServiceSojourn = 0.0002 // seconds
	noiseServiceGoodput = 0.01   // share of the throughput
)

// service is a simulated service of a user. Its fields are the true latency, in seconds, of a
// gate's baseline and candidate.
type service struct{ baseline, candidate float64 }

func (s service) generate(source *rand.Rand, candidate bool) *result.Result {
	wait := s.baseline
	if candidate {
		wait = s.candidate
	}
	wait = max(wait/2, wait+noiseServiceSojourn*source.NormFloat64())
	return &result.Result{
		Schema: result.Schema, Verdict: result.Pass, Profile: json.RawMessage(`{"name":"inventory","service":{"queue":"orders"}}`), Run: result.Run{Name: "inventory"},
		Messages:   result.Messages{Offered: 1800, Applied: 1800},
		Rates:      result.Rates{Applied: result.Number(300 * (1 + noiseServiceGoodput*source.NormFloat64()))},
		Latency:    result.Latencies{Sojourn: &result.Latency{Count: 1800, P50: wait}},
		RetryStorm: result.Storm{Amplification: result.Number(1)},
	}
}
