//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"slices"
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
