//go:build servers

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/observe/trace/tracetest"
	"spillway/internal/result/describe"
	"spillway/internal/testutil/must"
)

// The database outage outlasts the first retry queue's delay. SPILLWAY_PASSWORD is set for another
// broker, such as the one given to init, and must not be used.
func TestService_accountsForEveryMessage(t *testing.T) {
	t.Parallel()
	to := tracetest.Start(t)
	env := append(takeStack(t).env(), "SPILLWAY_PASSWORD=of-another")
	args := append(inventoryExample(t, badOrders), "--set", "faults=[{kind: postgres.stop, from: 1s, for: 3s}]", "--otlp", to.URL)
	r := runProfile(t, call{args: args, env: env}, 0)
	r.noErrors(t)
	m := r.Messages
	if m.Offered != 600 || m.Applied+m.Parked != 600 || m.Parked < 90 || m.Parked > 210 { // 150 +- 5 standard deviations
		t.Errorf("account %+v, want 600 applied or parked, the latter one in four", m)
	}
	if m.Delivered < 600 || r.Latency.Sojourn == nil || r.Latency.Sojourn.Count != m.Applied {
		t.Errorf("%d deliveries, sojourn %+v", m.Delivered, r.Latency.Sojourn)
	} else if oldest := r.OldestAge.Unsettled.Max; oldest < r.Latency.Sojourn.Max-1-number(r.Process.ProbeGapMaxSeconds) {
		t.Errorf("the oldest message waited for %v s, and one was done after %v s", oldest, r.Latency.Sojourn.Max)
	}
	if m.ParkedByReason["other"] != m.Parked || r.OldestAge.Parking.Max == 0 {
		t.Errorf("parked messages were not known while the run went on: %v, the oldest for %+v", m.ParkedByReason, r.OldestAge.Parking)
	}
	if r.OldestAge.Retry != nil || r.RetryStorm.DebtMax == nil || *r.RetryStorm.DebtMax == 0 {
		t.Errorf("retries: age %+v, want none, and at most %v at once, want some", r.OldestAge.Retry, r.RetryStorm.DebtMax)
	}
	if s := r.Service; s.MemoryPeakBytes == nil || *s.MemoryPeakBytes < 1<<20 || (s.CPUSecondsPerMessage != nil && *s.CPUSecondsPerMessage <= 0) { // a stall can leave too few samples for the latter
		t.Errorf("peak memory %s, CPU time %s", describe.ValueAt(r.Result, "service.memory_peak_bytes"), describe.ValueAt(r.Result, "service.cpu_seconds_per_message"))
	}
	traces, consumed, parked := to.Traces(), int64(0), int64(0)
	for _, spans := range traces {
		switch tracetest.AttributeText(spans[0], "spillway.end") {
		case "applied":
			consumed++
			if last := spans[len(spans)-1]; !strings.HasPrefix(last.Name, "consume ") || tracetest.AttributeText(last, "error.type") != "" {
				t.Errorf("the trace of an applied message ends with %v", last)
			}
		case "parked":
			parked++
		}
	}
	if consumed == 0 || parked != m.Parked {
		t.Errorf("there are traces of %d applied messages, and of %d of the %d parked ones", consumed, parked, m.Parked)
	}
	for _, name := range []string{"service-1.log", "order.json", "definitions.json", "private/schema-*.sql"} {
		if found := must.Get(filepath.Glob(filepath.Join(r.dir, name)))(t); len(found) != 1 {
			t.Errorf("%s matches %q", name, found)
		}
	}
}
