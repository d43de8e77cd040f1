package wiretap

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/tlstest"
)

// tapped is a proxy with its events.
type tapped struct {
	*Proxy
	recorder
}

func listen(t *testing.T, upstream string) *tapped {
	t.Helper()
	p := &tapped{Proxy: must.Get(Listen(Config{Upstream: upstream, Run: testRun, Work: "q"}))(t)}
	t.Cleanup(p.Close)
	p.Attach(&p.recorder)
	return p
}

func (p *tapped) address() string { return net.JoinHostPort("127.0.0.1", p.Port()) }

func (p *tapped) expectUnacked(t *testing.T, want map[string]int) {
	t.Helper()
	p.tracker.mu.Lock() // the last frame is handled completely
	defer p.tracker.mu.Unlock()
	if got := p.Unacked(); !maps.Equal(got, want) {
		t.Errorf("unacked %v, want %v", got, want)
	}
}

// armDrop calls DropAck, and returns once that call is waiting. The returned function checks that
// an ack was dropped.
func (p *tapped) armDrop(t *testing.T, afterPublish bool) (expectDropped func()) {
	t.Helper()
	ctx, dropped := rabbittest.Context(t), make(chan bool, 1)
	go func() {
		ok, err := p.DropAck(ctx, afterPublish)
		dropped <- ok && err == nil
	}()
	rabbittest.Eventually(t, "DropAck waits", func() bool {
		p.tracker.mu.Lock()
		defer p.tracker.mu.Unlock()
		return len(p.tracker.drops) > 0
	})
	return func() {
		if !<-dropped {
			t.Fatal("no ack was dropped")
		}
	}
}

// link is both ends of a connection through a proxy. The test plays the broker.
type link struct {
	*tapped
	ends [2]*net.TCPConn // by the direction that is written to it
}

func newLink(t *testing.T) *link {
	t.Helper()
	upstream := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer upstream.Close()
	l := &link{tapped: listen(t, upstream.Addr().String())}
	l.ends[fromService] = must.Get(net.Dial("tcp", l.address()))(t).(*net.TCPConn)
	l.ends[fromBroker] = must.Get(upstream.Accept())(t).(*net.TCPConn)
	for _, end := range l.ends {
		must.Do(t, end.SetDeadline(time.Now().Add(rabbittest.Timeout)))
		t.Cleanup(func() { _ = end.Close() })
	}
	return l
}

// pass sends a script, and checks that each part arrives unchanged before the next is sent.
func (l *link) pass(t *testing.T, traffic script) {
	t.Helper()
	for _, one := range traffic {
		written, got := make(chan error, 1), make([]byte, len(one.data))
		go func() {
			_, err := l.ends[one.from].Write(one.data)
			written <- err
		}()
		must.Get(io.ReadFull(l.ends[1-one.from], got))(t)
		must.Do(t, <-written)
		if !bytes.Equal(got, one.data) {
			t.Fatalf("%d bytes were changed", len(got))
		}
	}
}

// expectEnd checks what one side still reads before a half-close.
func (l *link) expectEnd(t *testing.T, side direction, want []byte) {
	t.Helper()
	if got := must.Get(io.ReadAll(l.ends[side]))(t); !bytes.Equal(got, want) {
		t.Errorf("read %q before the end, want %q", got, want)
	}
}

func expectReset(t *testing.T, conn net.Conn) {
	t.Helper()
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("read: %v, want a reset", err)
	}
}

func TestListensOnLoopbackOnly(t *testing.T) {
	t.Parallel()
	if p, err := Listen(Config{Host: "0.0.0.0", Upstream: "127.0.0.1:1"}); err == nil {
		p.Close()
		t.Error("it listens on all addresses")
	}
}

