//go:build all

package jetstream_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream/jetstreamtest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

// The server is private, because a literal plan deletes all of its streams.
func TestLiteral_streamOfTheService(t *testing.T) {
	t.Parallel()
	ctx, uri := t.Context(), "nats://"+jetstreamtest.Start(t, "", "")
	b, conn := must.Get(openAt(uri))(t), must.Get(nats.Connect(uri))(t)
	t.Cleanup(b.Close)
	t.Cleanup(conn.Close)
	api := must.Get(natsjs.New(conn))(t)
	must.Get(api.CreateStream(ctx, natsjs.StreamConfig{Name: "earlier"}))(t)

	plan := topology.Hosted(topology.Path{Work: "orders"})
	plan.Literal = &topology.Literal{Keys: []string{"orders.new"}, Provided: topology.ProvideNothing}
	ns := brokertest.HostPlan(t, b, plan)
	if _, err := api.Stream(ctx, "earlier"); !errors.Is(err, natsjs.ErrStreamNotFound) {
		t.Errorf("the stream of an earlier run: %v, want it deleted", err)
	}
	if err := ns.(admin.Hosting).Discover(ctx); err == nil || !strings.Contains(err.Error(), `"orders.new"`) {
		t.Errorf("without a stream: %v, want an error that names the subject", err)
	}
	stream := must.Get(api.CreateStream(ctx, natsjs.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.>"}}))(t)
	consumer := must.Get(stream.CreateConsumer(ctx, natsjs.ConsumerConfig{Durable: "inventory", FilterSubject: "orders.new"}))(t)
	must.Do(t, ns.(admin.Hosting).Discover(ctx))

	var ids []string
	for seq := range int64(4) {
		ids = append(ids, brokertest.MessageID(ns, seq))
		must.Get(api.PublishMsg(ctx, &nats.Msg{Subject: "orders.new", Header: nats.Header{"message-id": {ids[seq]}}}))(t)
	}
	must.Do(t, must.Get(consumer.Next())(t).DoubleAck(ctx))
	must.Get(consumer.Next())(t) // holds the ack floor back
	must.Do(t, must.Get(consumer.Next())(t).DoubleAck(ctx))
	var queued []string
	for _, m := range must.Get(ns.Read(ctx, plan.QueueNames(), nil))(t).Found["orders"] {
		queued = append(queued, m.MessageID)
	}
	if want := []string{ids[1], ids[3]}; !slices.Equal(queued, want) {
		t.Errorf("queued: %v, want the unacked and the undelivered message, %v", queued, want)
	}
	brokertest.CheckDoubt(t, ns, plan, "")
	must.Get(api.Publish(ctx, "orders.dead", []byte(ids[0])))(t)
	brokertest.CheckDoubt(t, ns, plan, "wrote missing messages to stream ORDERS")
}
