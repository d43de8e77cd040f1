package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"spillway/internal/testutil/must"
)

var declaringBinary = sync.OnceValues(func() (string, error) {
	binary := filepath.Join(suite.scratch, "declaring")
	return binary, build(suite.repository, "./internal/e2e/testdata/declaring", binary)
})

const declaringProfile = `name: declaring
load: {rate: 50, duration: 2s}
message: {exchange: shop, routing_key: created, body: body, properties: {content_type: application/json}}
service:
  env: {AMQP_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}", INSERT: "insert into orders (id) values ($1)"}
  queue: orders
  done: {sql: "select id, at from orders where at >= $1"}
setup: {sql: [schema.sql]}
`

// declaringService returns a run of a service that declares its own queues, with the columns of its
// table and the template of its messages.
func declaringService(t *testing.T, columns, body string, settings ...string) call {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"spillway.yaml": declaringProfile, "body": body, "schema.sql": "create table orders (" + columns + ");"} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	command := "service.command=[" + must.Get(declaringBinary())(t) + "]"
	return call{args: slices.Concat([]string{"run", filepath.Join(dir, "spillway.yaml")}, set(command), set(settings...)), env: sharedServers(t).env()}
}

const (
	idAndTime = "id text, at timestamptz default clock_timestamp()"
	arrayBody = `[["{{id}}", {{int 1 5}}], {}, {}]`
)

// TestService_declaresOwnQueues names a parking queue that is declared with the first bad message,
// and a retry queue that never is.
func TestService_declaresOwnQueues(t *testing.T) {
	t.Parallel()
	long(t)
	r := runProfile(t, declaringService(t, idAndTime, arrayBody, "service.parking=orders.error", "service.retry=[orders.retry]",
		"load.bad=[{kind: missing-field, field: /0/1, share: 0.2}]"), 0)
	r.noErrors(t)
	if m := r.Messages; m.Applied+m.Parked != 100 || m.Parked == 0 || m.ParkedByReason["missing-field"] != m.Parked {
		t.Errorf("account %+v, want the bad messages parked, and all others applied", m)
	}
}

func TestService_eventsOfDeclaredExchange(t *testing.T) {
	t.Parallel()
	long(t)
	r := runProfile(t, declaringService(t, idAndTime, arrayBody, "service.done={event: {exchange: shop.events}}", "message.id=body:/0/0"), 0)
	if r.Messages.Applied != 100 {
		t.Errorf("account %+v, want 100 applied", r.Messages)
	}
}

// TestService_idInProtobufBody has the id in field 1, with its length of 36 bytes, and then an
// unknown field that is not UTF-8.
func TestService_idInProtobufBody(t *testing.T) {
	t.Parallel()
	long(t)
	r := runProfile(t, declaringService(t, idAndTime, "\x0a\x24{{id}}\x12\x05\xff\xfe\x00\r\n", "message.properties={content_type: application/x-protobuf}"), 0)
	if r.Messages.Applied != 100 {
		t.Errorf("account %+v, want 100 applied", r.Messages)
	}
}

func TestService_failedStartReportsDeclarations(t *testing.T) {
	t.Parallel()
	long(t)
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
