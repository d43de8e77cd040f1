package brokertest

import (
	"bytes"
	"cmp"
	"context"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

func found(t testing.TB, r *run) {
	work, parked := r.orders(300), r.parked(20)
	r.fill(t, slices.Concat(work, parked)...)
	if not := r.NotAudited(); not != nil {
		t.Errorf("it is said that %v", not)
	}
	for range 2 {
		lying := r.read(t, len(work))
		checkStored(t, lying[r.plan.Work], work)
		checkStored(t, lying[r.plan.Parking], parked)
	}
	r.ready(t, r.plan.Work, len(work))
}

// waiting leaves its copies in their tier, which is removed long before they are due.
func waiting(t testing.TB, r *run) {
	copies := r.retries(r.long(), r.orders(7)...)
	r.fill(t, copies...)
	checkStored(t, r.read(t, 0)[r.long().Queue], copies)
}

// read returns what lies in the queues. In the work queue there are so many messages.
func (r *run) read(t testing.TB, work int) map[string][]admin.Stored {
	t.Helper()
	contents := must.Get(r.Read(r.ctx, r.plan.QueueNames(), func(found map[string][]admin.Stored) bool { return len(found[r.plan.Work]) < work }))(t)
	if contents.Kept != 0 {
		t.Errorf("%d messages are said to be where nobody can read them", contents.Kept)
	}
	return contents.Found
}

func checkStored(t testing.TB, found []admin.Stored, want []*broker.Message) {
	t.Helper()
	if len(found) != len(want) {
		t.Fatalf("%d messages were found, want %d", len(found), len(want))
	}
	slices.SortFunc(found, func(a, b admin.Stored) int { return cmp.Compare(a.Seq, b.Seq) })
	for i, m := range want {
		if h := &m.Headers; found[i] != (admin.Stored{Seq: h.Seq, Run: h.Run, MessageID: m.MessageID}) {
			t.Errorf("message %d was found as %+v", h.Seq, found[i])
		}
	}
}

func homeless(t testing.TB, r *run) {
	unbound, unknown := r.order(), r.order()
	unbound.RoutingKey = "nobody.listens"
	unknown.Exchange, unknown.RoutingKey = "", "no-such-queue"
	if got := r.publish(t, usual, unbound, r.order(), unknown); !slices.Equal(got, []broker.Outcome{broker.Returned, broker.Confirmed, broker.Returned}) {
		t.Errorf("a message without a queue, one with and one to a queue that is not there were %v", got)
	}
}

func cutOff(t testing.TB, r *run) {
	way := r.Unbind(admin.WorkQueues)
	restore := must.Get(way.Hold(r.ctx))(t)
	if err := way.Ping(r.ctx); err == nil {
		t.Error("the way is said to be whole while it is not")
	}
	if got := r.publish(t, usual, r.order()); got[0] != broker.Returned {
		t.Errorf("without a way, a message was %v", got[0])
	}
	must.Do(t, restore(r.ctx))
	if err := way.Ping(r.ctx); err != nil {
		t.Errorf("after it was put back: %v", err)
	}
	r.fill(t, r.order())
}

func whole(t testing.TB, r *run) {
	headers := envelope.Headers{
		Run: r.id, Instance: 3, Seq: r.next.Add(1), ScheduledAt: 1_700_000_000_000_001, SentAt: 1_700_000_000_000_002, Retries: 4,
		TraceParent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", RedrivenAt: 5, Deadline: 6, RetriedAt: 7, RetryDelay: 8, WaitingSince: 9,
		Failure: envelope.Failure{
			Class: "transient", LastError: "é \"quoted\"\n, and: two lines", FirstFailedAt: 10, OriginalExchange: "orders", OriginalRoutingKey: "order.created",
			SchemaVersion: 2, Producer: "test", WorkerVersion: "v1",
		},
	}
	allSet(t, reflect.ValueOf(headers))
	every := make([]byte, 256)
	for i := range every {
		every[i] = byte(i)
	}
	c := r.consume(t, r.plan.Work, 1)
	for _, body := range [][]byte{every, {}} {
		m := r.order()
		m.CorrelationID, m.Timestamp, m.Expiration, m.Headers, m.Body = "c-1", time.Unix(1_700_000_000, 0), time.Hour, headers, body
		r.fill(t, m)
		d := c.take(t, 1)[0]
		if !bytes.Equal(d.Body, body) {
			t.Errorf("a body of %d bytes came as one of %d, or with others", len(body), len(d.Body))
		}
		got := broker.Message{
			Exchange: d.Exchange, RoutingKey: d.RoutingKey, MessageID: d.MessageID, CorrelationID: d.CorrelationID, Type: d.Type,
			ContentType: d.ContentType, Timestamp: d.Timestamp.Local(), Expiration: d.Expiration, Headers: d.Headers,
		}
		if m.Body = nil; !reflect.DeepEqual(&got, m) {
			t.Errorf("published was %+v, and came as %+v", m, got)
		}
		c.ack(t, d, false)
	}
}

func large(t testing.TB, r *run) {
	m := r.order()
	m.Body = bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	r.fill(t, m)
	c := r.consume(t, r.plan.Work, 1)
	d := c.take(t, 1)[0]
	if !bytes.Equal(d.Body, m.Body) {
		t.Errorf("a body of %d bytes came as one of %d, or with others", len(m.Body), len(d.Body))
	}
	c.ack(t, d, false)
}

// allSet fails for a field that is not tried.
func allSet(t testing.TB, headers reflect.Value) {
	t.Helper()
	for i := range headers.NumField() {
		if headers.Field(i).Kind() == reflect.Struct {
			allSet(t, headers.Field(i))
		} else if headers.Field(i).IsZero() {
			t.Errorf("header %s is not tried", headers.Type().Field(i).Name)
		}
	}
}

func twins(t testing.TB, r *run) {
	m := r.order()
	r.fill(t, m, m)
	c := r.consume(t, r.plan.Work, 2)
	both := c.take(t, 2)
	if both[0].Tag == both[1].Tag || both[0].MessageID != m.MessageID || both[1].MessageID != m.MessageID {
		t.Errorf("came %+v and %+v", both[0], both[1])
	}
	c.ack(t, both[1], true)
}

func verbatim(t testing.TB, r *run) {
	m, trace := r.order(), strings.Repeat("e", 2*envelope.MaxErrorRunes)
	m.Own = &broker.Own{Headers: []broker.Header{{Key: "x-last-error", Value: trace}, {Key: "tenant", Value: "blue"}}}
	r.fill(t, m)
	c := r.consume(t, r.plan.Work, 2)
	d := c.take(t, 1)[0]
	r.fill(t, &broker.Message{RoutingKey: r.plan.Work, Verbatim: true, Baggage: d.Baggage, Native: d.Native, Body: d.Body, Headers: envelope.Headers{RedrivenAt: 7}})
	again := c.take(t, 1)[0]
	if h := again.Headers; again.MessageID != m.MessageID || h.Failure.LastError != trace || h.RedrivenAt != 7 || r.Header(again, "tenant") != "blue" || string(again.Body) != "{}" {
		t.Errorf("the copy came as %+v", again)
	}
	c.ack(t, again, true)
}

// settledOnce ends connections amid their publishes. What was in flight then may reach the queue later, so no other test follows on it.
func settledOnce(t testing.TB, r *run) {
	const connections, enough = 5, 100
	confirmed, published := 0, 0
	for range connections {
		var got Answers
		p := r.publisher(t, usual, &got)
		ending := make(chan struct{})
		go func() {
			defer close(ending)
			for got.Count() < enough && broker.Wait(r.ctx, time.Millisecond) {
				continue
			}
			p.Abort()
		}()
		sent := 0
		for p.Publish(r.ctx, uint64(sent), r.order()) == nil {
			sent++
		}
		<-p.Done()
		<-ending
		got.Check(t, sent)
		taken, unknown := len(got.Of(broker.Confirmed)), len(got.Of(broker.Unknown))
		if taken+unknown != sent || taken < enough {
			t.Errorf("of %d publishes %d were confirmed and %d unknown, want no other answer", sent, taken, unknown)
		}
		confirmed, published = confirmed+taken, published+sent
	}
	lying := 0
	r.until(t, "what was confirmed is ready", func() bool {
		depth, err := r.Depth(r.ctx, r.plan.Work)
		lying = depth.Ready
		return err == nil && lying >= confirmed
	})
	if lying > published {
		t.Errorf("%d messages are ready, and %d were published", lying, published)
	}
}

func full(t testing.TB, r *run) {
	messages := r.orders(6 * maxLength)
	var old []int64
	for i, o := range r.publish(t, 1, messages...) { // one at a time, so that the limit is seen
		switch o {
		case broker.Confirmed:
			old = append(old, messages[i].Headers.Seq)
		case broker.Nacked:
		default:
			t.Errorf("message %d was %v", i+1, o)
		}
	}
	if len(old) < maxLength || len(old) == len(messages) {
		t.Errorf("a queue for %d has taken %d of %d messages", maxLength, len(old), len(messages))
	}
	if got := numbers(r.consume(t, r.plan.Work, len(messages)).take(t, len(old))); !slices.Equal(got, old) {
		t.Errorf("it holds %v, and has taken %v", got, old)
	}
}

// dialled notes to which hosts messages go.
type dialled struct {
	mu    sync.Mutex // guards all below
	hosts []string
	gate  *sync.RWMutex // that writes go through, of connections from now on; nil for none
}

func (d *dialled) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	d.hosts = append(d.hosts, host)
	gate := d.gate
	d.mu.Unlock()
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil || gate == nil {
		return conn, err
	}
	return gated{conn, gate}, nil
}

// through sets the gate of the next connections.
func (d *dialled) through(gate *sync.RWMutex) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.gate = gate
}

// gated is a connection that falls silent while its gate is locked.
type gated struct {
	net.Conn
	gate *sync.RWMutex
}

// Write implements net.Conn.
func (g gated) Write(p []byte) (int, error) {
	g.gate.RLock()
	defer g.gate.RUnlock()
	return g.Conn.Write(p)
}

func namedHosts(t testing.TB, r *run) {
	named, _ := r.broker.Hosts()
	r.hosts.mu.Lock()
	defer r.hosts.mu.Unlock()
	for _, host := range r.hosts.hosts {
		if !slices.Contains(named, host) {
			t.Errorf("%s was dialled, and only %v were named", host, named)
		}
	}
	if len(r.hosts.hosts) == 0 {
		t.Error("nobody has seen a connection")
	}
}
