//go:build all

package kafka_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// hosted is the topics of a user's service.
type hosted struct {
	*fixture
	names map[string]string
}

func host(t *testing.T, path topology.Path) *hosted {
	t.Helper()
	return hostOn(t, openWith(t, kafka.Config{URIs: []string{server(t)}}, kafka.Topics{Partitions: 1}), path)
}

func hostOn(t *testing.T, b admin.Broker, path topology.Path) *hosted {
	t.Helper()
	ns, plan := brokertest.Host(t, b, path)
	return &hosted{&fixture{ns, t, plan}, ns.(admin.Hosting).ClientNames()}
}

// client connects as the service would. The client is closed when the test ends.
func (s *hosted) client(options ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	at, _ := s.Namespace.(admin.Hosting).Address()
	password, _ := at.User.Password()
	client := must.Get(kgo.NewClient(append(options, kgo.SeedBrokers(s.names["bootstrap_servers"]), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.SASL(plain.Auth{User: at.User.Username(), Pass: password}.AsMechanism()))...))(s.t)
	s.t.Cleanup(client.Close)
	return client
}

// createTopic creates a topic, and waits until it takes records. The controller replies before the broker knows it.
func createTopic(t *testing.T, cluster *kadm.Client, topic string) {
	t.Helper()
	must.Get(cluster.CreateTopic(t.Context(), 1, -1, nil, topic))(t)
	eventually(t, "the topic has a leader", func() bool {
		ends, err := cluster.ListEndOffsets(t.Context(), topic)
		_, listed := ends.Lookup(topic, 0)
		return err == nil && listed && ends.Error() == nil
	})
}

func TestHosting(t *testing.T) {
	t.Parallel()
	ns := host(t, topology.Path{Work: "orders", Retry: []string{"orders-retry"}})
	ctx, plan, names, client := t.Context(), ns.plan, ns.names, ns.client()
	if got, want := slices.Sorted(maps.Keys(names)), slices.Sorted(slices.Values(profile.ServicePlaceholders(profile.BrokerKafka))); !slices.Equal(got, want) {
		t.Errorf("names %v, but profiles may use %v", got, want)
	}
	groups := kadm.NewClient(client)
	if start, ok := must.Get(groups.FetchOffsets(ctx, names["group"]))(t).Lookup(names["queue"], 0); !ok || start.At != 0 {
		t.Errorf("the group starts at %+v, want offset 0", start)
	}

	must.Do(t, client.ProduceSync(ctx, &kgo.Record{Topic: names["retry"]}, &kgo.Record{Topic: names["retry"]}).FirstErr())
	for i, group := range []string{names["group"], names["retry"]} {
		var read kadm.Offsets
		read.AddOffset(names["retry"], 0, int64(i+1), -1)
		must.Do(t, groups.CommitAllOffsets(ctx, group, read))
		if depth := must.Get(ns.Depth(ctx, "orders-retry"))(t); depth.Ready != 1-i {
			t.Errorf("after a commit of group %s: %d retries wait, want %d", group, depth.Ready, 1-i)
		}
	}

	counter := must.Get(ns.Namespace.(admin.Counting).CountDeliveries(nil))(t)
	if got, want := must.Get(counter.Read(ctx, nil))(t), (admin.Deliveries{Repeated: 2}); got != want {
		t.Errorf("deliveries %+v, want %+v", got, want)
	}

	missing := func(map[string][]admin.Stored) bool { return true }
	must.Get(ns.Read(ctx, plan.QueueNames(), missing))(t)
	createTopic(t, groups, names["queue"]+"-dlt")
	must.Do(t, client.ProduceSync(ctx, &kgo.Record{Topic: names["queue"] + "-dlt"}).FirstErr())
	if _, err := ns.Read(ctx, plan.QueueNames(), missing); !errors.Is(err, admin.ErrIncomplete) || !strings.Contains(err.Error(), "orders-dlt") {
		t.Errorf("with records in an unnamed topic: %v, want an incomplete audit", err)
	}
}
