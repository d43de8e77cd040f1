package run

import (
	"testing"
	"time"

	"spillway/internal/observe/monitor"
	"spillway/internal/observe/traceexport"
	"spillway/internal/run/instances"
)

// The bounds assume that PostgreSQL returns ten million rows a minute.
func TestAuditTimeout_growsWithMessages(t *testing.T) {
	t.Parallel()
	for _, messages := range []int64{0, 1_000, 10_000_000, 100_000_000, 10_000_000_000} {
		rows := time.Duration(messages) * (time.Minute / 10_000_000)
		if got := auditTimeout(messages); got < 3*rows || got < 5*time.Minute || got > 10*rows+5*time.Minute {
			t.Errorf("%d messages have %v, and their claims alone take %v", messages, got, rows)
		}
	}
}

func TestReportOrder_latencyChecksComeLast(t *testing.T) {
	t.Parallel()
	if latencies := reportOrder(&monitor.Monitor{}); reportOrder(&instances.Lead{}) <= latencies || reportOrder(&traceexport.Traces{}) <= latencies {
		t.Error("other instances and traces report before the monitor, which knows the latencies")
	}
}
