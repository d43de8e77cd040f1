package brokertest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
)

// MessageID returns the id of a message of the namespace's run.
func MessageID(ns admin.Namespace, seq int64) string {
	return envelope.Identity{Run: strings.TrimPrefix(ns.Scope(), admin.ScopePrefix), Seq: seq}.MessageID(time.Now())
}

// CheckDoubt audits a service's queues as if the message with sequence number 0 were missing. The
// reason why it need not be lost must contain want. If want is "", it must be proved lost.
func CheckDoubt(t testing.TB, ns admin.Namespace, plan *topology.Plan, want string) {
	t.Helper()
	contents, err := ns.Read(t.Context(), plan.QueueNames(), func(map[string][]admin.Stored) bool { return true })
	doubts := contents.Doubts(func(seq int64) bool { return seq != 0 })
	if errors.Is(err, admin.ErrIncomplete) {
		doubts = append(doubts, err.Error())
	} else if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(doubts, "; "); !strings.Contains(got, want) || (want == "" && got != "") {
		t.Errorf("the doubts are %q, want %q", got, want)
	}
}
