package wiretap

import (
	"math/rand/v2"
	"slices"
	"testing"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// encode writes a script as reads of up to 127 bytes, each after one byte with its direction and size.
func encode(traffic script) (data []byte) {
	for _, one := range traffic {
		for part := range slices.Chunk(one.data, 127) {
			data = append(append(data, byte(one.from)<<7|byte(len(part))), part...)
		}
	}
	return data
}

func decode(data []byte) (traffic script) {
	for len(data) > 0 {
		end := min(len(data), 1+int(data[0]&127))
		traffic, data = append(traffic, send{direction(data[0] >> 7), data[1:end]}), data[end:]
	}
	return traffic
}

// FuzzSession checks that any traffic is forwarded unchanged, gives the same events byte by byte,
// settles only what was delivered, and leaves no state.
func FuzzSession(f *testing.F) {
	places := []envelope.IDPlace{{}, {Correlation: true}, {Header: "id"}, {Body: []string{"data", "id"}}}
	for i, s := range scenarios() {
		if data := encode(s.traffic); len(data) < 4096 {
			f.Add(data, byte(i))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, placeIndex byte) {
		traffic, place := decode(data), places[int(placeIndex)%len(places)]
		complete, bytewise := newOffline(place), newOffline(place)
		play(t, complete.session, traffic, nil)
		play(t, bytewise.session, traffic, func() int { return 1 })
		expectEmpty(t, complete.session)
		expectEmpty(t, bytewise.session)
		if !slices.Equal(complete.all(), bytewise.all()) {
			t.Fatalf("events %+v\nbyte by byte %+v", complete.all(), bytewise.all())
		}
		expectBalanced(t, complete.all())
	})
}

// expectBalanced checks that each connection, consumer and delivery of an ended session ends once,
// after its start.
func expectBalanced(t *testing.T, events []Event) {
	t.Helper()
	type key struct {
		start   Kind
		channel uint16
		queue   string
		seq     int64
	}
	starts := map[Kind]Kind{Disconnected: Connected, Cancelled: Consuming, Acked: Delivered, Rejected: Delivered, Released: Delivered}
	open := map[key]int{}
	for i, e := range events {
		switch k := (key{e.Kind, e.Channel, e.Queue, e.Seq}); {
		case e.Kind == Blind && i == len(events)-1:
			return
		case e.Kind == Blind:
			t.Fatalf("%s after Blind", describe(&events[i+1]))
		case e.Kind == Connected, e.Kind == Consuming, e.Kind == Delivered && !e.AutoAck:
			open[k]++
		case starts[e.Kind] != 0:
			k.start = starts[e.Kind]
			if open[k]--; open[k] < 0 {
				t.Fatalf("%s before %s", describe(&e), kindNames[k.start])
			}
		}
	}
	for k, n := range open {
		if n != 0 {
			t.Errorf("%d of %+v never ended", n, k)
		}
	}
}

// TestRandomTraffic plays well-formed methods in random order and random reads, which reaches
// states that mutated bytes rarely do.
func TestRandomTraffic(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		random, traffic := rand.New(rand.NewPCG(seed, 2)), slices.Clone(consuming)
		for step := range uint64(100) {
			traffic = append(traffic, randomStep(random, step+1)...)
		}
		complete, parts := newOffline(envelope.IDPlace{}), newOffline(envelope.IDPlace{})
		play(t, complete.session, traffic, nil)
		play(t, parts.session, traffic, func() int { return 1 + random.IntN(40) })
		expectEmpty(t, complete.session)
		expectEmpty(t, parts.session)
		if !slices.Equal(complete.all(), parts.all()) || complete.count(Blind) > 0 {
			t.Fatalf("seed %d: events %+v\nin parts %+v", seed, complete.all(), parts.all())
		}
		expectBalanced(t, complete.all())
	}
}

func randomStep(random *rand.Rand, tag uint64) script {
	c, seq, flags := ch(1+random.IntN(2)), random.Int64N(4)-1, random.IntN(4)
	steps := []script{
		service(c.open(), c.consume("q", "c", consumeNoWait)),
		broker(c.deliver(tag, seq)),
		service(c.ack(tag-1, flags)),
		service(c.method(frame.BasicNack, uint64(0), flags|multiple)),
		service(c.publish(seq, flags)),
		broker(c.ack(random.Uint64N(3), flags)),
		service(c.method([]frame.MethodID{frame.TxSelect, frame.TxCommit, frame.TxRollback, frame.ConfirmSelect}[flags])),
		service(c.qos(uint16(seq+1), flags)),
		join(service(c.method(frame.BasicRecover, 1)), broker(c.method(frame.BasicRecoverOk))),
		broker(c.method(frame.BasicCancel, "c", 1)),
		service(c.close("")),
		broker(c.close("failed")),
	}
	if random.IntN(2) == 0 {
		return steps[1+random.IntN(6)] // favour messages, so that channels live for a while
	}
	return steps[random.IntN(len(steps))]
}
