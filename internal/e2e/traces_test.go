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
	"spillway/internal/measure/trace/tracetest"
	"spillway/internal/testutil/must"
)

// TestTracesFollowMessagesToTheirEnd samples one message in ten, and looks for the others that must have a trace by name.
func TestTracesFollowMessagesToTheirEnd(t *testing.T) {
	t.Parallel()
	long(t)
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
				if seq, err := strconv.Atoi(tracetest.Text(spans[0], "spillway.seq")); err != nil {
					t.Errorf("a trace begins with %v", spans[0])
				} else if seq%10 == 0 {
					sampled++
				}
				if has(spans, "wait in tier 50ms") && has(spans, "wait in tier 100ms") && tracetest.Text(spans[0], "spillway.end") == "applied" {
					twoTiers++
				}
			}
			if sampled != shortOffers/10 || twoTiers == 0 {
				t.Errorf("%d messages were sampled, want %d; %d went through both tiers", sampled, shortOffers/10, twoTiers)
			}
			named(t, r, traces)
			sameInTheParkingLot(t, s, r, traces)
			s.discard(t, r.Run.ID)
		})
	}
}

func has(spans []*tracepb.Span, name string) bool {
	return slices.ContainsFunc(spans, func(s *tracepb.Span) bool { return s.Name == name })
}

// named looks for the traces that the result and the report name: some are of messages that nobody had sampled.
func named(t *testing.T, r run, traces map[string][]*tracepb.Span) {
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

// sameInTheParkingLot compares the header of parked messages, which a service of somebody's own would go by, with their traces.
func sameInTheParkingLot(t *testing.T, s shared, r run, traces map[string][]*tracepb.Span) {
	t.Helper()
	var lying []struct {
		Properties struct {
			Headers struct {
				Parent string `json:"traceparent"`
			} `json:"headers"`
		} `json:"properties"`
	}
	vhost := rabbit.VhostOf(r.Run.ID)
	awaitReady(t, s.channel(t, vhost), parkingLot, int(r.Messages.Parked))
	answer := s.request(t, http.MethodPost, "/api/queues/"+vhost+"/"+parkingLot+"/get", map[string]any{"count": 100, "ackmode": "ack_requeue_true", "encoding": "auto"})
	if err := json.Unmarshal(answer, &lying); err != nil || len(lying) == 0 {
		t.Fatalf("no parked messages: %v, %s", err, answer)
	}
	for _, m := range lying {
		parent := m.Properties.Headers.Parent
		if spans := traces[parent[3:35]]; len(spans) == 0 || hex.EncodeToString(spans[0].SpanId) != parent[36:52] {
			t.Errorf("a parked message says %s, and has the trace %v", parent, spans)
		}
	}
}
