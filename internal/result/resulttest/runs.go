// Package resulttest builds run results for the tests of packages that read them.
package resulttest

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// Runs returns the results of n runs with saturated workers, a service time of handler
// milliseconds, and 1 % noise. It is deterministic.
func Runs(n int, handler float64, seed uint64) []*result.Result {
	source := rand.New(rand.NewPCG(seed, seed))
	out := make([]*result.Result, n)
	for i := range out {
		noisy := func(x float64) *float64 { return result.Number(x * (1 + 0.01*source.NormFloat64())) }
		service := *noisy(handler / 1000)
		out[i] = &result.Result{
			Schema: result.Schema, Verdict: result.Pass,
			Run:         result.Run{ID: fmt.Sprintf("run-%d-%d", seed, i+1), Name: "busy", StartedAt: time.Date(2026, 3, 1, 12, i, 0, 0, time.UTC)},
			Profile:     json.RawMessage(fmt.Sprintf(`{"name":"busy","load":{"rate":900},"workers":{"service":{"mean":%v}}}`, handler/1000)),
			Environment: result.Environment{Host: result.Host{CPUs: 2}, Broker: result.Broker{Product: "RabbitMQ", Version: "4.3.6"}},
			Messages:    result.Messages{Offered: 5400, Applied: 5400},
			Rates:       result.Rates{Applied: result.Number(32 / service)},
			Latency:     result.Latencies{Service: &result.Latency{Count: 5400, P50: service}, Sojourn: &result.Latency{Count: 5400, P50: *noisy(0.8), P99: *noisy(1.9)}},
			RetryStorm:  result.Storm{Amplification: result.Number(1)},
			Inbox:       result.Inbox{WALBytesPerMessage: noisy(700)},
			Process:     result.Process{CPUMicrosecondsPerMessage: noisy(310)},
			Thresholds:  []result.ThresholdOutcome{{Expression: "messages.retries_scheduled==0", Observed: result.Number(0), OK: true}},
		}
	}
	return out
}

// Write writes each run into its own numbered subdirectory of dir.
func Write(t *testing.T, dir string, runs []*result.Result) {
	t.Helper()
	for i, r := range runs {
		run := filepath.Join(dir, fmt.Sprintf("%02d", i+1))
		must.Do(t, errors.Join(os.MkdirAll(run, 0o755), result.Write(run, r)))
	}
}

// Diagnoses returns the findings for which result.IsDiagnosis holds, errors first.
func Diagnoses(r *result.Result) []result.Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f result.Finding) bool { return !result.IsDiagnosis(f.Code) })
}
