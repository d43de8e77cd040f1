//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// The service reads the id from a header, and ignores an order's version.
func TestService_capturedAndInvalidMessages(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	args := withVariant("goes-by-header", inventoryExample(t))
	const messages = `{"order_id": "a", "sku": "sku-1", "count": 1, "version": "v1"}
{"routing_key":"order.created","properties":{"correlation_id":"c","headers":{"tries":3,"list":[1,{"a":null}],"x-event-id":"old"}},` +
		`"payload":"{\"order_id\": \"b\", \"sku\": \"sku-2\", \"count\": 2, \"version\": 1}","payload_encoding":"string"}`
	must.Do(t, os.WriteFile(filepath.Join(filepath.Dir(args[1]), "captured.jsonl"), []byte(messages), 0o600))
	for _, set := range []string{
		"faults=[]", "message.body=captured.jsonl", "message.id=header:x-event-id",
		"load.bad=[{kind: bad-json, share: 0.1}, {kind: missing-field, field: /sku, share: 0.1}, {kind: unknown-schema, field: /version, share: 0.1}, {kind: empty-id, share: 0.1}]",
	} {
		args = append(args, "--set", set)
	}
	r := runProfile(t, call{args: append(args, "-z", "3s"), env: s.env()}, 3)
	m := r.Messages
	cut, missing, nameless := m.ParkedByReason["bad-json"], m.ParkedByReason["missing-field"], m.ParkedByReason["empty-id"]
	if m.Offered != 300 || m.Applied+m.Parked != 300 || m.Parked != cut+missing+nameless || min(cut, missing, nameless) < 5 || m.ParkedByReason["unknown-schema"] != 0 {
		t.Errorf("account %+v, want all kinds of bad messages parked but one, and all others applied", m)
	}
	if found := r.finding(t, "expectation"); !strings.Contains(found, "deliberately invalid messages took effect") || !strings.Contains(found, "(unknown-schema)") {
		t.Errorf("the versions that nobody knows are told by %q", found)
	}
	s.discard(t, r.Run.ID)
}
