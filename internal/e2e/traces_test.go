//go:build all

package e2e

import (
	"encoding/hex"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"spillway/internal/broker/rabbit"
	"spillway/internal/observe/trace/tracetest"
	"spillway/internal/testutil/must"
)

// One message in ten is sampled. The unsampled messages that the result names must also have a
// trace.
func TestTraces_coverMessageLifecycle(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for name, sets := range map[string][]string{
		"an outbox, and workers in processes of their own": {"--set", "publish.mode=outbox", "--set", "workers.processes=2"},
		"messages that are published again":                {"--set", "publish.replay.share=0.5", "--set", "publish.replay.after=200ms"},
		"parked messages are moved back":                   {"--set", "redrive.rate=1000"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			to := tracetest.Start(t)
			r := runProfile(t, call{args: short(append([]string{
				"--otlp", to.URL, "--otlp-every", "10", "--keep", "--set", "topology.delivery_limit=-1",
				"--set", "workers.fail.transient=0.4", "--set", "workers.fail.permanent=0.1", "--set", "expect.parked=any",
			}, sets...)...), env: s.env()}, 0)
			traces := to.Traces()
			if r.Traces == nil || r.Traces.UnsentSpans+r.Traces.LeftOut != 0 || int(r.Traces.Made) != len(traces) {
				t.Fatalf("the result says %+v of %d traces", r.Traces, len(traces))
			}
			sampled, twoTiers := 0, 0
			for _, spans := range traces {
				if seq, err := strconv.Atoi(tracetest.AttributeText(spans[0], "spillway.seq")); err != nil {
					t.Errorf("a trace begins with %v", spans[0])
				} else if seq%10 == 0 {
					sampled++
				}
				if hasSpan(spans, "wait in tier 50ms") && hasSpan(spans, "wait in tier 100ms") && tracetest.AttributeText(spans[0], "spillway.end") == "applied" {
					twoTiers++
				}
			}
			if sampled != shortOffers/10 || twoTiers == 0 {
				t.Errorf("%d messages were sampled, want %d; %d went through both tiers", sampled, shortOffers/10, twoTiers)
			}
			checkExampleTraces(t, r, traces)
			checkParkedTraceparents(t, s, r, traces)
			s.discard(t, r.Run.ID)
		})
	}
}

func hasSpan(spans []*tracepb.Span, name string) bool {
	return slices.ContainsFunc(spans, func(s *tracepb.Span) bool { return s.Name == name })
}

// checkExampleTraces checks that the traces named in the result and the report were exported,
// including some of unsampled messages.
func checkExampleTraces(t *testing.T, r run, traces map[string][]*tracepb.Span) {
	t.Helper()
	page := must.Get(os.ReadFile(filepath.Join(r.dir, "report.html")))(t)
	unsampled := map[string]int{}
	for _, m := range r.Traces.Messages {
		if traces[m.TraceID] == nil || !strings.Contains(string(page), m.TraceID) {
			t.Errorf("%s message %d is named with trace %s, which is not at the receiver or not in the report", m.Why, m.Seq, m.TraceID)
		}
		if m.Seq%10 != 0 {
			unsampled[m.Why]++
		}
	}
	if unsampled["slowest"] == 0 || unsampled["parked"] == 0 {
		t.Errorf("beside the sample there are %v, want some of the slowest and of the parked", unsampled)
	}
}

// checkParkedTraceparents compares the traceparent header of parked messages, which a user's
// service would follow, with their traces.
func checkParkedTraceparents(t *testing.T, s shared, r run, traces map[string][]*tracepb.Span) {
	t.Helper()
	var stored []struct {
		Properties struct {
			Headers struct {
				Parent string `json:"traceparent"`
			} `json:"headers"`
		} `json:"properties"`
	}
	vhost := rabbit.VhostOf(r.Run.ID)
	awaitReady(t, s.channel(t, vhost), parkingLot, int(r.Messages.Parked))
	answer := s.request(t, http.MethodPost, "/api/queues/"+vhost+"/"+parkingLot+"/get", map[string]any{"count": 100, "ackmode": "ack_requeue_true", "encoding": "auto"})
	if err := json.Unmarshal(answer, &stored); err != nil || len(stored) == 0 {
		t.Fatalf("no parked messages: %v, %s", err, answer)
	}
	for _, m := range stored {
		parent := m.Properties.Headers.Parent
		if spans := traces[parent[3:35]]; len(spans) == 0 || hex.EncodeToString(spans[0].SpanId) != parent[36:52] {
			t.Errorf("a parked message says %s, and has the trace %v", parent, spans)
		}
	}
}
