package kafka_test

import (
	"context"
	"crypto/rand"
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
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestHosting(t *testing.T) {
	t.Parallel()
	ctx, b := t.Context(), openBroker(t, brokertest.Options{Lease: lease})
	defer b.Close()
	plan := topology.Hosted(topology.Path{Work: "orders", Retry: []string{"orders-retry"}})
	ns := must.Get(b.Provision(ctx, strings.ToLower(rand.Text()), plan))(t)
	defer func() { must.Do(t, ns.Remove(context.WithoutCancel(ctx))) }()
	names := ns.(admin.Hosting).ClientNames()
	if got, want := slices.Sorted(maps.Keys(names)), slices.Sorted(slices.Values(profile.ServicePlaceholders(profile.BrokerKafka))); !slices.Equal(got, want) {
		t.Errorf("names %v, but profiles may use %v", got, want)
	}
	at, _ := ns.(admin.Hosting).Address()
	password, _ := at.User.Password()
	client := must.Get(kgo.NewClient(kgo.SeedBrokers(names["bootstrap_servers"]), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.SASL(plain.Auth{User: at.User.Username(), Pass: password}.AsMechanism())))(t)
	defer client.Close()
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

	missing := func(map[string][]admin.Stored) bool { return true }
	must.Get(ns.Read(ctx, plan.QueueNames(), missing))(t)
	must.Get(groups.CreateTopic(ctx, 1, -1, nil, names["queue"]+"-dlt"))(t)
	must.Do(t, client.ProduceSync(ctx, &kgo.Record{Topic: names["queue"] + "-dlt"}).FirstErr())
	if _, err := ns.Read(ctx, plan.QueueNames(), missing); !errors.Is(err, admin.ErrIncomplete) || !strings.Contains(err.Error(), "orders-dlt") {
		t.Errorf("with records in an unnamed topic: %v, want an incomplete audit", err)
	}
}