func TestUnparsedTrafficIsForwardedAndBlind(t *testing.T) {
	t.Parallel()
	noise := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for name, row := range map[string]struct {
		traffic script
		reason  string
	}{
		"AMQP 1.0":      {join(service([]byte("AMQP\x03\x01\x00\x00")), broker(protocolHeader)), errVersion.Error()},
		"HTTP":          {join(service([]byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n")), broker([]byte("HTTP/1.1 200 OK\r\n\r\n"))), errProtocol.Error()},
		"a huge frame":  {join(opened, service(rawFrame(frame.TypeBody, 1, make([]byte, maxFrame)))), errFrameSize.Error()},
		"a 4 GiB frame": {join(opened, broker([]byte{3, 0, 1, 255, 255, 255, 255})), "malformed AMQP frame: payload of 4294967295 bytes is too large"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLink(t)
			l.pass(t, join(row.traffic, service(noise), broker(noise)))
			l.Close()
			l.expect(t, "Blind "+row.reason)
			if l.Incomplete() != row.reason {
				t.Errorf("incomplete %q", l.Incomplete())
			}
		})
	}
}

func TestTLSIsForwardedAndBlind(t *testing.T) {
	t.Parallel()
	l := newLink(t)
	server := tls.Server(l.ends[fromBroker], tlstest.New(t).Server(t, "localhost"))
	client := tls.Client(l.ends[fromService], &tls.Config{InsecureSkipVerify: true})
	go func() {
		_, _ = server.Write([]byte("hello"))
		_ = server.Close()
	}()
	if got := must.Get(io.ReadAll(client))(t); string(got) != "hello" {
		t.Errorf("read %q", got)
	}
	l.expect(t, "Blind "+errTLS.Error())
}

func TestProbeWithoutBytesHasNoEvents(t *testing.T) {
	t.Parallel()
	l := newLink(t)
	must.Do(t, l.ends[fromService].Close())
	l.expectEnd(t, fromBroker, nil)
	l.Close()
	l.expect(t)
}

// TestConnectionCutInsideAFrame also shows that a part of a frame is forwarded at once.
func TestConnectionCutInsideAFrame(t *testing.T) {
	t.Parallel()
	for name, part := range map[string]script{"ack": service(ch1.ack(1, 0)[:20]), "delivery": broker(ch1.deliver(2, 1)[:60])} {
		t.Run(name, func(t *testing.T) {
			l, from := newLink(t), part[0].from
			l.pass(t, join(consuming, broker(ch1.deliver(1, 0)), part))
			must.Do(t, l.ends[from].Close())
			l.expectEnd(t, 1-from, nil)
			l.expectUnacked(t, nil)
			must.Do(t, l.ends[1-from].Close())
			l.await(t, Disconnected, 1)
			l.expect(t, "Consuming q", "Delivered #0 q", "Released #0 q", "Cancelled q", "Disconnected")
		})
	}
}

func TestHalfCloseLeavesTheOtherDirectionOpen(t *testing.T) {
	t.Parallel()
	for _, from := range []direction{fromService, fromBroker} {
		l := newLink(t)
		l.pass(t, opened)
		must.Do(t, l.ends[from].CloseWrite())
		l.expectEnd(t, 1-from, nil)
		l.pass(t, script{{1 - from, heartbeat}})
	}
}

func TestResetIsPassedOn(t *testing.T) {
	t.Parallel()
	for _, from := range []direction{fromService, fromBroker} {
		l := newLink(t)
		l.pass(t, opened)
		reset(l.ends[from])
		expectReset(t, l.ends[1-from])
		l.await(t, Disconnected, 1)
	}
}

func TestConnectionFailsWhenTheBrokerIsDown(t *testing.T) {
	t.Parallel()
	down := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer down.Close()
	// The local port of a connection is reserved, and nothing listens on it.
	unbound := must.Get(net.Dial("tcp", down.Addr().String()))(t)
	defer unbound.Close()
	p := listen(t, unbound.LocalAddr().String())
	client, err := net.Dial("tcp", p.address())
	if !errors.Is(err, syscall.ECONNRESET) {
		must.Do(t, err)
		defer client.Close()
		must.Do(t, client.SetDeadline(time.Now().Add(rabbittest.Timeout)))
		expectReset(t, client)
	}
	p.Close()
	p.expect(t)
}

// fill writes until the connection blocks, and returns the number of bytes written.
func fill(t *testing.T, conn net.Conn, data []byte) (written int) {
	t.Helper()
	const moreThanSocketsHold = 256 << 20
	for written < moreThanSocketsHold {
		must.Do(t, conn.SetWriteDeadline(time.Now().Add(200*time.Millisecond)))
		n, err := conn.Write(data[written%len(data):])
		if written += n; errors.Is(err, os.ErrDeadlineExceeded) {
			return written
		}
		must.Do(t, err)
	}
	t.Fatalf("%d bytes were taken although nobody reads", written)
	return written
}

func TestStalledReaderBlocksTheWriter(t *testing.T) {
	t.Parallel()
	filler := ch0.method(0, make([]byte, 100_000))
	for _, from := range []direction{fromService, fromBroker} {
		l := newLink(t)
		l.pass(t, opened)
		n := fill(t, l.ends[from], filler)
		l.pass(t, script{{1 - from, heartbeat}})
		must.Do(t, l.ends[from].CloseWrite())
		if got := must.Get(io.ReadAll(l.ends[1-from]))(t); !bytes.Equal(got, bytes.Repeat(filler, n/len(filler)+1)[:n]) || l.Incomplete() != "" {
			t.Errorf("%d of %d bytes arrived, incomplete %q", len(got), n, l.Incomplete())
		}
	}
}

func TestCloseEndsABlockedConnection(t *testing.T) {
	t.Parallel()
	l := newLink(t)
	l.pass(t, join(consuming, broker(ch1.deliver(1, 0))))
	fill(t, l.ends[fromBroker], ch0.method(0, make([]byte, 100_000)))
	l.Close()
	l.expect(t, "Consuming q", "Delivered #0 q", "Released #0 q", "Cancelled q", "Disconnected")
}

func TestDropAckForwardsOnlyWhatCameBefore(t *testing.T) {
	t.Parallel()
	l := newLink(t)
	l.pass(t, join(consuming, broker(ch1.deliver(1, envelope.NoSeq), ch1.deliver(2, 0), ch1.deliver(3, 1))))
	expectDropped := l.armDrop(t, false)
	before := slices.Concat(ch1.ack(1, 0), ch1.method(frame.BasicReject, uint64(2), 1))
	must.Get(l.ends[fromService].Write(slices.Concat(before, ch1.ack(3, 0), ch1.publish(1, 0))))(t)
	expectDropped()
	l.expect(t, "Consuming q", "Delivered q", "Delivered #0 q", "Delivered #1 q", "Acked q", "Rejected #0 q requeue", "Released #1 q", "Cancelled q", "Disconnected")
	l.expectEnd(t, fromBroker, before)
	expectReset(t, l.ends[fromService])
}

func TestDropAckWithholdsTheEndOfASplitAck(t *testing.T) {
	t.Parallel()
	l, ack := newLink(t), ch1.ack(1, 0)
	l.pass(t, join(consuming, broker(ch1.deliver(1, 0)), service(ack[:len(ack)-1])))
	expectDropped := l.armDrop(t, false)
	must.Get(l.ends[fromService].Write(ack[len(ack)-1:]))(t)
	expectDropped()
	l.expectEnd(t, fromBroker, nil)
}

func TestDropAckAfterPublishIgnoresEarlierPublishes(t *testing.T) {
	t.Parallel()
	l := newLink(t)
	l.pass(t, join(consuming, broker(ch1.deliver(1, 0)), service(ch1.publish(0, 0)), broker(ch1.deliver(2, 0))))
	expectDropped := l.armDrop(t, true)
	l.pass(t, service(ch1.ack(2, 0))) // of the copy
	must.Get(l.ends[fromService].Write(ch1.ack(1, 0)))(t)
	expectDropped()
	l.expectEnd(t, fromBroker, nil)
}

func TestDropAckEndsWithoutAnAck(t *testing.T) {
	t.Parallel()
	l := newLink(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if dropped, err := l.DropAck(ctx, false); dropped || err != nil {
		t.Errorf("after the timeout: %v, %v", dropped, err)
	}
	l.pass(t, join(consuming, broker(ch1.deliver(1, 0)), service(ch1.ack(1, 0))))
	l.Close()
	if dropped, err := l.DropAck(t.Context(), false); dropped || !errors.Is(err, ErrClosed) {
		t.Errorf("after Close: %v, %v", dropped, err)
	}
}

func TestBlindReasonHasNoTraffic(t *testing.T) {
	t.Parallel()
	l := newLink(t)
	l.pass(t, service([]byte("hunter2 is the password")))
	if reason := l.Incomplete(); reason == "" || strings.Contains(reason, "hunter2") {
		t.Errorf("incomplete %q", reason)
	}
}
