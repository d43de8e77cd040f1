//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// TestService_declaresOwnQueues names a parking queue that is declared with the first bad message,
// and a retry queue that never is.
func TestService_declaresOwnQueues(t *testing.T) {
	t.Parallel()
	r := runProfile(t, declaringService(t, idAndTime, arrayBody, "service.parking=orders.error", "service.retry=[orders.retry]",
		"load.bad=[{kind: missing-field, field: /0/1, share: 0.2}]"), 0)
	r.noErrors(t)
	if m := r.Messages; m.Applied+m.Parked != 100 || m.Parked == 0 || m.ParkedByReason["missing-field"] != m.Parked {
		t.Errorf("account %+v, want the bad messages parked, and all others applied", m)
	}
}

func TestService_eventsOfDeclaredExchange(t *testing.T) {
	t.Parallel()
	r := runProfile(t, declaringService(t, idAndTime, arrayBody, "service.done={event: {exchange: shop.events}}", "message.id=body:/0/0"), 0)
	if r.Messages.Applied != 100 {
		t.Errorf("account %+v, want 100 applied", r.Messages)
	}
}

func TestService_policiesForDeclaredQueue(t *testing.T) {
	t.Parallel()
	definitions := filepath.Join(t.TempDir(), "policies.json")
	must.Do(t, os.WriteFile(definitions, []byte(`{"policies": [{"vhost": "/", "name": "cap", "pattern": "^orders$", "apply-to": "queues",
		"definition": {"max-length": 1000, "overflow": "reject-publish"}}]}`), 0o600))

	r := runProfile(t, declaringService(t, idAndTime, arrayBody, "setup.definitions="+definitions, "service.done={event: {exchange: shop.events}}", "message.id=body:/0/0"), 0)
	if r.Messages.Applied != 100 {
		t.Errorf("account %+v, want 100 applied", r.Messages)
	}
}

// TestService_idInProtobufBody has the id in field 1, with its length of 36 bytes, and then an
// unknown field that is not UTF-8.
func TestService_idInProtobufBody(t *testing.T) {
	t.Parallel()
	r := runProfile(t, declaringService(t, idAndTime, "\x0a\x24{{id}}\x12\x05\xff\xfe\x00\r\n", "message.properties={content_type: application/x-protobuf}"), 0)
	if r.Messages.Applied != 100 {
		t.Errorf("account %+v, want 100 applied", r.Messages)
	}
}

func TestService_failedStartReportsDeclarations(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]string{
		"message.routing_key=create": `exchange "shop" has no route for the key "create"; set message.exchange to "shop" and message.routing_key to "created"; ` +
			`it declared the queue "orders", and the exchanges "shop", "shop.events"`,
		"service.command=[sleep, '1']": "it declared no queue: check that service.env passes it {{amqp}}, and if it expects its queues to exist, set setup.definitions",
	} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			if end := spillway(t, declaringService(t, idAndTime, arrayBody, setting)); end.code != 6 || !strings.Contains(end.stderr, want) {
				t.Errorf("exit %d, want 6 and %q:\n%s", end.code, want, end.output())
			}
		})
	}
}
