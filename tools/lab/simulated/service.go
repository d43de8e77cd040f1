package simulated

import (
	"encoding/json"
	"math/rand/v2"

	"spillway/internal/result"
)

// Standard deviations of 30 runs of examples/inventory at 300 messages/s, on two CPUs shared with
// the servers. The sojourn was 1.6 ms.
const (
	noiseServiceSojourn = 0.0002 // seconds
	noiseServiceGoodput = 0.01   // share of the goodput
)

// service is a simulated service of a user. Its fields are the true sojourn, in seconds, of a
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
