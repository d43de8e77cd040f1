package topology

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// exportWith returns an export of two virtual hosts, in which "a" has an operator policy with that definition.
func exportWith(definition string) []byte {
	return []byte(`{"queues": [{"name": "work", "vhost": "a"}, {"name": "far", "vhost": "b"},
  {"name": "wait", "vhost": "a", "arguments": {"x-message-ttl": 300000, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "work"}}],
 "parameters": [{"component": "shovel", "vhost": "a", "name": "out", "value": {"dest-uri": "amqp://u:secret@elsewhere"}},
  {"component": "operator_policy", "vhost": "b", "name": "other", "value": {"pattern": "", "definition": {"max-length": 1}}},
  {"component": "operator_policy", "vhost": "a", "name": "limits", "value": {"pattern": ".*", "priority": 7, "definition": ` + definition + `}}]}`)
}

func importedParameters(t *testing.T, p *Plan) string {
	t.Helper()
	var sections map[string]json.RawMessage
	must.Do(t, json.Unmarshal(p.Definitions, &sections))
	return string(sections["parameters"])
}

func TestFromDefinitions_importsOperatorPolicies(t *testing.T) {
	t.Parallel()
	const want = `[{"component":"operator_policy","name":"limits","value":{"definition":{"max-length":200},"pattern":".*","priority":7}}]`
	for name, definition := range map[string]string{
		"from the management API": `{"max-length": 200}`,
		"from rabbitmqctl":        `[["max-length", 200]]`,
		"with a mirroring key":    `{"max-length": 200, "ha-sync-mode": "automatic"}`,
	} {
		p := must.Get(FromDefinitions(exportWith(definition), Path{Work: "work", Target: &Target{}}))(t)
		if got := importedParameters(t, p); got != want {
			t.Errorf("%s: the broker is given %s", name, got)
		}
	}
}

func TestFromDefinitions_namesOmittedOperatorPolicy(t *testing.T) {
	t.Parallel()
	p := must.Get(FromDefinitions(exportWith(`{"ha-mode": "all"}`), Path{Work: "work", Target: &Target{ExchangeTypes: []string{"direct", "fanout", "topic", "headers"}}}))(t)
	want := []string{`ha-mode of operator policy "limits", which a run on this broker does not use`}
	if got := importedParameters(t, p); got != "[]" || !slices.Equal(p.Omitted, want) {
		t.Errorf("the broker is given %s, without %q", got, p.Omitted)
	}
}

func TestFromDefinitions_exemptsEventQueueFromOperatorPolicies(t *testing.T) {
	t.Parallel()
	path := Path{Work: "work", Events: Binding{Exchange: "amq.topic", Queue: "mine"}}
	got := importedParameters(t, must.Get(FromDefinitions(exportWith(`{"max-length": 200}`), path))(t))
	if !strings.Contains(got, `{"apply-to":"queues","definition":{"expires":3600000},"pattern":"^mine$","priority":8}`) {
		t.Errorf("the broker is given %s", got)
	}
}

func TestFromDefinitions_lowerTTLIsTheDelay(t *testing.T) {
	t.Parallel()
	for policy, want := range map[string]time.Duration{"30000": 30 * time.Second, "900000": 5 * time.Minute} {
		p := must.Get(FromDefinitions(exportWith(`{}`), Path{Work: "work", Policies: Policies{"wait": {"message-ttl": policy}}}))(t)
		if got := p.ShortestTierDelay(); got != want {
			t.Errorf("with a policy of %s ms, the delay is %v", policy, got)
		}
	}
}

// A stored copy has a checksum of these parts.
func TestUsedParts_hasNoEmptyParameters(t *testing.T) {
	t.Parallel()
	const text = `{"queues": [{"name": "work"}], "parameters": [{"component": "shovel"}]}`
	if got := string(must.Get(UsedParts([]byte(text), "work"))(t)); got != `{"bindings":[],"exchanges":[],"policies":[],"queues":[{"name":"work"}]}` {
		t.Errorf("got %s", got)
	}
}
