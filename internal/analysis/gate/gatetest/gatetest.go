// Package gatetest builds gates for the tests of package gate and of its renderers.
package gatetest

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
)

// Noon is the time at which Judged judges.
var Noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// Judged judges the runs of a baseline and a candidate by the default policy.
func Judged(t *testing.T, was, now []*result.Result, paired bool) *gate.Report {
	t.Helper()
	return JudgedBy(t, gate.Default(), was, now, paired)
}

// JudgedBy is Judged with another policy.
func JudgedBy(t *testing.T, p gate.Policy, was, now []*result.Result, paired bool) *gate.Report {
	t.Helper()
	c, err := compare.Of(compare.Side{Name: "the baseline", Runs: was}, compare.Side{Name: "the candidate", Runs: now},
		compare.Options{Metrics: gate.GatedMetrics(gate.IsUserService(now)), OmitAbsent: true, Paired: paired})
	if err != nil && !errors.Is(err, compare.ErrNoUsableRuns) {
		t.Fatal(err)
	}
	return gate.Judge(now[0].Run.Name, c, p)
}

// Loses marks a run as having violated a guarantee.
func Loses(r *result.Result) {
	r.Verdict = result.Fail
	r.Run.ExitCode = 4
	r.Findings = []result.Finding{{Severity: result.Warning, What: "busy"}, {
		Severity: result.Error,
		Code:     "lost",
		What:     "2 messages lost",
	}}
}

// Storm is the tail metrics of a run with one fault. A negative recovery means no recovery.
type Storm struct{ P99, Age, Size, Recovery float64 }

// MildStorm is the storm of a service that recovers at once.
var MildStorm = Storm{P99: 1.1, Age: 1.2, Size: 50, Recovery: 0.9}

// StormRuns returns runs whose tail metrics have log-normal noise with the given sigma.
func StormRuns(n int, s Storm, sigma float64, seed uint64) []*result.Result {
	source := rand.New(rand.NewPCG(seed, 7))
	runs := resulttest.Runs(n, 40, seed)
	for _, r := range runs {
		noisy := func(x float64) float64 { return x * math.Exp(sigma*source.NormFloat64()) }
		r.Latency.Sojourn.P99 = noisy(s.P99)
		r.OldestAge.Unsettled = &result.Age{Max: noisy(s.Age)}
		r.RetryStorm.SizePerSecond = result.Number(noisy(s.Size))
		r.RetryStorm.Outcome = "metastable"
		r.RetryStorm.SmoothedPerSecond = new(*r.RetryStorm.SizePerSecond)
		if s.Recovery >= 0 {
			r.RetryStorm.RecoverySeconds = result.Number(noisy(s.Recovery))
			r.RetryStorm.Outcome = "recovered"
		}
		r.Faults = []result.Fault{{EndSeconds: 1}}
		r.Phases = []result.Phase{{Name: "drain", EndSeconds: 8}}
	}
	return runs
}
