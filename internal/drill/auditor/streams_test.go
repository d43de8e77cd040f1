//go:build all

package auditor

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

func TestReadStreams(t *testing.T) {
	t.Parallel()
	uri := brokertest.SharedServerURI(t, "SPILLWAY_TEST_JETSTREAM")
	b := must.Get(jetstream.Open(jetstream.Config{URIs: []string{uri}}, jetstream.Options{}))(t)
	r := lay(t, b)
	r.NATS = uri
	want := evidence{1: {queued: true}, 2: {queued: true}, 3: {parked: true}, 6: {queued: true, parked: true}}
	foundTwice(t, want, r, evidence.readStreams)
	r.CredentialsFile = filepath.Join(t.TempDir(), "user.creds")
	if _, err := (evidence{}).readStreams(t.Context(), r); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("with a credentials file that is not there: %v", err)
	}
}

// lay puts messages into all queues of a new run. It takes ownership of the broker.
func lay(t *testing.T, b admin.Broker) Run {
	t.Helper()
	t.Cleanup(b.Close)
	site, plan := brokertest.Provision(t, b, audited)
	var all []*broker.Message
	put := func(exchange, key, run string, seq int64) {
		all = append(all, &broker.Message{Exchange: exchange, RoutingKey: key, Headers: envelope.Headers{Run: run, Seq: seq}})
	}
	put(plan.Orders, plan.Key(envelope.TypeOrderCreated, "o"), "r", 1)
	put(plan.Retry, plan.TierQueues()[0].RoutingKey, "r", 2)
	put(plan.DeadLetter, plan.ParkingKey, "r", 3)
	put(plan.Orders, plan.Key(envelope.TypeOrderCreated, "o"), "another run", 4)
	put(plan.Events, "stock.refused", "r", 5) // an event does not reveal the message's location
	put(plan.Orders, plan.Key(envelope.TypeOrderCreated, "o"), "r", 6)
	put(plan.DeadLetter, plan.ParkingKey, "r", 6)
	publish(t, site.Driver(0), all)
	return Run{Scope: site.Scope(), ID: "r", Queues: append(plan.WorkQueues(), plan.TierQueues()[0].Queue, plan.Parking), Parking: plan.Parking}
}

// audited configures a retry tier whose delay outlasts the test.
func audited(s *topology.Settings) { s.Tiers, s.Events = []time.Duration{15 * time.Minute}, true }

// foundTwice reads the queued messages twice, to check that reading does not consume them.
func foundTwice(t *testing.T, want evidence, r Run, read func(evidence, context.Context, Run) (int64, error)) {
	t.Helper()
	for range 2 {
		found := evidence{}
		if held, err := read(found, t.Context(), r); err != nil || held != 0 || !reflect.DeepEqual(found, want) {
			t.Fatalf("%v, %d held, found %+v, want %+v", err, held, found, want)
		}
	}
}

// publish waits until the broker has confirmed every message.
func publish(t *testing.T, d broker.Driver, all []*broker.Message) {
	t.Helper()
	var got brokertest.Settlements
	p := must.Get(d.OpenPublisher(t.Context(), "test", len(all), got.Settled, nil))(t)
	for i, m := range all {
		must.Do(t, p.Publish(t.Context(), uint64(i), m))
	}
	rabbittest.Eventually(t, "an answer to each", func() bool { return got.Count() == len(all) })
	must.Do(t, p.Close(t.Context()))
	if n := len(got.Of(broker.Confirmed)); n != len(all) {
		t.Fatalf("%d of %d messages were confirmed", n, len(all))
	}
}
