package wiretap

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/testutil/must"
)

// awaiting is a Shortener that waits for each bind, and for each declare of a queue named "new".
type awaiting struct {
	dividing

	open int // calls of done that are due
}

func (a *awaiting) Binding(string) func() {
	a.open++
	return func() { a.open-- }
}

func (a *awaiting) Declaring(queue string) func() {
	if queue != "new" {
		return nil
	}
	return a.Binding("")
}

func TestResponses_settleTheChangesOfTheTopology(t *testing.T) {
	t.Parallel()
	const passive, durable, noWait = 1, 2, 16
	declare := func(queue string, flags int) []byte {
		return ch1.method(frame.QueueDeclare, reserved, queue, durable|flags, noTable)
	}
	declared := func(c ch, queue string) []byte { return c.method(frame.QueueDeclareOk, queue, uint32(0), uint32(0)) }
	bind := func(id frame.MethodID, flags int) []byte {
		return ch1.method(id, reserved, "to", "from", "key", flags, noTable)
	}
	for name, c := range map[string]struct {
		traffic, forwarded script // a nil forwarded means unchanged
		open               int
	}{
		"a declare is open until its response": {traffic: join(service(declare("new", 0)), broker(declared(ch2, "new"))), open: 1},
		"its response is passed on":            {traffic: join(service(declare("new", 0)), broker(declared(ch1, "new")))},
		"a known queue keeps no-wait":          {traffic: service(declare("old", noWait), declare("new", passive|noWait))},
		"the response to no-wait is removed": {
			traffic:   join(service(declare("new", noWait)), broker(heartbeat, declared(ch1, "new"), ch1.deliver(1, 0))),
			forwarded: join(service(declare("new", 0)), broker(heartbeat, ch1.deliver(1, 0))),
		},
		"also for binds": {
			traffic:   join(service(bind(frame.QueueBind, 1), bind(frame.ExchangeBind, 1)), broker(ch1.method(frame.QueueBindOk), ch1.method(frame.ExchangeBindOk))),
			forwarded: service(bind(frame.QueueBind, 0), bind(frame.ExchangeBind, 0)),
		},
		"responses match in order": {
			traffic:   join(service(declare("a", passive), declare("b", 0), declare("new", noWait), declare("c", 0)), broker(declared(ch1, "a"), declared(ch1, "b"), declared(ch1, "new"), declared(ch1, "c"))),
			forwarded: join(service(declare("a", passive), declare("b", 0), declare("new", 0), declare("c", 0)), broker(declared(ch1, "a"), declared(ch1, "b"), declared(ch1, "c"))),
		},
		"a closed channel gets no response":    {traffic: join(service(declare("new", 0)), broker(ch1.close("refused")), service(declare("new", noWait)))},
		"until it is opened again":             {traffic: join(broker(ch1.close("refused")), service(ch1.open(), declare("new", 0))), open: 1},
		"a closed connection gets no response": {traffic: join(service(declare("new", 0)), broker(ch0.close("forced")), service(declare("new", 0)))},
		"nor does another protocol":            {traffic: join(service(declare("new", 0)), broker([]byte("\x16\x03\x03")))},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got, want [2]bytes.Buffer
			shortener, back := &awaiting{dividing: 1}, newResponses(&got[fromBroker])
			stage := &shortening{shortener: shortener, responses: back, begun: true}
			for _, one := range c.traffic {
				if one.from == fromService {
					stage.src, stage.err = bytes.NewReader(one.data), nil
					must.Get(io.Copy(&got[fromService], stage.reader(t.Context())))(t)
					continue
				}
				for b := range slices.Chunk(one.data, 1) {
					must.Get(back.Write(b))(t)
				}
			}
			if c.forwarded == nil {
				c.forwarded = c.traffic
			}
			for _, one := range c.forwarded {
				want[one.from].Write(one.data)
			}
			for from := range got {
				if got[from].String() != want[from].String() {
					t.Errorf("got  %q\nwant %q", &got[from], &want[from])
				}
			}
			if shortener.open != c.open {
				t.Errorf("%d changes are open, want %d", shortener.open, c.open)
			}
			if back.end(); shortener.open != 0 {
				t.Errorf("%d changes are open after the end", shortener.open)
			}
		})
	}
}

// FuzzResponses checks that no byte is changed or dropped while no response is hidden.
func FuzzResponses(f *testing.F) {
	f.Add(slices.Concat(ch1.method(frame.QueueBindOk), ch1.deliver(1, 0), ch1.close("refused"), heartbeat[:3]))
	f.Add(protocolHeader)
	f.Fuzz(func(t *testing.T, data []byte) {
		var got strings.Builder
		back := newResponses(&got)
		for b := range slices.Chunk(data, 5) {
			must.Get(back.Write(b))(t)
		}
		if got.String()+string(back.buffer) != string(data) {
			t.Fatalf("got %q, and %q is kept", got.String(), back.buffer)
		}
	})
}
