package rabbit

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

func TestAudit_identifiesForeignMessagesByIDPlace(t *testing.T) {
	t.Parallel()
	d := amqp.Delivery{
		MessageId: "property", CorrelationId: "correlation", Body: []byte(`{"id": "field"}`),
		Headers: amqp.Table{"x-id": "header", "x-number": int32(1), "x-run": "theirs", "x-seq": int64(7)},
	}
	for place, want := range map[string]string{
		"message_id": "property", "correlation_id": "correlation", "header:x-id": "header", "body:/id": "field",
		"header:x-number": "property", "header:none": "property", "body:/none": "property",
	} {
		p := must.Get(envelope.ParseIDPlace(place))(t)
		if got := storedOf(&d, &p); got != (admin.Stored{Seq: envelope.NoSeq, MessageID: want}) {
			t.Errorf("%s: %+v, want the id %s and no more", place, got, want)
		}
	}
	if got := storedOf(&d, nil); got != (admin.Stored{Seq: 7, Run: "theirs", MessageID: "property"}) {
		t.Errorf("one of spillway's own: %+v", got)
	}
}
