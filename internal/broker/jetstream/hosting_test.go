//go:build all

package jetstream_test

import (
	"context"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream/jetstreamtest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

// host creates the streams of a user's service, and connects as the service would.
func host(t *testing.T, uri string) (ns admin.Namespace, names map[string]string, api natsjs.JetStream) {
	t.Helper()
	b := must.Get(openAt(uri))(t)
	t.Cleanup(b.Close)
	ns, _ = brokertest.Host(t, b, topology.Path{Work: "orders"})
	conn := must.Get(nats.Connect(uri))(t)
	t.Cleanup(conn.Close)
	return ns, ns.(admin.Hosting).ClientNames(), must.Get(natsjs.New(conn))(t)
}

func TestProgress_followsConsumerConfig(t *testing.T) {
	t.Parallel()
	ns, names, api := host(t, server(t))
	config := must.Get(api.Consumer(t.Context(), names["stream"], names["consumer"]))(t).CachedInfo().Config
	for _, row := range []struct {
		ackWait time.Duration
		backoff []time.Duration
		want    time.Duration
	}{
		{0, nil, 30 * time.Second},
		{time.Minute, nil, time.Minute},
		{time.Hour, []time.Duration{time.Second, 9 * time.Second, 2 * time.Second}, 9 * time.Second},
	} {
		config.AckWait, config.BackOff = row.ackWait, row.backoff
		must.Get(api.UpdateConsumer(t.Context(), names["stream"], config))(t)
		if got, want := must.Get(ns.(admin.Timed).Progress(t.Context(), "orders"))(t), (admin.Progress{Timer: "the ack wait", Hold: row.want}); !reflect.DeepEqual(got, want) {
			t.Errorf("ack wait %v, backoff %v: %+v, want %+v", row.ackWait, row.backoff, got, want)
		}
	}
}

func TestDepth_countsWhatServiceHasNotAcked(t *testing.T) {
	t.Parallel()
	ns, names, api := host(t, server(t))
	for range 4 {
		must.Get(api.Publish(t.Context(), strings.Replace(names["queue"], ">", "key", 1), nil))(t)
	}
	consumer := must.Get(api.Consumer(t.Context(), names["stream"], names["consumer"]))(t)
	must.Get(consumer.Next())(t)
	must.Do(t, must.Get(consumer.Next())(t).NakWithDelay(time.Hour))
	must.Do(t, must.Get(consumer.Next())(t).DoubleAck(t.Context()))
	if got := must.Get(ns.Depth(t.Context(), "orders"))(t).Ready; got != 3 {
		t.Errorf("%d messages are ready, want the held, the delayed and the undelivered one", got)
	}
}

// The server is private, because a new stream affects the audit of every run on it.
func TestRead_looksForDeadLettersInOtherStreams(t *testing.T) {
	t.Parallel()
	uri := "nats://u:p@" + jetstreamtest.Start(t, "", `authorization { users: [{user: u, password: p, permissions: {publish: {deny: "$JS.API.STREAM.MSG.GET.denied"}}}] }`)
	ctx, plan := t.Context(), topology.Hosted(topology.Path{Work: "orders"})
	other, _, api := host(t, uri)
	create := func(name string) { must.Get(api.CreateStream(ctx, natsjs.StreamConfig{Name: name}))(t) }
	write := func(subject, body string) { must.Get(api.Publish(ctx, subject, []byte(body)))(t) }
	create("denied")
	create("older")
	ns, names, _ := host(t, uri)

	write("denied", "from another user")
	write("older", "from another user")
	create("newer")
	write("newer", "an event about "+brokertest.MessageID(ns, 1))
	brokertest.CheckDoubt(t, ns, plan, "")
	brokertest.CheckDoubt(t, other, plan, "may have written to stream denied, stream older;")
	write("older", `{"failed": "`+brokertest.MessageID(ns, 0)+`"}`)
	brokertest.CheckDoubt(t, ns, plan, "wrote missing messages to stream older")
	write(names["parking"], "without an id")
	brokertest.CheckDoubt(t, ns, plan, "1 messages in orders-parking have no id of this run")
}

func TestCountDeliveries_countsRedeliveries(t *testing.T) {
	t.Parallel()
	ns, names, api := host(t, server(t))
	counter := must.Get(ns.(admin.Counting).CountDeliveries(nil))(t)
	defer counter.Close()
	consumer := must.Get(api.Consumer(t.Context(), names["stream"], names["consumer"]))(t)
	publish := func() { must.Get(api.Publish(t.Context(), strings.Replace(names["queue"], ">", "key", 1), nil))(t) }
	publish()
	for range 2 {
		must.Do(t, must.Get(consumer.Next())(t).Nak())
	}
	must.Do(t, must.Get(consumer.Next())(t).DoubleAck(t.Context()))
	publish()
	if got, want := must.Get(counter.Read(t.Context(), func() int64 { return 2 }))(t), (admin.Deliveries{First: 1, Repeated: 2}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// A client that works on a batch has no waiting pull, so the broker lists no consumer.
func TestProgress_movesWithEachDeliveryAndAck(t *testing.T) {
	t.Parallel()
	ns, names, api := host(t, server(t))
	consumer := must.Get(api.Consumer(t.Context(), names["stream"], names["consumer"]))(t)
	must.Get(api.Publish(t.Context(), strings.Replace(names["queue"], ">", "key", 1), nil))(t)
	moves := func() int64 { return must.Get(ns.(admin.Timed).Progress(t.Context(), "orders"))(t).Moves }
	published := moves()
	m := must.Get(consumer.Next())(t)
	taken := moves()
	must.Do(t, m.DoubleAck(t.Context()))
	if settled := moves(); published != 0 || taken != 1 || settled != 2 {
		t.Errorf("%d, %d and %d moves, want 0, 1 and 2", published, taken, settled)
	}
}

func TestSeesPull_ofAClientThatDoesNotWait(t *testing.T) {
	t.Parallel()
	ns, names, api := host(t, server(t))
	consumer := must.Get(api.Consumer(t.Context(), names["stream"], names["consumer"]))(t)
	if ns.(admin.Pulled).SeesPull(t.Context(), "orders") {
		t.Error("a pull was seen before the client's first")
	}
	ctx, cancel := context.WithTimeout(t.Context(), brokertest.Timeout)
	var fetching sync.WaitGroup
	defer fetching.Wait()
	defer cancel()
	fetching.Go(func() {
		for broker.Wait(ctx, 10*time.Millisecond) {
			_, _ = consumer.FetchNoWait(1) // the queue is empty
		}
	})
	for !ns.(admin.Pulled).SeesPull(ctx, "orders") {
		must.Do(t, ctx.Err())
	}
}
