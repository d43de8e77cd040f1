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

func testRead(t testing.TB, r *run) {
	work, parked := r.orders(300), r.parkingMessages(20)
	r.publishConfirmed(t, slices.Concat(work, parked)...)
	if notAudited := r.NotAudited(); notAudited != nil {
		t.Errorf("NotAudited = %v, want nil", notAudited)
	}
	for range 2 {
		stored := r.read(t, len(work))
		checkStored(t, stored[r.plan.Work], work)
		checkStored(t, stored[r.plan.Parking], parked)
	}
	r.awaitReady(t, r.plan.Work, len(work))
}

// testReadTier leaves its copies in their tier, which is deleted long before they are due.
func testReadTier(t testing.TB, r *run) {
	copies := r.retryCopies(r.longTier(), r.orders(7)...)
	r.publishConfirmed(t, copies...)
	checkStored(t, r.read(t, 0)[r.longTier().Queue], copies)
}

// read returns the contents of the queues. wantWork is the expected number of messages in the work
// queue.
func (r *run) read(t testing.TB, wantWork int) map[string][]admin.Stored {
	t.Helper()
	contents := must.Get(r.Read(r.ctx, r.plan.QueueNames(), func(found map[string][]admin.Stored) bool { return len(found[r.plan.Work]) < wantWork }))(t)
	if contents.Unreadable != 0 {
		t.Errorf("Read reports %d unreadable messages, want 0", contents.Unreadable)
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

func testUnroutable(t testing.TB, r *run) {
	unbound, unknown := r.order(), r.order()
	unbound.RoutingKey = "nobody.listens"
	unknown.Exchange, unknown.RoutingKey = "", "no-such-queue"
	if got := r.publish(t, defaultWindow, unbound, r.order(), unknown); !slices.Equal(got, []broker.Outcome{broker.Returned, broker.Confirmed, broker.Returned}) {
		t.Errorf("outcomes for an unbound key, a bound key and a missing queue = %v", got)
	}
}

func testUnbind(t testing.TB, r *run) {
	unbind := r.Unbind(admin.WorkQueues)
	restore := must.Get(unbind.Inject(r.ctx))(t)
	if err := unbind.Ping(r.ctx); err == nil {
		t.Error("Ping succeeded while the queue was unbound")
	}
	if got := r.publish(t, defaultWindow, r.order()); got[0] != broker.Returned {
		t.Errorf("a message to an unbound queue was %v", got[0])
	}
	must.Do(t, restore(r.ctx))
	if err := unbind.Ping(r.ctx); err != nil {
		t.Errorf("Ping after release: %v", err)
	}
	r.publishConfirmed(t, r.order())
}

func testRoundTrip(t testing.TB, r *run) {
	headers := envelope.Headers{
		Run: r.id, Instance: 3, Seq: r.lastSeq.Add(1), ScheduledAt: 1_700_000_000_000_001, SentAt: 1_700_000_000_000_002, Retries: 4,
		TraceParent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", RedrivenAt: 5, Deadline: 6, RetriedAt: 7, RetryDelay: 8, WaitingSince: 9,
		Failure: envelope.Failure{
			Class: "transient", LastError: "é \"quoted\"\n, and: two lines", FirstFailedAt: 10, OriginalExchange: "orders", OriginalRoutingKey: "order.created",
			SchemaVersion: 2, Producer: "test", WorkerVersion: "v1",
		},
	}
	checkAllSet(t, reflect.ValueOf(headers))
	everyByte := make([]byte, 256)
	for i := range everyByte {
		everyByte[i] = byte(i)
	}
	c := r.consume(t, r.plan.Work, 1)
	for _, body := range [][]byte{everyByte, {}} {
		m := r.order()
		m.CorrelationID, m.Timestamp, m.Expiration, m.Headers, m.Body = "c-1", time.Unix(1_700_000_000, 0), time.Hour, headers, body
		r.publishConfirmed(t, m)
		d := c.receive(t, 1)[0]
		if !bytes.Equal(d.Body, body) {
			t.Errorf("published a body of %d bytes, received a different one of %d bytes", len(body), len(d.Body))
		}
		got := broker.Message{
			Exchange: d.Exchange, RoutingKey: d.RoutingKey, MessageID: d.MessageID, CorrelationID: d.CorrelationID, Type: d.Type,
			ContentType: d.ContentType, Timestamp: d.Timestamp.Local(), Expiration: d.Expiration, Headers: d.Headers,
		}
		m.Body = nil
		if !reflect.DeepEqual(&got, m) {
			t.Errorf("published %+v, received %+v", m, got)
		}
		c.ack(t, d, false)
	}
}

func testLargeBody(t testing.TB, r *run) {
	m := r.order()
	m.Body = bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	r.publishConfirmed(t, m)
	c := r.consume(t, r.plan.Work, 1)
	d := c.receive(t, 1)[0]
	if !bytes.Equal(d.Body, m.Body) {
		t.Errorf("published a body of %d bytes, received a different one of %d bytes", len(m.Body), len(d.Body))
	}
	c.ack(t, d, false)
}

// checkAllSet fails the test for each field that has its zero value and so would go untested.
func checkAllSet(t testing.TB, headers reflect.Value) {
	t.Helper()
	for i := range headers.NumField() {
		if headers.Field(i).Kind() == reflect.Struct {
			checkAllSet(t, headers.Field(i))
		} else if headers.Field(i).IsZero() {
			t.Errorf("header %s is not tested", headers.Type().Field(i).Name)
		}
	}
}

func testDuplicateID(t testing.TB, r *run) {
	m := r.order()
	r.publishConfirmed(t, m, m)
	c := r.consume(t, r.plan.Work, 2)
	both := c.receive(t, 2)
	if both[0].Tag == both[1].Tag || both[0].MessageID != m.MessageID || both[1].MessageID != m.MessageID {
		t.Errorf("received %+v and %+v", both[0], both[1])
	}
	c.ack(t, both[1], true)
}

func testVerbatim(t testing.TB, r *run) {
	m, trace := r.order(), strings.Repeat("e", 2*envelope.MaxErrorRunes)
	m.Extras = &broker.Own{Headers: []broker.Header{{Key: "x-last-error", Value: trace}, {Key: "tenant", Value: "blue"}}}
	r.publishConfirmed(t, m)
	c := r.consume(t, r.plan.Work, 2)
	d := c.receive(t, 1)[0]
	r.publishConfirmed(t, &broker.Message{RoutingKey: r.plan.Work, Verbatim: true, Baggage: d.Baggage, Native: d.Native, Body: d.Body, Headers: envelope.Headers{RedrivenAt: 7}})
	again := c.receive(t, 1)[0]
	isSameMessage := again.MessageID == m.MessageID && string(again.Body) == "{}"
	keepsHeaders := again.Headers.Failure.LastError == trace && r.Header(again, "tenant") == "blue"
	if !isSameMessage || !keepsHeaders || again.Headers.RedrivenAt != 7 {
		t.Errorf("received copy = %+v", again)
	}
	c.ack(t, again, true)
}

// testSettledOnce aborts connections while they publish. In-flight messages may reach the queue
// later, so it must be the last case of its group.
func testSettledOnce(t testing.TB, r *run) {
	const connections, enough = 5, 100
	confirmed, published := 0, 0
	for range connections {
		var got Settlements
		p := r.openPublisher(t, defaultWindow, &got)
		aborted := make(chan struct{})
		go func() {
			defer close(aborted)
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
		<-aborted
		got.Check(t, sent)
		confirmedHere, unknown := len(got.Of(broker.Confirmed)), len(got.Of(broker.Unknown))
		if confirmedHere+unknown != sent || confirmedHere < enough {
			t.Errorf("of %d publishes %d were confirmed and %d unknown, want no other outcome", sent, confirmedHere, unknown)
		}
		confirmed, published = confirmed+confirmedHere, published+sent
	}
	ready := 0
	r.waitFor(t, "the confirmed messages to be ready", func() bool {
		depth, err := r.Depth(r.ctx, r.plan.Work)
		ready = depth.Ready
		return err == nil && ready >= confirmed
	})
	if ready > published {
		t.Errorf("%d messages are ready, and %d were published", ready, published)
	}
}

func testFullQueue(t testing.TB, r *run) {
	messages := r.orders(6 * maxLength)
	var confirmed []int64
	for i, o := range r.publish(t, 1, messages...) { // one at a time, so that the limit takes effect
		switch o {
		case broker.Confirmed:
			confirmed = append(confirmed, messages[i].Headers.Seq)
		case broker.Nacked:
		default:
			t.Errorf("message %d was %v", i+1, o)
		}
	}
	if len(confirmed) < maxLength || len(confirmed) == len(messages) {
		t.Errorf("a queue with max length %d accepted %d of %d messages", maxLength, len(confirmed), len(messages))
	}
	if got := sequences(r.consume(t, r.plan.Work, len(messages)).receive(t, len(confirmed))); !slices.Equal(got, confirmed) {
		t.Errorf("the queue holds %v, want the confirmed messages %v", got, confirmed)
	}
}

// recordingDialer dials the connections that carry messages, and records their hosts.
type recordingDialer struct {
	mu    sync.Mutex // guards all below
	hosts []string
	gate  *sync.RWMutex // while it is locked, connections dialled with it cannot write; may be nil
}

func (d *recordingDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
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
	return gatedConn{conn, gate}, nil
}

// setGate sets the gate for new connections.
func (d *recordingDialer) setGate(gate *sync.RWMutex) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.gate = gate
}

// gatedConn is a connection whose writes block while its gate is locked.
type gatedConn struct {
	net.Conn
	gate *sync.RWMutex
}

// Write implements net.Conn.
func (g gatedConn) Write(p []byte) (int, error) {
	g.gate.RLock()
	defer g.gate.RUnlock()
	return g.Conn.Write(p)
}

func testHosts(t testing.TB, r *run) {
	listed, _ := r.broker.Hosts()
	r.dialer.mu.Lock()
	defer r.dialer.mu.Unlock()
	for _, host := range r.dialer.hosts {
		if !slices.Contains(listed, host) {
			t.Errorf("dialled %s, but Hosts lists only %v", host, listed)
		}
	}
	if len(r.dialer.hosts) == 0 {
		t.Error("no connection was dialled")
	}
}
