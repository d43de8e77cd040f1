//go:build all

package e2e

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/sys/defect"
)

// runWithRefusals performs a short run in which 30 % of the messages are refused and produce
// events.
func runWithRefusals(t *testing.T, s shared, want int, more ...string) run {
	t.Helper()
	args := short(slices.Concat(shortDrain(want), set("workers.fail.refused=0.3"), more)...)
	return runProfile(t, s.call(args...), want)
}

// dyingRelays configures concurrent relays that claim one row at a time, die often and are
// replaced. One claim in ten dies between confirm and mark, which leaves a duplicate, and another
// while the confirm is in flight. About 70 claims make a duplicate practically certain.
var dyingRelays = set("inbox.events.relays=2", "inbox.events.batch=1", "inbox.events.kill_share=0.15")

// wantEvents fails unless some messages were refused, and each has one row and one event by its id.
func (r run) wantEvents(t *testing.T) *result.Events {
	t.Helper()
	e, m := r.Inbox.Events, r.Messages
	if e == nil || e.Relay == nil {
		t.Fatalf("no events in %+v", r.Inbox)
	}
	// Three in ten of 150 messages are 45; 5 standard deviations are 28.
	if e.Refused < 17 || e.Refused > 73 || e.Refused != m.Refused || e.Rows != e.Refused || e.Distinct != e.Rows || e.Unsent != 0 {
		t.Errorf("%d refused by the account, %+v; want about 45, with as many rows and distinct events", m.Refused, e)
	}
	if m.Applied+m.Refused != m.Offered {
		t.Errorf("applied %d and refused %d of %d", m.Applied, m.Refused, m.Offered)
	}
	if e.Relay.Skipped != 0 || e.Relay.Published < e.Distinct+e.Duplicates {
		t.Errorf("relays %+v left more copies than they published, or skipped rows: %+v", e.Relay, e)
	}
	return e
}

func TestEvents_onePerRefusal(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for _, strategy := range []string{"statement", "batch"} { // and transaction below
		t.Run(strategy, func(t *testing.T) {
			t.Parallel()
			r := runWithRefusals(t, s, 0, "--set", "inbox.strategy="+strategy)
			r.noErrors(t)
			if e := r.wantEvents(t); e.Duplicates != 0 || e.Relay.Kills != 0 {
				t.Errorf("%+v, relays %+v; want no copies and no deaths", e, e.Relay)
			}
			s.checkCleanedUp(t, r.Run.ID)
		})
	}
}

// The run uses prefix isolation, and must clean up.
func TestEvents_atLeastOnceWhenRelaysDie(t *testing.T) {
	t.Parallel()
	s, vhost := sharedServers(t).vhost(t)
	r := runWithRefusals(t, s, 0, slices.Concat(dyingRelays, byPrefix("arguments", "read"), set("topology.prefix=mine", "inbox.strategy=transaction"))...)
	r.noErrors(t)
	e := r.wantEvents(t)
	if e.Duplicates == 0 || e.Relay.Duplicates == 0 || e.Relay.Kills == 0 {
		t.Errorf("%+v, relays %+v; want deaths, and copies for them", e, e.Relay)
	}
	s.checkCleanedUp(t, r.Run.ID)
	if queues := s.queues(t, vhost); len(queues) != 0 {
		t.Errorf("queues are %v, want none left", queues)
	}
	for _, name := range s.names(t, "/api/exchanges/"+vhost) {
		if strings.Contains(name, "inventory") {
			t.Errorf("exchange %q is left", name)
		}
	}
}

// The topology is predeclared, and nothing is bound to its events exchange, so every event is both
// returned and confirmed.
func TestEvents_unroutableStayUnsent(t *testing.T) {
	t.Parallel()
	s, vhost := sharedServers(t).vhost(t)
	prefix := s.predeclare(t, vhost, "--set", "inbox.events.relay=on")
	s.request(t, http.MethodDelete, "/api/bindings/"+vhost+"/e/"+prefix+".inventory.events/q/"+prefix+".inventory.events/stock.*", nil)
	r := runWithRefusals(t, s, 4, predeclared(prefix)...)
	e := r.Inbox.Events
	if e == nil || e.Refused == 0 || e.Rows != e.Refused || e.Unsent != e.Rows || e.Distinct != 0 {
		t.Errorf("events %+v, want a row for each refusal, and all of them unsent", e)
	}
	if message := r.finding(t, "events-mismatch"); !strings.Contains(message, "rows unsent") {
		t.Errorf("finding %q does not name what is unsent", message)
	}
	s.discard(t, r.Run.ID)
}

func TestEvents_warnsWithoutRelay(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runWithRefusals(t, s, 0, "--set", "inbox.events.relay=off")
	r.noErrors(t)
	if message := r.finding(t, "events-not-relayed"); r.Inbox.Events != nil || !strings.Contains(message, "inbox.events.relay off") {
		t.Errorf("events %+v, finding %q", r.Inbox.Events, message)
	}
}

// The tests above run the same scenarios without the defects, and pass.
func TestEvents_auditDetectsMissingEvent(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for name, row := range map[string]struct {
		defect   defect.Defect
		strategy string
		off      func(e *result.Events) bool // what the audit must have seen
	}{
		"a row marked sent without being published": {defect.MarkedUnpublished, "batch", func(e *result.Events) bool {
			return e.Rows == e.Refused && e.Unsent == 0 && e.Distinct > 0 && e.Distinct < e.Rows
		}},
		"a refusal without its row": {defect.RefusedUntold, "transaction", func(e *result.Events) bool {
			return e.Rows > 0 && e.Rows < e.Refused && e.Distinct == e.Rows
		}},
		"events that the audit did not read": {defect.EventsNotRead, "batch", func(e *result.Events) bool {
			return e.Rows == e.Refused && e.Unsent == 0 && e.Distinct == 0
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runWithRefusals(t, s.withDefect(t, row.defect), 4, "--set", "inbox.strategy="+row.strategy)
			message := r.finding(t, "events-mismatch")
			if e := r.Inbox.Events; e == nil || !row.off(e) || r.Verdict != result.Fail {
				t.Errorf("verdict %q, events %+v, finding %q", r.Verdict, e, message)
			}
			if m := r.Messages; m.Lost+m.DuplicateEffects+m.MissingEffects != 0 {
				t.Errorf("the account of the messages is %+v, want nothing wrong with it", m)
			}
			s.discard(t, r.Run.ID)
		})
	}
}
