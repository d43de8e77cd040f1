//go:build all

package e2e

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
)

// Properties set by other services are preserved, and a mistyped queue name loses nothing.
func TestRedrive_preservesForeignProperties(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	_, vhost := s.vhost(t)
	for _, queue := range []string{"lot", "work"} {
		s.request(t, http.MethodPut, "/api/queues/"+vhost+"/"+queue, map[string]any{"durable": true, "arguments": map[string]any{"x-queue-type": "quorum"}})
	}
	s.request(t, http.MethodPost, "/api/exchanges/"+vhost+"/amq.default/publish", map[string]any{
		"routing_key": "lot", "payload": "an order", "payload_encoding": "string",
		"properties": map[string]any{
			"message_id": "m-1", "reply_to": "answers", "app_id": "shop", "content_encoding": "identity", "delivery_mode": 2,
			"headers": map[string]any{"tenant": "blue", "shelf": 3, "x-retry-attempt": 9},
		},
	})
	lot := s.channel(t, vhost)
	redrive := func(from, to string) exitResult {
		awaitReady(t, lot, "lot", 1)
		return spillway(t, call{args: []string{"redrive", "--vhost", vhost, "--from", from, "--to", to}, env: s.env()})
	}
	if end := redrive("no-such", "work"); end.code != 6 || !strings.Contains(end.stderr, "no-such") {
		t.Errorf("from a queue that is not there: exit %d\n%s", end.code, end.output())
	}
	if end := redrive("lot", "elsewhere"); end.code != 6 || !strings.Contains(end.output(), "no queue 'elsewhere'") {
		t.Errorf("to a queue that is not there: exit %d\n%s", end.code, end.output())
	}
	if end := redrive("lot", "work"); end.code != 0 || !strings.Contains(end.output(), "1 of 1") {
		t.Fatalf("exit %d\n%s", end.code, end.output())
	}
	var got []struct {
		Payload    string         `json:"payload"`
		Properties map[string]any `json:"properties"`
	}
	answer := s.request(t, http.MethodPost, "/api/queues/"+vhost+"/work/get", map[string]any{"count": 2, "ackmode": "ack_requeue_false", "encoding": "auto"})
	if err := json.Unmarshal(answer, &got); err != nil || len(got) != 1 || got[0].Payload != "an order" {
		t.Fatalf("%v, %s", err, answer)
	}
	properties := got[0].Properties
	headers, _ := properties["headers"].(map[string]any)
	if properties["message_id"] != "m-1" || properties["reply_to"] != "answers" || properties["app_id"] != "shop" || properties["content_encoding"] != "identity" ||
		headers["tenant"] != "blue" || headers["shelf"] != 3.0 || headers["x-retry-attempt"] != 9.0 || headers["x-redriven-at"] == nil {
		t.Errorf("it came as %s", answer)
	}
}

// --max-time expires during the redrive, seconds after the load has ended, which must not cut the
// run short.
func TestRedrive_phaseAppliesParkedMessages(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runProfile(t, call{args: short("-r", "50", "-z", "4s", "--max-time", "9s", "--set", "inbox.strategy=transaction", "--set", "workers.concurrency=8", "--set", "retry.attempts=1",
		"--set", "redrive.rate=25", "--set", "faults=[{kind: workers.fail, from: 0s, for: 3s, fail: {transient: 1}}]"), env: s.env()}, 0)
	r.noErrors(t)
	m, d := r.Messages, r.Redrive
	if d == nil || d.Parked == 0 || d.Moved != d.Parked || d.Back != 0 {
		t.Fatalf("redrive %+v", d)
	}
	if m.Applied != m.Offered || m.Parked+m.Lost+m.DuplicateEffects != 0 {
		t.Errorf("account %+v, want all applied in the end", m)
	}
	s.checkCleanedUp(t, r.Run.ID)
}
