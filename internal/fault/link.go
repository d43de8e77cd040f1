package fault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/sys/rawio"

	"github.com/Shopify/toxiproxy/v2"
	"github.com/Shopify/toxiproxy/v2/toxics"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
)

// Link is the network between us and one server: a proxy of our own on the loopback before each of its addresses, which
// passes everything on as it is until it is made Worse. Connections go through it for the whole run, so that the fault's
// window is compared with the same way. It is safe for concurrent use; Close it after the last connection.
type Link struct {
	server *toxiproxy.ApiServer // only holds what its proxies share; it listens nowhere

	mu         sync.Mutex                  // guards all below
	proxies    map[string]*toxiproxy.Proxy // by the address that they stand before; those for others have names
	disruption map[string]Degradation      // what holds now, by name, also for proxies to come
	others     []*meter                    // of the proxies for others
}

// quiet keeps the proxies' toxics from writing to standard error: some of them log to the package's own logger, whatever the proxy
// was given. Nobody else here logs with it.
var quiet = sync.OnceFunc(func() { zerolog.SetGlobalLevel(zerolog.Disabled) })

// NewLink returns a link without trouble. Nothing listens before the first Dial.
func NewLink() *Link {
	quiet()
	return &Link{
		server:  toxiproxy.NewServer(toxiproxy.NewMetricsContainer(prometheus.NewRegistry()), zerolog.Nop()),
		proxies: map[string]*toxiproxy.Proxy{}, disruption: map[string]Degradation{},
	}
}

// Degradation is what a network can do to a connection, in the way from the server to us, or for Reset in both.
type Degradation struct {
	Delay     time.Duration // every answer is this late
	Jitter    time.Duration // give or take this, evenly
	Bandwidth int64         // bytes per second of each connection, in both ways; 0 is no bound
	Reset     bool          // connections are closed as soon as something travels on them
}

// Dial connects to an address through its proxy.
func (l *Link) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	proxy, err := l.before(address)
	if err != nil {
		return nil, err
	}
	return rawio.Dial(ctx, network, proxy.Listen)
}

// before returns the proxy of an address, made when it is first asked for.
func (l *Link) before(address string) (*toxiproxy.Proxy, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if proxy, there := l.proxies[address]; there {
		return proxy, nil
	}
	proxy, err := l.start(address, "127.0.0.1", address)
	if err != nil {
		return nil, err
	}
	return proxy, l.disrupt(proxy)
}

// start starts a proxy that listens at a host of this machine. mu is held.
func (l *Link) start(name, host, address string) (*toxiproxy.Proxy, error) {
	proxy := toxiproxy.NewProxy(l.server, name, net.JoinHostPort(host, "0"), address)
	if err := proxy.Start(); err != nil {
		return nil, fmt.Errorf("proxy before %s: %w", address, err)
	}
	l.proxies[name] = proxy
	return proxy, nil
}

// disrupt lets a new proxy have what holds now. mu is held.
func (l *Link) disrupt(proxy *toxiproxy.Proxy) error {
	for name, w := range l.disruption {
		if err := w.add(proxy, name); err != nil {
			return err
		}
	}
	return nil
}

// Listen returns the port at which others than us reach an address through the link. It is one of host, which has to be a name or an address
// of this machine.
func (l *Link) Listen(host, address string) (port string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	proxy, err := l.start(fmt.Sprintf("%s, for others %d", address, len(l.others)), host, address)
	if err != nil {
		return "", err
	}
	meters, err := count(proxy) // before what disturbs
	if err != nil {
		return "", err
	}
	l.others = append(l.others, meters...)
	_, port, err = net.SplitHostPort(proxy.Listen)
	return port, errors.Join(err, l.disrupt(proxy))
}

// Others returns how many packets those have sent and got who came by Listen, and whether somebody was given such a port.
func (l *Link) Others() (packets int64, invited bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.others {
		packets += m.packets.Load()
	}
	return packets, len(l.others) > 0
}

