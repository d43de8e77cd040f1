package fault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"spillway/internal/sys/rawio"

	"github.com/Shopify/toxiproxy/v2"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
)

// Link simulates the network between spillway and one server, with a loopback proxy in front of
// each of the server's addresses. Traffic passes unchanged until Hold degrades it. Connections use
// the link for the entire run, so that the fault's window is compared with the same network path.
// It is safe for concurrent use; close it after the last connection.
type Link struct {
	server *toxiproxy.ApiServer // only holds the proxies' shared state; it does not listen

	mu           sync.Mutex                  // guards all below
	proxies      map[string]*toxiproxy.Proxy // by upstream address; those created by Listen have unique names
	degradations map[string]Degradation      // active degradations by name; also applied to new proxies
	external     []*meter                    // meters of the proxies created by Listen
}

// disableLogging keeps Toxiproxy's toxics (its impairments) from writing to standard error. Some
// use zerolog's global logger instead of the proxy's. Nothing else in spillway uses zerolog.
var disableLogging = sync.OnceFunc(func() { zerolog.SetGlobalLevel(zerolog.Disabled) })

// NewLink returns a link with no degradation. Proxies start on first use.
func NewLink() *Link {
	disableLogging()
	return &Link{
		server:  toxiproxy.NewServer(toxiproxy.NewMetricsContainer(prometheus.NewRegistry()), zerolog.Nop()),
		proxies: map[string]*toxiproxy.Proxy{}, degradations: map[string]Degradation{},
	}
}

// Degradation describes a network impairment. Delay and Jitter apply from the server to the client,
// Bandwidth and Reset in both directions.
type Degradation struct {
	Delay     time.Duration // added to every response
	Jitter    time.Duration // the delay varies uniformly by up to this much
	Bandwidth int64         // bytes per second, per connection and direction; 0 is unlimited
	Reset     bool          // close connections as soon as they carry data
	// Refuse makes Dial fail. The proxy would connect to the server before it resets a connection. PostgreSQL
	// starts a process for each, so a retry storm would load the server, and delay the end of the fault.
	Refuse bool
}

// Dial connects to an address through its proxy.
func (l *Link) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if l.refuses() {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	proxy, err := l.proxyFor(address)
	if err != nil {
		return nil, err
	}
	return rawio.Dial(ctx, network, proxy.Listen)
}

func (l *Link) refuses() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range l.degradations {
		if d.Refuse {
			return true
		}
	}
	return false
}

// proxyFor returns the proxy of an address, and starts it on first use.
func (l *Link) proxyFor(address string) (*toxiproxy.Proxy, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if proxy, ok := l.proxies[address]; ok {
		return proxy, nil
	}
	proxy, err := l.start(address, "127.0.0.1", address)
	if err != nil {
		return nil, err
	}
	return proxy, l.applyDegradations(proxy)
}

// start starts a proxy to address that listens on a free port of host. The caller holds mu.
func (l *Link) start(name, host, address string) (*toxiproxy.Proxy, error) {
	proxy := toxiproxy.NewProxy(l.server, name, net.JoinHostPort(host, "0"), address)
	if err := proxy.Start(); err != nil {
		return nil, fmt.Errorf("proxy for %s: %w", address, err)
	}
	l.proxies[name] = proxy
	return proxy, nil
}

// applyDegradations applies the active degradations to a new proxy. The caller holds mu.
func (l *Link) applyDegradations(proxy *toxiproxy.Proxy) error {
	for name, d := range l.degradations {
		if err := d.add(proxy, name); err != nil {
			return err
		}
	}
	return nil
}

// Listen starts a proxy through which other processes reach address, and returns its port. host
// must be a name or an address of this machine.
func (l *Link) Listen(host, address string) (port string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	proxy, err := l.start(fmt.Sprintf("%s, external %d", address, len(l.external)), host, address)
	if err != nil {
		return "", err
	}
	meters, err := addMeters(proxy) // meters must come before the degradations in the chain of toxics; see meter
	if err != nil {
		return "", err
	}
	l.external = append(l.external, meters...)
	_, port, err = net.SplitHostPort(proxy.Listen)
	return port, errors.Join(err, l.applyDegradations(proxy))
}

// ExternalPackets returns the number of packets that passed the proxies created by Listen, and
// whether there is such a proxy.
func (l *Link) ExternalPackets() (packets int64, listening bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.external {
		packets += m.packets.Load()
	}
	return packets, len(l.external) > 0
}

// Hold degrades the link until the returned function is called. Degradations with different names
// add up.
func (l *Link) Hold(ctx context.Context, name string, d Degradation) (func(context.Context) error, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.degradations[name] = d
	for _, proxy := range l.proxies {
		if err := d.add(proxy, name); err != nil {
			delete(l.degradations, name)
			d.remove(context.WithoutCancel(ctx), l.proxies, name)
			return nil, err
		}
	}
	return func(ctx context.Context) error { return l.release(ctx, name) }, nil
}

func (l *Link) release(ctx context.Context, name string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.degradations[name]
	delete(l.degradations, name)
	d.remove(ctx, l.proxies, name)
	return ctx.Err()
}

// Close closes all connections and stops the proxies.
func (l *Link) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, proxy := range l.proxies {
		proxy.Stop()
	}
	clear(l.proxies)
}

// toxic is Toxiproxy's JSON representation of an impairment.
type toxic struct {
	Name       string           `json:"name"`
	Type       string           `json:"type"`
	Stream     string           `json:"stream"`
	Attributes map[string]int64 `json:"attributes"`
}

// kibibyte is the unit in which bandwidth is passed to Toxiproxy.
const kibibyte = 1024

// toxics returns the toxics that implement the degradation.
func (d Degradation) toxics(name string) []toxic {
	var all []toxic
	if d.Delay > 0 || d.Jitter > 0 {
		latency := map[string]int64{"latency": d.Delay.Milliseconds(), "jitter": d.Jitter.Milliseconds()}
		all = append(all, toxic{name + " latency", "latency", "downstream", latency})
	}
	for _, stream := range []string{"upstream", "downstream"} {
		if d.Bandwidth > 0 {
			rate := map[string]int64{"rate": max(1, d.Bandwidth/kibibyte)}
			all = append(all, toxic{name + " bandwidth " + stream, "bandwidth", stream, rate})
		}
		if d.Reset {
			all = append(all, toxic{name + " reset " + stream, "reset_peer", stream, map[string]int64{"timeout": 0}})
		}
	}
	return all
}

func (d Degradation) add(proxy *toxiproxy.Proxy, name string) error {
	for _, t := range d.toxics(name) {
		text, err := json.Marshal(t)
		if err != nil {
			return fmt.Errorf("proxy for %s: %w", proxy.Upstream, err)
		}
		if _, err := proxy.Toxics.AddToxicJson(strings.NewReader(string(text))); err != nil {
			return fmt.Errorf("proxy for %s: %s: %w", proxy.Upstream, t.Type, err)
		}
	}
	return nil
}

// remove removes the degradation's toxics. Some may be missing, if add failed partway.
func (d Degradation) remove(ctx context.Context, proxies map[string]*toxiproxy.Proxy, name string) {
	for _, proxy := range proxies {
		for _, t := range d.toxics(name) {
			_ = proxy.Toxics.RemoveToxic(ctx, t.Name) // fails only if the toxic is missing
		}
	}
}
