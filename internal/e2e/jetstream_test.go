//go:build all

package e2e

import (
	"errors"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/drivers"
	"spillway/internal/testutil/must"
)

func TestJetStream_accountsForEveryMessage(t *testing.T) {
	t.Parallel()
	runOn(t, "jetstream", "SPILLWAY_JETSTREAM", brokertest.SharedServerURI(t, "SPILLWAY_TEST_JETSTREAM"), "--set", "topology.jitter=true")
}

// runOn performs a short run on a broker. As with `spillway stack env`, the environment also has
// RabbitMQ's address.
func runOn(t *testing.T, name, variable, uri string, more ...string) {
	t.Helper()
	s := sharedServers(t)
	args := append(short("--broker", name, "--set", "expect.parked=any", "--set", "workers.fail={transient: 0.2, permanent: 0.1}", "--set", mixedClasses), more...)
	r := runProfile(t, call{args: args, env: append(s.env(), variable+"="+uri)}, 0)
	r.noErrors(t)
	r.checkStagesAddUp(t)
	r.checkMixedClasses(t)
	m := r.Messages
	if m.Offered != shortOffers || m.Applied+m.Parked != m.Offered || m.Parked == 0 || m.RetriesScheduled == 0 {
		t.Errorf("of %d messages %d are applied and %d parked after %d retries", m.Offered, m.Applied, m.Parked, m.RetriesScheduled)
	}
	if m.Lost+m.DuplicateEffects+m.MissingEffects+m.QueuedAtEnd != 0 {
		t.Errorf("not all zero: %+v", m)
	}
	b := must.Get(drivers.Broker(drivers.Address{URIs: []string{uri}}))(t)
	defer b.Close()
	if product, _, err := b.ServerInfo(t.Context()); err != nil || r.Environment.Broker.Product != product {
		t.Errorf("the result says that it was on %+v, and not on %s (%v)", r.Environment.Broker, product, err)
	}
	if _, err := b.Attach(admin.ScopeOf(r.Run.ID)).Depth(t.Context(), "inventory.orders"); !errors.Is(err, admin.ErrNotFound) {
		t.Errorf("the work queue after the run: %v, want none", err)
	}
	if schemas := s.schemas(t, "spillway_"+r.Run.ID); len(schemas) > 0 {
		t.Errorf("schemas are left: %v", schemas)
	}
}
