package fault

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/Shopify/toxiproxy/v2"
	"github.com/Shopify/toxiproxy/v2/stream"
	"github.com/Shopify/toxiproxy/v2/toxics"
)

// meter counts the packets that pass a proxy in one direction, and holds them back while it has a
// gate. It is a toxic, because Toxiproxy has no other hook. It comes first in the chain, so that it
// sees the packets that other toxics hold back. All connections of the proxy share it.
type meter struct {
	packets atomic.Int64
	gate    atomic.Pointer[Gate] // the latest gate, which may be open; nil if there was none
}

// Pipe implements toxics.Toxic.
func (m *meter) Pipe(stub *toxics.ToxicStub) {
	for {
		select {
		case <-stub.Interrupt: // the chain changes, and Pipe is then called again
			return
		case packet := <-stub.Input:
			if packet == nil { // the connection is closed
				stub.Close()
				return
			}
			m.packets.Add(1)
			if !m.gate.Load().pass(stub, packet) {
				return
			}
		}
	}
}

// Gate holds back what other processes send through a Link. A connection that its client closes
// meanwhile loses what was held, as if the client had died before sending it. A nil Gate holds
// nothing. It is safe for concurrent use.
type Gate struct {
	open            chan struct{}
	held, discarded atomic.Int64
}

// Stall closes a gate on the proxies created by Listen. It returns nil for a nil Link.
func (l *Link) Stall() *Gate {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	g := &Gate{open: make(chan struct{})}
	for i := 0; i < len(l.external); i += 2 { // the upstream meters; see addMeters
		l.external[i].gate.Store(g)
	}
	return g
}

// Open forwards what is held. Call it once.
func (g *Gate) Open() {
	if g != nil {
		close(g.open)
	}
}

// Held returns the number of connections whose data was held back.
func (g *Gate) Held() int64 {
	if g == nil {
		return 0
	}
	return g.held.Load()
}

// Discarded returns how many of them were closed before the gate opened.
func (g *Gate) Discarded() int64 { return g.discarded.Load() }

// maxHeld bounds the packets held for one connection, of up to 32 KiB each. Beyond it the client
// blocks, and its close goes unnoticed.
const maxHeld = 64

// pass forwards a packet once the gate is open, with those that arrived meanwhile. It reports
// whether Pipe may go on.
func (g *Gate) pass(stub *toxics.ToxicStub, packet *stream.StreamChunk) bool {
	held := []*stream.StreamChunk{packet}
	more := true
	for input, waiting := stub.Input, g.isClosed(); waiting; {
		if len(held) == 1 {
			g.held.Add(1)
		} else if len(held) == maxHeld {
			input = nil
		}
		select {
		case <-g.open:
			waiting = false
		case <-stub.Interrupt:
			waiting = false
			more = false
		case next := <-input:
			if next == nil {
				g.discarded.Add(1)
				stub.Close()
				return false
			}
			held = append(held, next)
		}
	}
	for _, packet := range held {
		stub.Output <- packet
	}
	return more
}

func (g *Gate) isClosed() bool {
	if g == nil {
		return false
	}
	select {
	case <-g.open:
		return false
	default:
		return true
	}
}

// meterType is the name under which meter is registered with Toxiproxy.
const meterType = "spillway-meter"

var registerMeter = sync.OnceFunc(func() { toxics.Register(meterType, &meter{}) })

// addMeters adds a meter to each direction of a proxy that has no connections yet: upstream, and
// then downstream.
func addMeters(proxy *toxiproxy.Proxy) ([]*meter, error) {
	registerMeter()
	var meters []*meter
	for _, direction := range []string{"upstream", "downstream"} {
		t, err := proxy.Toxics.AddToxicJson(strings.NewReader(fmt.Sprintf(`{"name": "meter %s", "type": %q, "stream": %q}`, direction, meterType, direction)))
		if err != nil {
			return nil, fmt.Errorf("proxy for %s: %w", proxy.Upstream, err)
		}
		meters = append(meters, t.Toxic.(*meter))
	}
	return meters, nil
}
