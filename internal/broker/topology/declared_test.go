package topology

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

const declaredExport = `{"exchanges": [{"name": "shop", "type": "topic"}, {"name": "outer", "type": "fanout"}],
 "queues": [{"name": "work", "arguments": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "work.XQ"}}, {"name": "other"}],
 "bindings": [{"source": "shop", "destination": "work", "destination_type": "queue", "routing_key": "order.*"},
  {"source": "outer", "destination": "shop", "destination_type": "exchange"}]}`

func TestDeclared_allowsLateQueues(t *testing.T) {
	t.Parallel()
	p := must.Get(Declared([]byte(declaredExport), Path{Work: "work", Retry: []string{"work.DQ", "other"}}, []string{"work"}))(t)
	if !p.SelfDeclared || p.Parking != "work.XQ" || !slices.Equal(p.TierNames(), []string{"work.DQ", "other"}) || !slices.Equal(p.QueueNames(), []string{"work", "other"}) {
		t.Errorf("plan %+v", p)
	}
}

func TestDeclared_checksRoute(t *testing.T) {
	t.Parallel()
	const remedy = `set message.exchange to "shop" and message.routing_key to a key that matches "order.*"`
	alternate := strings.Replace(declaredExport, `"type": "topic"`, `"type": "topic", "arguments": {"alternate-exchange": "outer"}`, 1)
	byPolicy := strings.Replace(declaredExport, `{`, `{"policies": [{"name": "ae", "pattern": "^shop$", "apply-to": "exchanges", "definition": {"alternate-exchange": "outer"}}],`, 1)
	for name, row := range map[string]struct{ export, exchange, keys, events, want string }{
		"default exchange":   {declaredExport, "", "work", "", ""},
		"one key of several": {declaredExport, "shop", "a order.created", "", ""},
		"through exchanges":  {declaredExport, "outer", "order.created", "", ""},
		"alternate exchange": {alternate, "shop", "a", "", ""},
		"the same by policy": {byPolicy, "shop", "a", "", ""},
		"behind an exchange": {byPolicy, "outer", "a", "", ""},
		"another's policy":   {strings.Replace(byPolicy, "^shop$", "^audit$", 1), "shop", "a", "", `exchange "shop" has no route for the key "a"; ` + remedy},
		"a policy of queues": {strings.Replace(byPolicy, `"apply-to": "exchanges"`, `"apply-to": "queues"`, 1), "shop", "a", "", `exchange "shop" has no route for the key "a"; ` + remedy},
		"no such queue":      {declaredExport, "", "jobs", "", `exchange "" has no route for the key "jobs"; ` + remedy},
		"no such exchange":   {declaredExport, "shops", "a", "", `exchange "shops" does not exist; ` + remedy},
		"no binding":         {declaredExport, "shop", "order", "", `exchange "shop" has no route for the key "order"; ` + remedy},
		"no event exchange":  {declaredExport, "", "work", "events", `service.done.event.exchange: exchange "events" does not exist`},
	} {
		_, err := Declared([]byte(row.export), Path{Exchange: row.exchange, Work: "work", Events: Binding{Exchange: row.events}}, strings.Fields(row.keys))
		if (err == nil) != (row.want == "") || (err != nil && !strings.Contains(err.Error(), row.want)) {
			t.Errorf("%s: %v, want %q", name, err, row.want)
		}
	}
}

func TestDeclared_checksEachKey(t *testing.T) {
	t.Parallel()
	_, err := Declared([]byte(declaredExport), Path{Exchange: "shop", Work: "work", EachKey: true}, []string{"order.created", "paid"})
	if err == nil || !strings.Contains(err.Error(), `no route for the key "paid"`) {
		t.Error(err)
	}
}

func TestQuoteNames_truncatesAndQuotes(t *testing.T) {
	t.Parallel()
	if got, want := QuoteNames([]string{"a\n", "b\u0085", "c", "d"}, 2), `"a\n", "b\u0085" and 2 more`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
