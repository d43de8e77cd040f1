package topology

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func exampleDefinitions(t *testing.T) []byte {
	t.Helper()
	return must.Get(os.ReadFile("../../../examples/inventory/definitions.json"))(t)
}

func TestFromDefinitions_followsDeadLettering(t *testing.T) {
	t.Parallel()
	p := must.Get(FromDefinitions(exampleDefinitions(t), Path{Exchange: "orders", Work: "inventory.orders"}))(t)
	if got, want := p.QueueNames(), []string{
		"inventory.orders", "inventory.orders.retry.2s", "inventory.orders.retry.10s", "inventory.orders.retry.1m", "inventory.orders.parking",
	}; !slices.Equal(got, want) {
		t.Errorf("queues %v, want %v", got, want)
	}
	if p.Parking != "inventory.orders.parking" || !slices.Equal(p.TierNames(), []string{"2s", "10s", "1m"}) || p.ShortestTierDelay() != 2*time.Second {
		t.Errorf("parking %q, tiers %v, the shortest %v", p.Parking, p.TierNames(), p.ShortestTierDelay())
	}
	if want := []Binding{{"orders", "inventory.orders", "order.created"}}; !slices.Equal(p.Bindings, want) {
		t.Errorf("bindings %v, want %v", p.Bindings, want)
	}
	var sent map[string][]map[string]any
	must.Do(t, json.Unmarshal(p.Definitions, &sent))
	if len(sent["queues"]) != 6 || len(sent["policies"]) != 4 || sent["queues"][0]["vhost"] != nil {
		t.Errorf("the broker is given %s", p.Definitions)
	}
}

func TestFromDefinitions_followsExchangeBindings(t *testing.T) {
	t.Parallel()
	const text = `{"users": [{"name": "u", "password_hash": "secret"}],
 "exchanges": [{"name": "again", "vhost": "a", "type": "topic"}, {"name": "dead", "vhost": "a", "type": "direct"}],
 "queues": [{"name": "work", "vhost": "a", "arguments": {"x-dead-letter-exchange": "dead", "x-dead-letter-routing-key": "given-up"}},
  {"name": "wait", "vhost": "a", "arguments": {"x-dead-letter-exchange": "again", "x-dead-letter-routing-key": "order.x.created"}},
  {"name": "lot", "vhost": "a", "arguments": {}}, {"name": "other", "vhost": "a", "arguments": {}}, {"name": "far", "vhost": "b", "arguments": {}}],
 "bindings": [{"source": "again", "vhost": "a", "destination": "work", "destination_type": "queue", "routing_key": "order.#.created"},
  {"source": "dead", "vhost": "a", "destination": "lot", "destination_type": "queue", "routing_key": "given-up"},
  {"source": "dead", "vhost": "a", "destination": "other", "destination_type": "queue", "routing_key": "else"}]}`
	p := must.Get(FromDefinitions([]byte(text), Path{Work: "work"}))(t)
	if p.Parking != "lot" || !slices.Equal(p.TierNames(), []string{"wait"}) {
		t.Errorf("parking %q, tiers %v", p.Parking, p.TierNames())
	}
	if sent := string(p.Definitions); strings.Contains(sent, "secret") || strings.Contains(sent, "far") {
		t.Errorf("the broker is given more than the virtual host of the queue: %s", sent)
	} else if !strings.Contains(sent, `"policies":[]`) {
		t.Errorf("the broker is given no list of policies, as the export has none: %s", sent)
	}
}

// Each Celery worker has a queue like this for control commands.
func TestFromDefinitions_dropsDanglingBindings(t *testing.T) {
	t.Parallel()
	const text = `{"exchanges": [{"name": "celery", "type": "direct"}, {"name": "celery.pidbox", "type": "fanout"}], "queues": [{"name": "celery"}],
 "bindings": [{"source": "celery.pidbox", "destination": "celery@host.celery.pidbox", "destination_type": "queue", "routing_key": ""},
  {"source": "celery", "destination": "celery", "destination_type": "queue", "routing_key": "celery"}]}`
	p := must.Get(FromDefinitions([]byte(text), Path{Work: "celery"}))(t)
	if sent := string(p.Definitions); strings.Contains(sent, "celery@host") || !strings.Contains(sent, `"destination":"celery"`) {
		t.Errorf("the broker is given %s", sent)
	}
}

func TestFromDefinitions_knowsBuiltInExchanges(t *testing.T) {
	t.Parallel()
	const text = `{"queues": [{"name": "work", "arguments": {"x-dead-letter-exchange": "amq.direct", "x-dead-letter-routing-key": "given-up"}},
  {"name": "lot", "arguments": {}}, {"name": "other", "arguments": {}}],
 "bindings": [{"source": "amq.direct", "destination": "lot", "destination_type": "queue", "routing_key": "given-up"},
  {"source": "amq.direct", "destination": "other", "destination_type": "queue", "routing_key": "else"}]}`
	p := must.Get(FromDefinitions([]byte(text), Path{Exchange: "amq.topic", Work: "work"}))(t)
	if p.Parking != "lot" || strings.Contains(string(p.Definitions), "amq.topic") {
		t.Errorf("parking %q; the broker is given %s", p.Parking, p.Definitions)
	}
}

