//go:build all

package growth

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// ofProfiles are inputs that a profile names.
func ofProfiles() []input {
	return []input{
		{name: "faults in a profile", usual: 10, keeps: 2000, begin: faults},
		{name: "queues in the definitions of a broker", usual: 1000, keeps: 2000, begin: queues},
	}
}

func faults(t *testing.T, n int) func() any {
	t.Helper()
	text := fmt.Sprintf("name: broken\nload: {rate: 100, duration: %ds}\nfaults:\n", 10*n+60) +
		strings.Repeat("  - {kind: broker.close-connections, from: 1s, for: 2s}\n", n)
	for i := range n {
		text = strings.Replace(text, "from: 1s", fmt.Sprintf("from: %ds", 10*i+10), 1)
	}
	return func() any {
		return must.Get(profile.Parse(profile.Source{Name: "broken.yaml", Data: []byte(text)}, nil))(t)
	}
}

// queues finds a service's path among those of other services, which also have retry queues,
// bindings and policies.
func queues(t *testing.T, n int) func() any {
	t.Helper()
	type table = map[string]any
	all := map[string][]table{"exchanges": {{"name": "orders", "type": "direct"}}}
	add := func(kind string, item table) { all[kind] = append(all[kind], item) }
	for i := range n / 2 {
		work, retry := fmt.Sprintf("work-%d", i), fmt.Sprintf("retry-%d", i)
		add("queues", table{"name": work, "arguments": table{}})
		add("queues", table{"name": retry, "arguments": table{"x-dead-letter-exchange": "orders", "x-dead-letter-routing-key": work, "x-message-ttl": 1000}})
		add("bindings", table{"source": "orders", "destination": work, "destination_type": "queue", "routing_key": work})
		if i < 10 { // few brokers have many
			add("policies", table{"pattern": "^" + work + "$", "apply-to": "queues", "priority": i, "definition": table{"max-length": 1000}})
		}
	}
	text := must.Get(json.Marshal(all))(t)
	return func() any {
		p := must.Get(topology.FromDefinitions(text, topology.Path{Exchange: "orders", Work: "work-0"}))(t)
		if p.ShortestTierDelay() != time.Second {
			t.Errorf("retry queues %v, want one", p.Tiers)
		}
		return p
	}
}
