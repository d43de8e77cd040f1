//go:build servers

package wiretap

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"golang.org/x/sync/errgroup"

	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/testutil/must"
)

// live is a client of the real broker behind a proxy, with an empty queue "q".
type live struct {
	*tapped
	t       *testing.T
	uri     string // of the proxy
	vhost   string
	direct  *amqp.Channel // not observed, with confirms
	conn    *amqp.Connection
	channel *amqp.Channel
}

func dial(t *testing.T, uri, vhost string) (*amqp.Connection, *amqp.Channel) {
	t.Helper()
	conn := must.Get(amqp.DialConfig(uri, amqp.Config{Vhost: vhost, Heartbeat: rabbittest.Timeout, Dial: amqp.DefaultDial(rabbittest.Timeout)}))(t)
	t.Cleanup(func() { _ = conn.Close() })
	return conn, must.Get(conn.Channel())(t)
}

func newLive(t *testing.T, vhost string) *live {
	t.Helper()
	at := must.Get(url.Parse(rabbittest.Variable(t, rabbittest.URIVariable)))(t)
	l := &live{tapped: listen(t, at.Host), t: t, vhost: vhost}
	_, l.direct = dial(t, at.String(), vhost)
	must.Do(t, l.direct.Confirm(false))
	must.Get(l.direct.QueueDeclare("q", true, false, false, false, nil))(t)
	t.Cleanup(func() { must.Get(l.direct.QueueDelete("q", false, false, false))(t) })
	at.Host = l.address()
	l.uri = at.String()
	l.conn, l.channel = dial(t, l.uri, vhost)
	return l
}

func own(seq int64) amqp.Publishing { return amqp.Publishing{MessageId: idOf(seq), Body: []byte("{}")} }

// load puts the messages 0 to n-1 into the queue.
func (l *live) load(n int64) {
	for seq := range n {
		must.Get(l.direct.PublishWithDeferredConfirm("", "q", false, false, own(seq)))(l.t).Wait()
	}
}

func (l *live) consume(queue string, autoAck bool) <-chan amqp.Delivery {
	return must.Get(l.channel.Consume(queue, "c", autoAck, false, false, false, nil))(l.t)
}

// receive waits for n deliveries, and returns the last.
func (l *live) receive(deliveries <-chan amqp.Delivery, n int) (last amqp.Delivery) {
	l.t.Helper()
	timeout := rabbittest.Context(l.t).Done()
	for range n {
		var open bool
		select {
		case last, open = <-deliveries:
		case <-timeout:
		}
		if !open {
			l.t.Fatal("no delivery")
		}
	}
	return last
}

// get takes a message by basic.get, and waits for one that is on its way back to the queue.
func (l *live) get(channel *amqp.Channel, autoAck bool) (d amqp.Delivery) {
	rabbittest.Eventually(l.t, "a message is ready", func() (ok bool) {
		var err error
		d, ok, err = channel.Get("q", autoAck)
		must.Do(l.t, err)
		return ok
	})
	return d
}

// awaitReady waits until the broker has n ready messages, which shows that it agrees with the events.
func (l *live) awaitReady(n int) {
	rabbittest.Eventually(l.t, fmt.Sprintf("%d messages are ready", n), func() bool {
		return must.Get(l.direct.QueueDeclarePassive("q", true, false, false, false, nil))(l.t).Messages == n
	})
}

// flush returns when the broker has handled the channel's earlier frames.
func (l *live) flush() {
	must.Get(l.channel.QueueDeclarePassive("q", true, false, false, false, nil))(l.t)
}

func TestWithRabbitMQ(t *testing.T) {
	t.Parallel()
	vhost := rabbittest.Empty(t).Driver.Vhost()
	for name, test := range map[string]func(*live){
		"ack, nack and reject":          testSettlements,
		"auto-ack and get":              testAutoAckAndGet,
		"transactions":                  testTransactions,
		"recover":                       testRecover,
		"confirms and returns":          testConfirms,
		"declarations and cancels":      testDeclareAndCancel,
		"an unknown tag":                testUnknownTag,
		"refusals":                      testRefusals,
		"a small frame_max":             testSmallFrameMax,
		"a refused login":               testRefusedLogin,
		"prefetch":                      testPrefetch,
		"direct reply-to":               testReplyTo,
		"a large body and all headers":  testLargeMessage,
		"a thousand channels":           testThousandChannels,
		"a hot requeue loop":            testRequeueLoop,
		"a dropped ack":                 testDropAck,
		"a dropped ack after a publish": testDropAckAfterPublish,
	} {
		t.Run(name, func(t *testing.T) {
			l := newLive(t, vhost)
			test(l)
			if reason := l.Incomplete(); reason != "" {
				t.Errorf("incomplete: %s", reason)
			}
		})
	}
}

