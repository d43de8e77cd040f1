//go:build linux

package stack

import (
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// Native and container servers share one configuration, which is written for the container.
func TestJetStream_replacesContainerSettings(t *testing.T) {
	t.Parallel()
	text := must.Get(embeddedConfig("nats.conf", false))(t)
	j := jetstream{base: base{service: JetStream, ports: []int{4000}, data: &dataDir{id: "mine"}, password: "1e5"}}
	got := j.config(text)
	for _, own := range []string{`listen: "127.0.0.1:4000"`, `password: "1e5"`, `store_dir: "data"`} {
		if !strings.Contains(got, own) {
			t.Errorf("no %s in\n%s", own, got)
		}
	}
	for _, other := range []string{"0.0.0.0", "8222", "$", `"/data"`} {
		if strings.Contains(got, other) {
			t.Errorf("%s of the container is in\n%s", other, got)
		}
	}
}

// TestJetStream_clusterRoutes checks the settings of the second of three nodes.
func TestJetStream_clusterRoutes(t *testing.T) {
	t.Parallel()
	text := must.Get(embeddedConfig("nats.conf", false))(t)
	j := jetstream{base: base{service: "jetstream-2", ports: []int{4000}, data: &dataDir{id: "mine"}, password: "1e5"}, routePorts: []int{4001, 4002, 4003}, node: 1}
	got := j.config(text)
	for _, want := range []string{
		`server_name: "jetstream-2"`, `store_dir: "data"`, `listen: "127.0.0.1:4002"`, `password: "1e5" }`,
		`"nats-route://spillway:1e5@127.0.0.1:4001", "nats-route://spillway:1e5@127.0.0.1:4002", "nats-route://spillway:1e5@127.0.0.1:4003"`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in\n%s", want, got)
		}
	}
	var at Addresses
	j.addresses(&at)
	if messages, _ := at.BrokerURIs(JetStream); len(messages) != 1 || at.Nodes[0].Name != "jetstream-2" {
		t.Errorf("it is at %v", at.Redacted())
	}
}
