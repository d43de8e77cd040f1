//go:build all

package jetstream_test

import (
	"crypto/rand"
	"strings"
	"testing"

	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/testutil/must"
)

func BenchmarkPublish(b *testing.B) {
	own := must.Get(jetstream.Open(jetstream.Config{URIs: []string{server(b)}, Heartbeat: brokertest.Timeout}, jetstream.Options{}))(b)
	defer own.Close()
	plan := must.Get(own.Plan("", rabbittest.Settings("4")))(b)
	ns := must.Get(own.Provision(b.Context(), "bench-"+strings.ToLower(rand.Text()), plan))(b)
	defer func() { must.Do(b, ns.Remove(b.Context())) }()
	brokertest.BenchmarkPublish(b, ns.Driver(0), plan.Orders)
}
