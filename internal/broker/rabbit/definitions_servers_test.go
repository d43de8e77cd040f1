//go:build servers

package rabbit_test

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestImport_namesQueueThatWasSkipped(t *testing.T) {
	t.Parallel()
	b, ctx := rabbittest.Empty(t), rabbittest.Context(t)
	const others = `{"name": "amq.reserved", "arguments": {"x-queue-type": "quorum"}},
 {"name": "sound", "arguments": {"x-queue-type": "quorum"}}`
	for _, c := range []struct {
		kind    string
		needed  []string
		refused bool
	}{
		{"quorum", nil, true},
		{"stream", []string{"sound", "skipped"}, true},
		{"stream", []string{"sound"}, false},
	} {
		definitions := fmt.Appendf(nil, `{"queues": [%s, {"name": "skipped", "auto_delete": true, "arguments": {"x-queue-type": %q}}]}`, others, c.kind)
		err := b.Management.Import(ctx, b.Driver.Vhost(), definitions, c.needed...)
		if (err != nil) != c.refused || (c.refused && !strings.Contains(err.Error(), `did not create a queue: "skipped"`)) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestEffectivePolicies(t *testing.T) {
	t.Parallel()
	b, ctx := rabbittest.New(t, nil), rabbittest.Context(t)
	must.Do(t, b.Management.Import(ctx, b.Driver.Vhost(), []byte(`{
 "queues": [{"name": "p.quorum", "durable": true, "auto_delete": false, "arguments": {"x-queue-type": "quorum"}},
  {"name": "p.classic", "durable": true, "auto_delete": false, "arguments": {"x-queue-type": "classic"}}],
 "policies": [{"name": "pcre", "pattern": "^p\\.(?!amq)", "apply-to": "queues", "priority": 1, "definition": {"max-length": 1}},
  {"name": "classic", "pattern": "^p\\.", "apply-to": "queues", "priority": 2, "definition": {"max-length": 2, "queue-mode": "lazy"}}]}`)))
	got := must.Get(b.Management.EffectivePolicies(ctx, b.Driver.Vhost()))(t)
	if got["p.quorum"]["max-length"] != "1" || got["p.classic"]["max-length"] != "2" { // quorum queues ignore a policy with queue-mode
		t.Errorf("got %v", got)
	}
}

func TestProvision_appliesOperatorPolicies(t *testing.T) {
	t.Parallel()
	b, ctx := rabbittest.Empty(t), rabbittest.Context(t)
	const export = `{"queues": [{"name": "work", "durable": true, "arguments": {"x-queue-type": "quorum", "x-message-ttl": 60000}}],
 "parameters": [{"component": "operator_policy", "name": "limits",
  "value": {"pattern": ".*", "apply-to": "queues", "priority": 3, "definition": [["max-length", 200], ["message-ttl", 30000]]}}]}`
	path := topology.Path{Work: "work", Events: topology.Binding{Exchange: "amq.topic", Queue: "events", Key: "#"}}
	namespace := must.Get(provision(t, b, "", must.Get(topology.FromDefinitions([]byte(export), path))(t), shared))(t)
	t.Cleanup(namespace.Close)
	limits := map[string]string{}
	for _, q := range must.Get(namespace.(admin.Lister).Layout(ctx))(t).Queues {
		limits[q.Name] = fmt.Sprint(q.TTL, " ", q.MaxLength != nil)
	}
	if limits["work"] != "30s true" || limits["events"] != "0s false" {
		t.Errorf("the TTLs, and whether the length is limited: %q", limits)
	}
}