func TestFromDefinitions_addsEventQueue(t *testing.T) {
	t.Parallel()
	events := Binding{Exchange: "inventory", Queue: "mine.1", Key: "reservation.#"}
	p := must.Get(FromDefinitions(exampleDefinitions(t), Path{Work: "inventory.orders", Events: events}))(t)
	own := p.Extra
	if own == nil || len(own.Queues) != 1 || own.Queues[0].Name != "mine.1" || !slices.Equal(own.Bindings, []Binding{events}) {
		t.Fatalf("beside the service's queues there is %+v", own)
	}
	if policy := own.Policies[0]; policy.Pattern != `^mine\.1$` || policy.Definition["overflow"] != "reject-publish" || len(policy.Definition) != 1 {
		t.Errorf("its policy is %+v, which may let events go", policy)
	}
	if slices.Contains(p.QueueNames(), "mine.1") || strings.Contains(string(p.Definitions), "mine.1") {
		t.Error("it is taken for one of the service's")
	}
}

func TestFromDefinitions_errors(t *testing.T) {
	t.Parallel()
	for want, path := range map[string]Path{
		`no queue "lot" among`:                           {Work: "inventory.orders", Parking: "lot"},
		`no exchange "nowhere" among orders, inventory,`: {Work: "inventory.orders", Exchange: "nowhere"},
		`no exchange "events" among orders, inventory,`:  {Work: "inventory.orders", Exchange: "orders", Events: Binding{Exchange: "events"}},
	} {
		if _, err := FromDefinitions(exampleDefinitions(t), path); !errors.Is(err, ErrBadDefinitions) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %s", path, err, want)
		}
	}
	for _, text := range []string{"", "[]", `{"queues": 1}`} {
		if _, err := FromDefinitions([]byte(text), Path{Work: "q"}); !errors.Is(err, ErrBadDefinitions) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestFromDefinitions_withoutWorkQueue(t *testing.T) {
	t.Parallel()
	const policy = `{"vhost": "/", "name": "cap", "pattern": "^orders$", "definition": {"max-length": 1000}}`
	text := []byte(`{"policies": [` + policy + `]}`)
	path := Path{Work: "orders", Exchange: "shop", Parking: "lot", Events: Binding{Exchange: "done", Queue: "events"}}

	p, err := FromDefinitions(text, path)
	if err != nil || !p.SelfDeclared || p.Extra != nil || !strings.Contains(string(p.Definitions), `"max-length":1000`) {
		t.Errorf("%+v, error %v", p, err)
	}

	_, existingErr := Existing(text, path)
	_, declaredErr := Declared(text, path, nil)
	for _, err := range []error{existingErr, declaredErr} {
		if !errors.Is(err, ErrBadDefinitions) || !strings.Contains(err.Error(), `no queue "orders"`) {
			t.Errorf("the export of a broker: error %v", err)
		}
	}

	_, err = FromDefinitions([]byte(`{"policies": [`+policy+`, {"vhost": "other"}]}`), path)
	if err == nil || !strings.Contains(err.Error(), "service.queue orders selects none") {
		t.Errorf("two virtual hosts: error %v", err)
	}
}

func TestFromDefinitions_namesBindingWithMissingExchange(t *testing.T) {
	t.Parallel()
	for binding, want := range map[string]string{
		`"source": "shops", "destination": "q", "destination_type": "queue"`:              `the binding from "shops" to queue "q" needs exchange "shops"`,
		`"source": "shop", "destination": "audit", "destination_type": "exchange"`:        `the binding from "shop" to exchange "audit" needs exchange "audit"`,
		`"source": "amq.topic", "destination": "shop", "destination_type": "exchange"`:    "",
		`"source": "amq.rabbitmq.trace", "destination": "q", "destination_type": "queue"`: "",
	} {
		text := `{"exchanges": [{"name": "shop"}], "queues": [{"name": "q"}], "bindings": [{` + binding + `}]}`
		_, err := FromDefinitions([]byte(text), Path{Work: "q"})
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: error %v, want %s", binding, err, want)
		}
	}
}

func TestExisting_leavesQueuesUnchanged(t *testing.T) {
	t.Parallel()
	path := Path{
		Exchange: "orders", Work: "inventory.orders", Parking: "inventory.orders.parking",
		Retry: []string{"inventory.orders.retry.2s", "inventory.orders.retry.10s", "inventory.orders.retry.1m"},
	}
	known := must.Get(Existing(exampleDefinitions(t), path))(t)
	named := FromNames(path)
	for _, p := range []*Plan{known, named} {
		if !p.InUse || p.Definitions != nil || !slices.Equal(p.QueueNames(), named.QueueNames()) || p.Work != path.Work || p.Parking != path.Parking {
			t.Errorf("%+v", p)
		}
	}
	if got := known.TierNames(); !slices.Equal(got, []string{"2s", "10s", "1m"}) || !slices.Equal(named.TierNames(), path.Retry) {
		t.Errorf("tiers %v and %v, want them by delay where that is known", got, named.TierNames())
	}
}

func TestFromDefinitions_keepsPoliciesOfSingleVhostExport(t *testing.T) {
	t.Parallel()
	const text = `{"queues": [{"name": "work", "arguments": {}}, {"name": "lot", "arguments": {}}],
 "policies": [{"vhost": "a", "name": "p", "pattern": "^work$", "apply-to": "queues", "priority": 0, "definition": {"dead-letter-exchange": "", "dead-letter-routing-key": "lot"}}]}`
	p := must.Get(FromDefinitions([]byte(text), Path{Work: "work"}))(t)
	if p.Parking != "lot" || strings.Contains(string(p.Definitions), "vhost") {
		t.Errorf("parking %q; the broker is given %s", p.Parking, p.Definitions)
	}
}