func testSettlements(l *live) {
	t := l.t
	l.load(6)
	must.Do(t, l.channel.Qos(10, 0, false))
	l.receive(l.consume("q", false), 6)
	must.Do(t, l.channel.Cancel("c", false))
	l.expectUnacked(t, map[string]int{"q": 6})
	must.Do(t, errors.Join(l.channel.Reject(2, false), l.channel.Ack(3, true), l.channel.Reject(4, true), l.channel.Nack(0, true, true)))
	must.Do(t, l.conn.Close())
	l.expect(t, "Consuming q prefetch=10", "Delivered #0 q", "Delivered #1 q", "Delivered #2 q", "Delivered #3 q", "Delivered #4 q", "Delivered #5 q",
		"Cancelled q", "Rejected #1 q", "Acked #0 q", "Acked #2 q", "Rejected #3 q requeue", "Rejected #4 q requeue", "Rejected #5 q requeue", "Disconnected")
	l.expectUnacked(t, nil)
	l.awaitReady(3)
}

func testAutoAckAndGet(l *live) {
	t := l.t
	if _, ok, err := l.channel.Get("q", false); ok || err != nil {
		t.Fatalf("get from an empty queue: %v, %v", ok, err)
	}
	if n := l.Gets(); n != 1 {
		t.Errorf("%d requests for messages, want 1", n)
	}
	l.load(4)
	l.get(l.channel, true)
	l.get(l.channel, false)
	must.Do(t, l.channel.Qos(1, 0, false))
	l.receive(l.consume("q", true), 2)
	l.expectUnacked(t, map[string]int{"q": 1})
	must.Do(t, l.channel.Close())
	l.expect(t, "Delivered #0 q auto", "Delivered #1 q", "Consuming q auto", "Delivered #2 q auto", "Delivered #3 q auto", "Released #1 q", "Cancelled q")
	l.awaitReady(1)
}

func testTransactions(l *live) {
	t := l.t
	l.load(2)
	l.receive(l.consume("q", false), 2)
	must.Do(t, errors.Join(l.channel.Tx(), l.channel.Ack(1, false), l.channel.Publish("", "discarded", false, false, own(0))))
	l.flush()
	l.expectUnacked(t, map[string]int{"q": 2})
	must.Do(t, errors.Join(l.channel.TxRollback(), l.channel.Ack(2, true), l.channel.Publish("", "nowhere", true, false, own(1)), l.channel.TxCommit()))
	l.await(t, Returned, 1)
	l.expect(t, "Consuming q", "Delivered #0 q", "Delivered #1 q", "Published #1 /nowhere mandatory transacted", "Acked #0 q", "Acked #1 q", "Returned #1 /nowhere")
	l.expectUnacked(t, nil)
}

func testRecover(l *live) {
	t := l.t
	l.load(1)
	deliveries := l.consume("q", false)
	l.receive(deliveries, 1)
	must.Do(t, l.channel.Recover(true)) //nolint:staticcheck // other clients still use it
	must.Do(t, l.receive(deliveries, 1).Ack(false))
	l.flush()
	l.expect(t, "Consuming q", "Delivered #0 q", "Released #0 q", "Delivered #0 q redelivered", "Acked #0 q")
}

func testConfirms(l *live) {
	t := l.t
	must.Get(l.channel.QueueDeclare("full", false, false, true, false, amqp.Table{"x-max-length": 0, "x-overflow": "reject-publish"}))(t)
	must.Do(t, l.channel.Confirm(false))
	for seq, key := range []string{"q", "nowhere", "full"} {
		must.Get(l.channel.PublishWithDeferredConfirm("", key, true, false, own(int64(seq))))(t).Wait()
	}
	must.Get(l.channel.PublishWithDeferredConfirm("amq.topic", "worker.heartbeat", false, false, amqp.Publishing{}))(t).Wait()
	l.expect(t, "Declared full", "Published #0 /q mandatory confirming", "Confirmed #0 /q", "Published #1 /nowhere mandatory confirming", "Returned #1 /nowhere",
		"Published #2 /full mandatory confirming", "Nacked #2 /full", "Published amq.topic/worker.heartbeat confirming", "Confirmed amq.topic/worker.heartbeat")
}

