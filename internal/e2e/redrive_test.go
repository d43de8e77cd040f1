//go:build all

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

// Two messages in five fail permanently, so the run misses its threshold on parking and keeps its
// parking lot.
func TestRedrive_movesSelectedMessages(t *testing.T) {
	t.Parallel()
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
			t.Fatalf("redrive %v: exit %d, want %d\n%s", more, end.code, want, end.output())
		}
		return end.output()
	}
	dry := redrive(0, "--dry-run")
	if lines := strings.Count(dry, " class \"permanent\" "); lines != n || strings.Contains(dry, "sku") || !strings.Contains(dry, "nothing was") {
		t.Errorf("a dry run with %d lines of %d parked messages:\n%.2000s", lines, n, dry)
	}
	if text := redrive(0, "--dry-run", "--show-body", "--limit", "1"); !strings.Contains(text, "sku") {
		t.Errorf("no body in %q", text)
	}
	var answer struct {
		Parked, Selected, Moved int
		Messages                []struct {
			Class string
			Body  []byte `json:"body_base64"`
		}
	}
	awaitReady(t, lot, parkingLot, n)
	end := spillway(t, call{args: []string{"redrive", r.dir, "--dry-run", "--show-body", "--json"}, env: s.env()})
	must.Do(t, json.Unmarshal([]byte(end.stdout), &answer))
	if m := answer.Messages; answer.Parked != n || answer.Selected != n || answer.Moved != 0 || len(m) != n || m[0].Class != "permanent" || !strings.Contains(string(m[0].Body), "sku") {
		t.Errorf("a dry run of %d parked messages as JSON:\n%.2000s", n, end.stdout)
	}
	if text := redrive(0, "--error-class", "transient"); !strings.Contains(text, "0 of ") {
		t.Errorf("a class that no message has: %q", text)
	}
	id, _, _ := strings.Cut(dry, " ")
	if text := redrive(0, "--id", strings.Trim(id, `"`)); !strings.Contains(text, "1 of ") {
		t.Errorf("one id: %q", text)
	}
	n-- // it waits for workers
	// These messages always fail permanently, so all are parked again and the redrive must stop.
	// The low rate gives them time to return.
	text := redrive(3, "--rate", "10", "--work")
	if !strings.Contains(text, "parked again") {
		t.Errorf("a redrive in vain: %q", text)
	}
	separateUsers(t, s, rabbit.VhostOf(r.Run.ID), func(t *testing.T) { awaitReady(t, lot, parkingLot, n-10) })
	s.discard(t, r.Run.ID)
}

const parkingLot = "inventory.orders.parking"

// separateUsers checks least privilege: inspecting needs no write permission, and moving needs it
// on the default exchange only.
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
		t.Run(name, func(t *testing.T) { // in any order; each leaves enough messages for the others
			user, _ := s.brokerUser(t, "management", permissions{"^$", "^$", "^$"})
			at := must.Get(url.Parse(user.uri))(t)
			s.request(t, http.MethodPut, "/api/permissions/"+vhost+"/"+at.User.Username(), permissions{"^$", row.write, "parking$"})
			allAreBack(t)
			args := append([]string{"redrive", "--from", parkingLot, "--to", "inventory.orders", "--vhost", vhost}, row.args...)
			end := spillway(t, call{args: args, env: user.env()})
			if end.code != row.code || !strings.Contains(end.output(), row.want) {
				t.Errorf("exit %d, want %d and %q\n%.2000s", end.code, row.code, row.want, end.output())
			}
		})
	}
}
