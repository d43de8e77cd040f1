package jetstream

import (
	"testing"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
)

// The batch has messages for an unbound queue, for a stream without a leader, and one without a
// subject, as from an old server.
func TestUnrouted_reclassify(t *testing.T) {
	t.Parallel()
	batch := []broker.Settlement{{Outcome: broker.Confirmed}, {Outcome: broker.Returned}, {Outcome: broker.Returned}, {Outcome: broker.Returned}, {Outcome: broker.Returned}}
	noResponders, asked := unrouted{}, 0
	for place, subject := range []string{1: "run.work.order.created", 2: "run.parking.a", 3: "run.work.b", 4: ""} {
		if place > 0 {
			noResponders.add(subject, place)
		}
	}
	noResponders.reclassify(batch, func(subject string) bool {
		asked++
		return subject == "run.parking.>"
	})
	for i, want := range []broker.Outcome{broker.Confirmed, broker.Unknown, broker.Returned, broker.Unknown, broker.Returned} {
		if batch[i].Outcome != want {
			t.Errorf("message %d is %v, want %v", i, batch[i].Outcome, want)
		}
	}
	if asked != 2 {
		t.Errorf("%d lookups for 2 queues", asked)
	}
}

func TestOutcomeOf(t *testing.T) {
	t.Parallel()
	const full = `{"code":503,"err_code":10077,"description":"full"}`
	for reply, want := range map[string]broker.Outcome{
		`{"stream":"a", "seq":1}`:                     broker.Confirmed,
		`{"stream":"a","domain":"hub","seq":1}`:       broker.Confirmed,
		`{"seq":1,"stream":"a"}`:                      broker.Confirmed,
		`{"error":` + full + `,"stream":"a","seq":0}`: broker.Nacked,
		`{"stream":"a","seq":0,"error":` + full + `}`: broker.Nacked,
		`{"stream":"","seq":1}`:                       broker.Unknown,
		`{"stream":"a","seq":`:                        broker.Unknown,
		"":                                            broker.Unknown, "+OK": broker.Unknown, "{}": broker.Unknown,
	} {
		if got, why := outcomeOf(&nats.Msg{Data: []byte(reply)}); got != want || (why == "") != (want == broker.Confirmed) {
			t.Errorf("%s is %v (%q), want %v", reply, got, why, want)
		}
	}
}