func testDeclareAndCancel(l *live) {
	t := l.t
	l.flush() // passive
	must.Get(l.channel.QueueDeclare("q", true, false, false, true, nil))(t)
	must.Get(l.channel.Consume("", "no-wait", false, false, false, true, nil))(t)
	named := must.Get(l.channel.QueueDeclare("", false, false, true, false, nil))(t).Name
	l.consume("", false)
	must.Get(l.channel.QueueDelete(named, false, false, false))(t)
	l.await(t, Cancelled, 1)
	must.Do(t, l.channel.Cancel("no-wait", true))
	l.flush()
	l.expect(t, "Declared q", "Consuming q", "Declared "+named, "Consuming "+named, "Cancelled "+named, "Cancelled q")
}

func testUnknownTag(l *live) {
	t := l.t
	l.load(1)
	l.get(l.channel, false)
	must.Do(t, l.channel.Ack(9, true))
	rabbittest.Eventually(t, "the channel is closed", l.channel.IsClosed)
	l.channel = must.Get(l.conn.Channel())(t)
	must.Do(t, l.get(l.channel, false).Ack(false))
	l.flush()
	l.expect(t, "Delivered #0 q", "ChannelFailed PRECONDITION_FAILED - unknown delivery tag 9", "Released #0 q", "Delivered #0 q redelivered", "Acked #0 q")
}

func testRefusals(l *live) {
	t := l.t
	consume := func(queue string, exclusive bool) func(*amqp.Channel) error {
		return func(c *amqp.Channel) error {
			_, err := c.Consume(queue, "", false, exclusive, false, false, nil)
			return err
		}
	}
	declare := func(c *amqp.Channel) error {
		must.Get(c.QueueDeclarePassive("q", true, false, false, false, nil))(t)
		_, err := c.QueueDeclare("q", true, true, false, false, nil)
		return err
	}
	must.Do(t, consume("q", true)(l.direct))
	var want []int
	for _, row := range []struct {
		code    int // 0 if the error is no refusal
		request func(*amqp.Channel) error
	}{
		{0, func(c *amqp.Channel) error {
			_, err := c.QueueDeclarePassive("none", true, false, false, false, nil)
			return err
		}},
		{0, func(c *amqp.Channel) error {
			return c.ExchangeDeclarePassive("none", "topic", true, false, false, false, nil)
		}},
		{0, func(c *amqp.Channel) error { _, err := c.QueueDelete("q", true, false, false); return err }},
		{0, consume("q", true)},
		{404, func(c *amqp.Channel) error {
			return errors.Join(c.Publish("shipping", "", false, false, amqp.Publishing{}), c.Qos(1, 0, false))
		}},
		{404, func(c *amqp.Channel) error { return c.QueueBind("q", "", "none", false, nil) }},
		{404, consume("none", true)},
		{403, consume("q", false)},
		{403, func(c *amqp.Channel) error {
			return c.ExchangeDeclare("amq.mine", "topic", true, false, false, false, nil)
		}},
		{406, declare},
	} {
		if row.request(must.Get(l.conn.Channel())(t)) == nil {
			t.Errorf("a request after the refusals %v succeeded", want)
		}
		if row.code != 0 {
			want = append(want, row.code)
		}
	}
	if got := l.refusalCodes(); !slices.Equal(got, want) || !strings.HasPrefix(l.Refusal(), "NOT_FOUND - no exchange 'shipping'") {
		t.Errorf("refusals %v, first %q, want %v and the exchange", got, l.Refusal(), want)
	}
}

func testRefusedLogin(l *live) {
	_, err := amqp.DialConfig(l.uri, amqp.Config{Vhost: l.vhost + "-none"})
	if got := l.refusalCodes(); err == nil || !slices.Equal(got, []int{530}) || !strings.Contains(l.Refusal(), l.vhost+"-none") {
		l.t.Errorf("error %v, refusals %v, first %q, want 530 and the virtual host", err, got, l.Refusal())
	}
}

func testSmallFrameMax(l *live) {
	conn, err := amqp.DialConfig(l.uri, amqp.Config{Vhost: l.vhost, FrameSize: 4096})
	if err == nil { // before RabbitMQ 4.1
		defer conn.Close()
	}
	if named := strings.HasPrefix(l.Refusal(), "frame_max 4096 is below"); named != (err != nil) {
		l.t.Errorf("error %v, refusal %q", err, l.Refusal())
	}
}

func (l *live) refusalCodes() (codes []int) {
	for _, e := range l.all() {
		if e.Kind == Refused {
			codes = append(codes, e.Code)
		}
	}
	return codes
}

