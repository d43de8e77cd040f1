package publishes

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/followups"
)

const (
	run   = "20260101-000000-abcd"
	route = "shop/order.*.paid"
)

var id = envelope.Identity{Run: run}.MessageID(time.Unix(1000, 0))

func play(script string) *followups.Run {
	return record(script).Run(func(int64, *followups.Message) bool { return true })
}

// record delivers message 0, and then has an event on the wire for each word of a script.
func record(script string) *Recorder {
	r := NewRecorder(Config{
		Names: attribution.NewNames(run, nil, func() int64 { return 1 }, nil), Queue: "work", BrokerFails: true,
		IsExempt: func(exchange, _ string) bool { return exchange == "metrics" },
	})
	r.Expect(0, "replies")
	message := envelope.Content{MessageID: id, Body: []byte("order")}
	event := envelope.Content{Exchange: "shop", RoutingKey: "order.1234.paid", MessageID: "event", Body: []byte("paid " + id)}
	for word := range strings.FieldsSeq("deliver " + script) {
		e := wiretap.Event{Kind: wiretap.Published, Seq: envelope.NoSeq, At: time.Unix(1000, 0), Confirming: true}
		c := event
		switch word {
		case "deliver", "redeliver":
			e = wiretap.Event{Kind: wiretap.Delivered, Queue: "work", At: e.At, Redelivered: word == "redeliver"}
			c = message
		case "copy":
			e.Seq = 0
			c.MessageID = id
			c.Body = message.Body
		case "another":
			c.MessageID = "another"
		case "nameless":
			c.Body = nil
		case "anonymous":
			c.MessageID = ""
			c.Body = nil
		case "reply":
			c.RoutingKey = "replies"
		case "metric":
			c.Exchange = "metrics"
		case "transacted", "unsafe":
			e.Confirming = false
			e.Transacted = word == "transacted"
		case "confirm":
			e.Kind = wiretap.Confirmed
		case "nack":
			e.Kind = wiretap.Nacked
		case "return":
			e.Kind = wiretap.Returned
		case "close":
			e.Kind = wiretap.Disconnected
		case "close-later":
			e.Kind = wiretap.Disconnected
			e.At = e.At.Add(closingWindow)
		case "stop":
			r.Stopping()
			continue
		}
		e.Exchange = c.Exchange
		e.RoutingKey = c.RoutingKey
		e.Origin = r.Trace(&c)
		r.Observe(&e)
	}
	return r
}

func TestRecorder_eventIDs(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]string{
		"event another":                       "<nil>", // two events of one delivery
		"redeliver event":                     "<nil>",
		"copy deliver event":                  "<nil>",
		"event deliver event":                 "&{1 0}",
		"event redeliver event another":       "&{1 0}", // the first delivery was cut off
		"event confirm deliver another":       "&{0 1}",
		"event deliver confirm another event": "&{1 0}",
	} {
		if got := fmt.Sprint(record(script).EventIDs()); got != want {
			t.Errorf("%s: %s, want %s", script, got, want)
		}
	}
}

func TestRecorder_countsEvents(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]followups.Events{
		"publish confirm close":         {Count: 1},
		"publish publish":               {Count: 1},
		"publish another":               {Count: 2},
		"publish nack":                  {},
		"publish nack publish confirm":  {Count: 1},
		"publish return close":          {Count: 1},
		"publish close":                 {Count: 1, Unconfirmed: true},
		"publish stop close":            {Count: 1},
		"another close publish confirm": {Count: 2},
		"transacted close":              {Count: 1},
		"unsafe close":                  {Count: 1, Unconfirmed: true},
		"unsafe close-later":            {Count: 1},
		"copy":                          {Count: 1, SameID: true, SameBody: true},
		"copy redeliver":                {Count: 1, SameID: true, SameBody: true},
		"copy deliver":                  {Count: 1, SameID: true, SameBody: true, CameBack: true},
		"publish deliver":               {Count: 1},
	} {
		events := play(script).Messages[0].Events
		want.First = time.Unix(1000, 0)
		if len(events) != 1 || events[route] != want {
			t.Errorf("%s: %+v, want %+v", script, events, want)
		}
	}
}

func TestRecorder_countsUntracedEvents(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]map[string]int{
		"nameless nameless":   {route: 1},
		"anonymous anonymous": {route: 2},
		"reply metric":        {},
	} {
		if got := play(script); !maps.Equal(got.Untraced, want) || len(got.Messages[0].Events) > 0 {
			t.Errorf("%s: untraced %v, traced %v; want only %v", script, got.Untraced, got.Messages[0].Events, want)
		}
	}
}

func TestRecorder_limitsRoutes(t *testing.T) {
	t.Parallel()
	r := NewRecorder(Config{IsExempt: func(string, string) bool { return false }})
	r.Expect(0, "")
	for i := range maxRoutes + 1 {
		if r.Overflow() != "" {
			t.Fatalf("overflow after %d routes", i)
		}
		r.Observe(&wiretap.Event{Kind: wiretap.Published, Exchange: fmt.Sprint("exchange-", i)})
	}
	if r.Overflow() != tooManyRoutes {
		t.Errorf("overflow %q", r.Overflow())
	}
}
