package wiretap

import (
	"fmt"
	"slices"
	"testing"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// counter counts events by kind.
type counter [Blind + 1]int

func (c *counter) Observe(e *Event) { c[e.Kind]++ }

func countingSession(tb testing.TB, place envelope.IDPlace) (*session, *counter) {
	tb.Helper()
	s, counts := newSession(newTracker(testRun, place), 1), new(counter)
	s.tracker.attach(counts)
	play(tb, s, consuming, nil)
	return s, counts
}

func TestHotRequeueLoopNeedsConstantMemory(t *testing.T) {
	t.Parallel()
	const rounds = 50_000
	s, counts := countingSession(t, envelope.IDPlace{})
	play(t, s, broker(ch1.deliver(1, 0)), nil) // never acked, so it stays at the head
	for tag := uint64(2); tag < 2+rounds; tag++ {
		play(t, s, join(broker(ch1.deliver(tag, 1)), service(ch1.method(frame.BasicReject, tag, 1))), nil)
	}
	if counts[Rejected] != rounds || s.tracker.memory > 4<<10 {
		t.Errorf("%d rejects, %d bytes; want %d in at most 4 KiB", counts[Rejected], s.tracker.memory, rounds)
	}
}

func TestGrowingStateEndsInBlind(t *testing.T) {
	t.Parallel()
	const limit = 1 << 20
	for name, step := range map[string]func(i int) script{
		"a consumer never acks":     func(i int) script { return broker(ch1.deliver(uint64(i), int64(i))) },
		"a broker never confirms":   func(int) script { return service(ch1.method(frame.ConfirmSelect, 0), ch1.publish(1, 0)) },
		"a transaction never ends":  func(int) script { return service(ch1.method(frame.TxSelect), ch1.publish(1, 0)) },
		"channels are never closed": func(i int) script { return service(ch(i + 1).open()) },
		"consumers pile up":         func(i int) script { return service(ch1.consume("q", fmt.Sprint(i), consumeNoWait)) },
		"gets have no response":     func(int) script { return service(ch1.method(frame.BasicGet, reserved, "q", 0)) },
	} {
		t.Run(name, func(t *testing.T) {
			s, counts := countingSession(t, envelope.IDPlace{})
			s.tracker.memoryLimit = limit
			for i := 1; i <= limit/entryCost && counts[Blind] == 0; i++ {
				play(t, s, step(i), nil)
			}
			p := Proxy{tracker: s.tracker}
			if p.Incomplete() != errMemory.Error() || counts[Released] != 0 || s.tracker.memory != 0 || len(p.Unacked()) != 0 {
				t.Errorf("incomplete %q, %d released, %d bytes, unacked %v", p.Incomplete(), counts[Released], s.tracker.memory, p.Unacked())
			}
		})
	}
}

func TestMemoryIsFreedAfterABurst(t *testing.T) {
	t.Parallel()
	s, _ := countingSession(t, envelope.IDPlace{})
	for i := range int64(10_000) {
		play(t, s, broker(ch1.deliver(uint64(i+1), i)), nil)
	}
	play(t, s, service(ch1.ack(0, multiple)), nil)
	if s.tracker.memory > 4<<10 {
		t.Errorf("%d bytes are left", s.tracker.memory)
	}
}

func TestNamesAndCancelledConsumersAreBounded(t *testing.T) {
	t.Parallel()
	s, _ := countingSession(t, envelope.IDPlace{})
	for i := range 2 * maxNames {
		name := fmt.Sprint(i)
		play(t, s, service(ch1.consume(name, name, consumeNoWait), ch1.method(frame.BasicCancel, name, 1)), nil)
	}
	if names, consumers := len(s.tracker.names), s.channels[1].consumers.count(); names > maxNames || consumers != maxCancelled+1 {
		t.Errorf("%d names, %d consumers", names, consumers)
	}
}

func TestHugeBodies(t *testing.T) {
	t.Parallel()
	inBody := envelope.IDPlace{Body: []string{"id"}}
	for _, row := range []struct {
		name, messageID string
		place           envelope.IDPlace
		want            string
	}{
		{"a body without the id is not kept", "foreign", envelope.IDPlace{}, "Delivered q"},
		{"message_id identifies a body that is too large", idOf(3), inBody, "Delivered #3 q"},
		{"without it the connection is Blind", "", inBody, "Blind " + errBodySize.Error()},
	} {
		t.Run(row.name, func(t *testing.T) {
			o := newOffline(row.place)
			content := ch1.content(&frame.Publish{MessageID: row.messageID, Body: make([]byte, maxBody+1)})
			play(t, o.session, join(consuming, broker(ch1.deliverMethod("c", 1), content)), func() int {
				if o.tracker.memory > 32<<10 {
					t.Fatalf("%d bytes are kept", o.tracker.memory)
				}
				return readBufferSize
			})
			o.expect(t, "Consuming q", row.want)
		})
	}
}

func TestEventsBeforeAttachAreReplayed(t *testing.T) {
	t.Parallel()
	s, late := newSession(newTracker(testRun, envelope.IDPlace{}), 1), new(recorder)
	play(t, s, join(consuming, broker(ch1.deliver(1, 0))), nil)
	s.tracker.attach(late)
	play(t, s, service(ch1.ack(1, 0)), nil)
	late.expect(t, "Consuming q", "Delivered #0 q", "Acked #0 q")
}

func TestFullBacklogEndsInBlind(t *testing.T) {
	t.Parallel()
	s, late := newSession(newTracker(testRun, envelope.IDPlace{}), 1), new(counter)
	play(t, s, join(opened, service(slices.Repeat(ch1.publish(1, 0), maxEarlyEvents+100))), nil)
	s.tracker.attach(late)
	if p := (Proxy{tracker: s.tracker}); late[Published] != maxEarlyEvents || late[Blind] != 1 || p.Incomplete() != errEarlyEvents.Error() {
		t.Errorf("%d published, %d Blind, incomplete %q", late[Published], late[Blind], p.Incomplete())
	}
}
