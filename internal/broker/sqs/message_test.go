package sqs

import (
	"bytes"
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
)

// received returns a message as SQS delivers it.
func received(body []byte, h headers) *types.Message {
	text, attributes := encode(body, h)
	return &types.Message{Body: &text, MessageAttributes: attributesOf(attributes)}
}

func FuzzMessageRoundTrip(f *testing.F) {
	for _, text := range []string{"", "plain", " spaces ", "two\r\nlines", `"quoted"`, `"`, "é", "\xff", "\x00", "\ufffe", "<&>"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		h := headers{}
		h.Text("key"+text, text)
		m := received([]byte(text), h)
		if !isValidText(*m.Body) || !isValidText(*m.MessageAttributes[headersAttribute].StringValue) {
			t.Errorf("%q is written as %q with %q, which SQS refuses", text, *m.Body, *m.MessageAttributes[headersAttribute].StringValue)
		}
		d := deliveryOf(m, 1, time.Now())
		if got := broker.BaggageHeader(d.Baggage, "key"+text); got != text || !bytes.Equal(d.Body, []byte(text)) {
			t.Errorf("%q came back as %q, in the body as %q", text, got, d.Body)
		}
	})
}

func testLayout(t *testing.T) *layout {
	t.Helper()
	plan, err := topology.Build(topology.Settings{
		DeadLetterStrategy: topology.AtLeastOnce, DeliveryLimit: 8, DeliveryLimitTo: topology.ToParking, ReturnVia: topology.ViaQueue, ParkVia: topology.ViaPublish,
		Tiers: []time.Duration{5 * time.Second}, TimeScale: 1, Declare: topology.DeclarePolicy,
	})
	if err != nil {
		t.Fatal(err)
	}
	return newLayout("run", "http://queues.test/1/", plan)
}

func TestHeaders_copyKeepsOnlyProducerHeaders(t *testing.T) {
	t.Parallel()
	l := testLayout(t)
	original := broker.Message{
		Exchange: l.plan.Orders, RoutingKey: envelope.TypeOrderCreated, MessageID: "m-1", Headers: envelope.Headers{Run: "r", Seq: 7, Retries: 1},
		Extras: &broker.Own{ContentEncoding: "gzip", ReplyTo: "answers", AppID: "shop", Headers: []broker.Header{{Key: "tenant", Value: " a\nb"}}},
	}
	sent := l.headersOf(&original, l.route(original.Exchange, original.RoutingKey))
	sent["x-delivery-count"] = "5" // of another broker
	d := deliveryOf(received([]byte("{}"), sent), 3, time.Now())
	if d.Exchange != original.Exchange || d.RoutingKey != original.RoutingKey || d.DeliveryCount != 2 || d.Headers != original.Headers {
		t.Errorf("delivered is %+v", d)
	}
	tier := l.plan.TierQueues()[0]
	got := l.headersOf(&broker.Message{Exchange: l.plan.Retry, RoutingKey: tier.RoutingKey, Baggage: d.Baggage, Headers: envelope.Headers{Seq: envelope.NoSeq}}, l.queues[tier.Queue])
	want := headers{"content-encoding": "gzip", "reply-to": "answers", "app-id": "shop", "tenant": " a\nb", headerExchange: "", headerRoutingKey: l.plan.Work}
	if !maps.Equal(got, want) {
		t.Errorf("the copy has %v, want %v", got, want)
	}
}

func TestParked_keepsFirstTimestamp(t *testing.T) {
	t.Parallel()
	l, before := testLayout(t), time.Now().Truncate(time.Microsecond)
	first := l.parkedHeaders(received([]byte{0}, headers{broker.HeaderMessageID: "m-1"}))
	second := l.parkedHeaders(&types.Message{MessageAttributes: attributesOf(first.toJSON())})
	d := deliveryOf(&types.Message{Body: aws.String("AA="), MessageAttributes: attributesOf(second.toJSON())}, 1, time.Now())
	if at := admin.Defaults("").DiedAt(d); at.Before(before) || at.After(time.Now()) || !maps.Equal(first, second) || !bytes.Equal(d.Body, []byte{0}) {
		t.Errorf("parked at %v with body %q, with %v and then %v", at, d.Body, first, second)
	}
}

func TestReadResults(t *testing.T) {
	t.Parallel()
	results := []broker.Settlement{{Token: 7}, {Token: 8}, {Token: 9, Outcome: broker.Unknown, Reason: "not named"}}
	readResults(&api.SendMessageBatchOutput{
		Successful: []types.SendMessageBatchResultEntry{{Id: aws.String("1")}, {Id: aws.String("3")}, {Id: aws.String("x")}},
		Failed:     []types.BatchResultErrorEntry{{Id: aws.String("0"), Code: aws.String("InvalidMessageContents"), Message: aws.String("no")}},
	}, results)
	want := []broker.Settlement{
		{Token: 7, Outcome: broker.Nacked, Reason: "InvalidMessageContents: no"}, {Token: 8, Outcome: broker.Confirmed}, {Token: 9, Outcome: broker.Unknown, Reason: "not named"},
	}
	if !reflect.DeepEqual(results, want) {
		t.Errorf("got %+v, want %+v", results, want)
	}
}

func TestVerbatim_keepsForeignAttributes(t *testing.T) {
	t.Parallel()
	number := types.MessageAttributeValue{DataType: aws.String("Number.int"), StringValue: aws.String("3")}
	for names, want := range map[string]int{"a": 2, "a headers": 2, "a b c d e f g h i j": maxAttributes} {
		sent := &types.Message{MessageAttributes: map[string]types.MessageAttributeValue{}}
		for name := range strings.FieldsSeq(names) {
			sent.MessageAttributes[name] = number
		}
		got := verbatimAttributes(sent, &broker.Message{RoutingKey: "work"})
		for name := range sent.MessageAttributes {
			if !reflect.DeepEqual(got[name], number) || len(got) != want {
				t.Errorf("attributes %s: the copy has %v", names, got)
			}
		}
	}
}