// testPrefetch compares the reported limit with what the broker delivers. Versions differ in
// whether a global limit can change.
func testPrefetch(l *live) {
	t := l.t
	must.Do(t, l.channel.Qos(2, 0, true))
	deliveries := l.consume("q", false)
	must.Do(t, l.channel.Qos(5, 0, true))
	l.load(8)
	limit := 0
	for _, e := range l.all() {
		if e.Kind == Consuming || e.Kind == PrefetchChanged {
			limit = e.Prefetch
		}
	}
	l.receive(deliveries, limit)
	must.Do(t, l.channel.Cancel("c", false))
	l.awaitReady(8 - limit)
	l.expectUnacked(t, map[string]int{"q": limit})
}

func testReplyTo(l *live) {
	t := l.t
	const replyTo = "amq.rabbitmq.reply-to"
	replies := l.consume(replyTo, true)
	must.Do(t, l.channel.Publish("", "q", false, false, amqp.Publishing{ReplyTo: replyTo}))
	must.Do(t, l.direct.Publish("", l.get(l.direct, true).ReplyTo, false, false, amqp.Publishing{Body: []byte("pong")}))
	l.receive(replies, 1)
	l.expect(t, "Consuming "+replyTo+" auto", "Published /q", "Delivered "+replyTo+" auto")
}

func testLargeMessage(l *live) {
	t := l.t
	message := own(3)
	message.Body = []byte(strings.Repeat("0123456789", maxBody/8))
	message.Headers = amqp.Table{
		"bool": true, "byte": byte(1), "int8": int8(1), "int16": int16(1), "int32": int32(1), "int64": int64(1), "float32": float32(1), "float64": 1.0,
		"decimal": amqp.Decimal{Scale: 1, Value: 1}, "bytes": []byte{1}, "nil": nil, "array": []any{"a", 1}, "table": amqp.Table{"a": "b"},
	}
	must.Do(t, l.channel.Publish("", "q", false, false, message))
	if !slices.Equal(l.get(l.channel, true).Body, message.Body) {
		t.Error("the body was changed")
	}
	l.expect(t, "Published #3 /q", "Delivered #3 q auto")
}

func testThousandChannels(l *live) {
	t := l.t
	const n = 1000
	for seq := range int64(n) {
		must.Do(t, l.direct.Publish("", "q", false, false, own(seq)))
	}
	l.awaitReady(n)
	var opening errgroup.Group
	opening.SetLimit(50)
	for range n {
		opening.Go(func() error {
			channel, err := l.conn.Channel()
			if err == nil {
				_, _, err = channel.Get("q", false)
			}
			return err
		})
	}
	must.Do(t, opening.Wait())
	l.expectUnacked(t, map[string]int{"q": n})
	must.Do(t, l.conn.Close())
	if released := l.count(Released); released != n {
		t.Errorf("%d released, want %d", released, n)
	}
	l.awaitReady(n)
}

func testRequeueLoop(l *live) {
	t := l.t
	const n = 500
	l.load(1)
	deliveries := l.consume("q", false)
	for range n {
		must.Do(t, l.receive(deliveries, 1).Nack(false, true))
	}
	must.Do(t, l.receive(deliveries, 1).Ack(false))
	must.Do(t, l.conn.Close())
	if l.count(Delivered) != n+1 || l.count(Rejected) != n || l.count(Acked) != 1 {
		t.Errorf("%d delivered, %d rejected, %d acked", l.count(Delivered), l.count(Rejected), l.count(Acked))
	}
	expectBalanced(t, l.all())
}

func testDropAck(l *live) {
	t := l.t
	l.load(1)
	expectDropped := l.armDrop(t, false)
	must.Do(t, l.get(l.channel, false).Ack(false))
	expectDropped()
	rabbittest.Eventually(t, "the client sees the close", l.conn.IsClosed)
	l.conn, l.channel = dial(t, l.uri, l.vhost)
	must.Do(t, l.get(l.channel, false).Ack(false))
	l.flush()
	l.expect(t, "Delivered #0 q", "Released #0 q", "Disconnected", "Delivered #0 q redelivered", "Acked #0 q")
}

func testDropAckAfterPublish(l *live) {
	t := l.t
	l.load(2)
	_, publisher := dial(t, l.uri, l.vhost)
	must.Do(t, publisher.Confirm(false))
	expectDropped := l.armDrop(t, true)
	must.Do(t, l.get(l.channel, false).Ack(false))
	retried := l.get(l.channel, false)
	must.Get(publisher.PublishWithDeferredConfirm("", "q", false, false, own(1)))(t).Wait()
	must.Do(t, retried.Ack(false))
	expectDropped()
	l.expect(t, "Delivered #0 q", "Acked #0 q", "Delivered #1 q", "Published #1 /q confirming", "Confirmed #1 /q", "Released #1 q", "Disconnected")
	l.awaitReady(2) // the original and its copy
}
