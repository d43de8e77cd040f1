//go:build all

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// TestBusinessKey_detectsDuplicateEffects has a table with nothing but an integer order id, and a
// service that is not idempotent.
func TestBusinessKey_detectsDuplicateEffects(t *testing.T) {
	t.Parallel()
	r := runProfile(t, declaringService(t, "id integer", `[[{{seq}}, 1], {}, {}]`,
		`service.done={sql: select id from orders, key: "{{seq}}"}`, "publish.replay={share: 0.2, after: 200ms}"), 4)
	r.finding(t, "duplicate-effects")
	if m := r.Messages; m.Applied != 100 || m.Lost != 0 || m.DuplicateEffects == 0 {
		t.Errorf("account %+v, want 100 applied, some of them twice", m)
	}
	sharedServers(t).discard(t, r.Run.ID)
}

// TestBusinessKey_reportsTimeZoneOffset also has a text key that is unique to the run.
func TestBusinessKey_reportsTimeZoneOffset(t *testing.T) {
	t.Parallel()
	r := runProfile(t, declaringService(t, "id text, at timestamp default (clock_timestamp() at time zone 'America/Bogota')", `[["order-{{run}}-{{seq}}", 1], {}, {}]`,
		`service.done={sql: "select id, at at time zone 'UTC' from orders where at at time zone 'UTC' >= $1", key: "order-{{run}}-{{seq}}"}`), 0)
	if found := r.finding(t, "row-times-off"); !strings.Contains(found, "5 h behind") || r.Messages.Applied != 100 {
		t.Errorf("%q, account %+v", found, r.Messages)
	}
	if rate := r.Rates.Applied; rate != nil && *rate <= 0 {
		t.Errorf("%v applied a second, want a true rate or none", *rate)
	}
	if s := r.Latency.Sojourn; s != nil && s.Max > waitTimeout.Seconds() {
		t.Errorf("sojourn %+v", s)
	}
}

// TestBusinessKey_ignoresEarlierRun runs twice against a service that runs already, whose table has
// no time.
func TestBusinessKey_ignoresEarlierRun(t *testing.T) {
	t.Parallel()
	u, dir := setUpInUse(t), t.TempDir()
	for name, text := range map[string]string{
		"order.json": `{"order_id": "{{run}}{{seq}}", "sku": "sku-1", "count": 1}`,
		"spillway.yaml": `name: keys
load: {rate: 100, duration: 1s}
message: {exchange: orders, routing_key: order.created, body: order.json}
service: {queue: inventory.orders, done: {sql: "select order_id::bigint from reservations", key: "{{run}}{{seq}}"}}
topology: {isolation: predeclared}`,
	} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	u.serve(t)
	for range 2 {
		r := runProfile(t, call{args: []string{"run", filepath.Join(dir, "spillway.yaml")}, env: u.env()}, 0)
		if m := r.Messages; m.Applied != 100 || m.DuplicateEffects != 0 {
			t.Errorf("account %+v, want 100 applied once", m)
		}
	}
}
