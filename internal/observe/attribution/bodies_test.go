package attribution

import (
	"fmt"
	"testing"
	"time"

	"spillway/internal/envelope"
)

func TestBodies_keepsAnEventWithoutABodyThatIsNoJSON(t *testing.T) {
	t.Parallel()
	id := envelope.Identity{Run: "run", Seq: 1}.MessageID(time.Now())
	b := NewBodies(NewNames("run", nil, func() int64 { return 2 }, nil))
	for _, body := range []string{"\uFEFF {\"id\": \"" + id + "\"}\r\n", "{'id': '" + id + "'}"} {
		b.Add(&envelope.Content{Exchange: "x", RoutingKey: "paid", Body: []byte(body)})
	}
	events, omitted := b.Events()
	const want = `[{body {"id": "<id 1>"} false} {message 1 true}] [{message 1 true}] [x/paid.body]`
	if got := fmt.Sprint(events[0].New, events[1].New, omitted); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestBodies_keepsWhatASubscriberReliesOn(t *testing.T) {
	t.Parallel()
	b := NewBodies(NewNames("run", nil, func() int64 { return 2 }, nil))
	b.Add(&envelope.Content{Body: []byte("1"), MessageID: "random", Persistent: true, Type: "paid", ContentType: "text/plain", HeaderNames: []string{"tenant"}})
	events, _ := b.Events()
	const want = `[{body 1 false} {type paid false} {content_type text/plain false} {persistent set false} {message_id set false} {headers {"tenant":"set"} false}]`
	if got := fmt.Sprint(events[0].New); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
