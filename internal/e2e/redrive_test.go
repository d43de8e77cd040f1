package e2e

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

// TestARedriveMovesWhatIsChosenAndItsWorkersApplyIt has a run that leaves its parking lot: two messages in five fail for good, and the threshold that
// nothing is parked is missed.
func TestARedriveMovesWhatIsChosenAndItsWorkersApplyIt(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	r := runProfile(t, s.call(short(set("workers.fail.permanent=0.4", "seed=3", "inbox.strategy=transaction", "workers.concurrency=8", "thresholds=[messages.parked==0]")...)...), 3)
	n, lot := int(r.Messages.Parked), s.channel(t, rabbit.VhostOf(r.Run.ID))
	if n < 40 {
		t.Fatalf("%d parked", n)
	}
	redrive := func(want int, more ...string) string {
		t.Helper()
		awaitReady(t, lot, parkingLot, n)
		end := spillway(t, call{args: append([]string{"redrive", r.dir}, more...), env: s.env()})
		if end.code != want {
			t.Fatalf("redrive %v: exit %d, want %d\n%s", more, end.code, want, end.said())
		}
		return end.said()
	}
	dry := redrive(0, "--dry-run")
	if lines := strings.Count(dry, " class \"permanent\" "); lines != n || strings.Contains(dry, "sku") || !strings.Contains(dry, "nothing was") {
		t.Errorf("a dry run with %d lines of %d parked messages:\n%.2000s", lines, n, dry)
	}
	if said := redrive(0, "--dry-run", "--show-body", "--limit", "1"); !strings.Contains(said, "sku") {
		t.Errorf("no body in %q", said)
	}
	if said := redrive(0, "--error-class", "transient"); !strings.Contains(said, "0 of ") {
		t.Errorf("a class that no message has: %q", said)
	}
	id, _, _ := strings.Cut(dry, " ")
	if said := redrive(0, "--id", strings.Trim(id, `"`)); !strings.Contains(said, "1 of ") {
		t.Errorf("one id: %q", said)
	}
	n-- // it waits for workers
	// The profile's workers fail these for good each time, so all come back: that is what the bound is for. The rate gives them time for it.
	said := redrive(3, "--rate", "10", "--work")
	if !strings.Contains(said, "parked again") {
		t.Errorf("a redrive in vain: %q", said)
	}
	separateUsers(t, s, rabbit.VhostOf(r.Run.ID), func(t *testing.T) { awaitReady(t, lot, parkingLot, n-10) })
	s.discard(t, r.Run.ID)
}

const parkingLot = "inventory.orders.parking"

// separateUsers is what operators want: who looks at what failed may not write, and who may bring it back may write to the default exchange alone.
func separateUsers(t *testing.T, s shared, vhost string, allAreBack func(t *testing.T)) {
	t.Helper()
	for name, row := range map[string]struct {
		write string
		args  []string
		code  int
		want  string
	}{
		"a reader looks":            {"^$", []string{"--dry-run"}, 0, "nothing was"},
		"a reader does not move":    {"^$", nil, 6, "access to exchange 'amq.default'"},
		"a mover moves to the work": {`^amq\.default$`, []string{"--limit", "10"}, 0, "10 of "},
	} {
		t.Run(name, func(t *testing.T) { // in no order, and each leaves the others enough
			user, _ := s.brokerUser(t, "", rights{"^$", "^$", "^$"})
			user.management = ""
			at := must.Get(url.Parse(user.uri))(t)
			s.request(t, http.MethodPut, "/api/permissions/"+vhost+"/"+at.User.Username(), rights{"^$", row.write, "parking$"})
			allAreBack(t)
			args := append([]string{"redrive", "--from", parkingLot, "--to", "inventory.orders", "--vhost", vhost}, row.args...)
			end := spillway(t, call{args: args, env: user.env()})
			if end.code != row.code || !strings.Contains(end.said(), row.want) {
				t.Errorf("exit %d, want %d and %q\n%.2000s", end.code, row.code, row.want, end.said())
			}
		})
	}
}

// What somebody else's services wrote on a message goes with it, and a mistyped queue costs nothing.
func TestARedriveOfForeignMessagesKeepsWhatIsOnThem(t *testing.T) {
	t.Parallel()
	long(t)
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
	redrive := func(from, to string) ended {
		awaitReady(t, lot, "lot", 1)
		return spillway(t, call{args: []string{"redrive", "--vhost", vhost, "--from", from, "--to", to}, env: s.env()})
	}
	if end := redrive("no-such", "work"); end.code != 6 || !strings.Contains(end.stderr, "no-such") {
		t.Errorf("from a queue that is not there: exit %d\n%s", end.code, end.said())
	}
	if end := redrive("lot", "elsewhere"); end.code != 6 || !strings.Contains(end.said(), "refused the message") {
		t.Errorf("to a queue that is not there: exit %d\n%s", end.code, end.said())
	}
	if end := redrive("lot", "work"); end.code != 0 || !strings.Contains(end.said(), "1 of 1") {
		t.Fatalf("exit %d\n%s", end.code, end.said())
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

// TestARedriveAsAPhaseAppliesWhatAnOutageParked has --max-time end in the middle of the redrive, seconds after all was offered: that cuts nothing short.
func TestARedriveAsAPhaseAppliesWhatAnOutageParked(t *testing.T) {
	t.Parallel()
	long(t)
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
	s.nothingLeft(t, r.Run.ID)
}