// Hold makes the link worse under a name, until the release. Troubles of several names add up.
func (l *Link) Hold(ctx context.Context, name string, w Degradation) (func(context.Context) error, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disruption[name] = w
	for _, proxy := range l.proxies {
		if err := w.add(proxy, name); err != nil {
			delete(l.disruption, name)
			w.remove(context.WithoutCancel(ctx), l.proxies, name)
			return nil, err
		}
	}
	return func(ctx context.Context) error { return l.release(ctx, name) }, nil
}

func (l *Link) release(ctx context.Context, name string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.disruption[name]
	delete(l.disruption, name)
	w.remove(ctx, l.proxies, name)
	return ctx.Err()
}

// Close ends every connection and stops listening.
func (l *Link) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, proxy := range l.proxies {
		proxy.Stop()
	}
	clear(l.proxies)
}

// toxic is one disturbance in the words of the library.
type toxic struct {
	Name       string           `json:"name"`
	Type       string           `json:"type"`
	Stream     string           `json:"stream"`
	Attributes map[string]int64 `json:"attributes"`
}

// kibibyte: the library counts bandwidth in units of it.
const kibibyte = 1024

// toxics returns what makes up the disturbance.
func (w Degradation) toxics(name string) []toxic {
	var all []toxic
	if w.Delay > 0 || w.Jitter > 0 {
		latency := map[string]int64{"latency": w.Delay.Milliseconds(), "jitter": w.Jitter.Milliseconds()}
		all = append(all, toxic{name + " latency", "latency", "downstream", latency})
	}
	for _, stream := range []string{"upstream", "downstream"} {
		if w.Bandwidth > 0 {
			rate := map[string]int64{"rate": max(1, w.Bandwidth/kibibyte)}
			all = append(all, toxic{name + " bandwidth " + stream, "bandwidth", stream, rate})
		}
		if w.Reset {
			all = append(all, toxic{name + " reset " + stream, "reset_peer", stream, map[string]int64{"timeout": 0}})
		}
	}
	return all
}

func (w Degradation) add(proxy *toxiproxy.Proxy, name string) error {
	for _, t := range w.toxics(name) {
		text, err := json.Marshal(t)
		if err != nil {
			return fmt.Errorf("proxy before %s: %w", proxy.Upstream, err)
		}
		if _, err := proxy.Toxics.AddToxicJson(strings.NewReader(string(text))); err != nil {
			return fmt.Errorf("proxy before %s: %s: %w", proxy.Upstream, t.Type, err)
		}
	}
	return nil
}

// remove takes the disturbance away. What is not there is no error: an addition may have failed half-way.
func (w Degradation) remove(ctx context.Context, proxies map[string]*toxiproxy.Proxy, name string) {
	for _, proxy := range proxies {
		for _, t := range w.toxics(name) {
			_ = proxy.Toxics.RemoveToxic(ctx, t.Name) // its only error is that it is not there
		}
	}
}

// meter counts what passes a proxy in one direction. It is a toxic that does no harm, since toxics are all that the library lets stand in the
// way; it comes before the others, so that it sees what they hold back. All connections of the proxy share it.
type meter struct{ packets atomic.Int64 }

// Pipe implements toxics.Toxic.
func (m *meter) Pipe(stub *toxics.ToxicStub) {
	for {
		select {
		case <-stub.Interrupt: // another toxic comes or goes, and this one is called again
			return
		case packet := <-stub.Input:
			if packet == nil { // the connection has ended
				stub.Close()
				return
			}
			m.packets.Add(1)
			stub.Output <- packet
		}
	}
}

// meterType is what the library knows it by.
const meterType = "spillway-meter"

var registerMeter = sync.OnceFunc(func() { toxics.Register(meterType, &meter{}) })

// count puts a meter into both directions of a proxy that nobody uses yet.
func count(proxy *toxiproxy.Proxy) ([]*meter, error) {
	registerMeter()
	var meters []*meter
	for _, stream := range []string{"upstream", "downstream"} {
		t, err := proxy.Toxics.AddToxicJson(strings.NewReader(fmt.Sprintf(`{"name": "meter %s", "type": %q, "stream": %q}`, stream, meterType, stream)))
		if err != nil {
			return nil, fmt.Errorf("proxy before %s: %w", proxy.Upstream, err)
		}
		meters = append(meters, t.Toxic.(*meter))
	}
	return meters, nil
}
