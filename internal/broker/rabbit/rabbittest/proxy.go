//go:build servers

package rabbittest

import (
	"crypto/tls"
	"io"
	"net"
	"net/url"
	"sync"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

// Proxy sits between a driver and the real broker, so that a test can break their connections at a
// chosen moment.
type Proxy struct {
	// Driver reaches the test's virtual host through the proxy.
	Driver *rabbit.Driver
	URI    string // URI of the proxy, with the server's default virtual host

	listener net.Listener
	backend  string
	serving  sync.WaitGroup

	mu      sync.Mutex // guards all below
	conns   []net.Conn
	opened  int
	stalled bool
	changed *sync.Cond // signals a change of stalled
}

// Proxy starts a proxy in front of the broker. It stops when the test ends.
func (b *Broker) Proxy(tb testing.TB) *Proxy {
	tb.Helper()
	return b.SecureProxy(tb, nil)
}

// SecureProxy is like Proxy, but serves TLS unless tlsConfig is nil.
func (b *Broker) SecureProxy(tb testing.TB, tlsConfig *tls.Config) *Proxy {
	tb.Helper()
	brokerURL := must.Get(url.Parse(b.uri))(tb)
	p := &Proxy{backend: brokerURL.Host}
	p.changed = sync.NewCond(&p.mu)
	p.listener = must.Get(net.Listen("tcp", "127.0.0.1:0"))(tb)
	brokerURL.Host = p.listener.Addr().String()
	if tlsConfig != nil {
		p.listener, brokerURL.Scheme = tls.NewListener(p.listener, tlsConfig), "amqps"
	}
	p.URI = brokerURL.String()
	config := Config(tb)
	config.URIs, config.Vhost, config.DialTimeout = []string{p.URI}, b.Driver.Vhost(), 2*Timeout // longer than Timeout, so that a hanging graceful close fails the test
	p.Driver = must.Get(rabbit.New(config))(tb)
	p.serving.Go(p.serve)
	tb.Cleanup(func() {
		_ = p.listener.Close()
		p.Stall(false)
		p.Cut()
		p.serving.Wait()
	})
	return p
}

// Cut closes all current connections; new ones are still accepted. It returns how many connections
// clients have opened since the proxy started.
func (p *Proxy) Cut() (opened int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		_ = c.Close()
	}
	p.conns = nil
	return p.opened
}

// Stall stops or resumes reading from clients, as a broker does during a memory alarm. Traffic from
// the broker still flows.
func (p *Proxy) Stall(stalled bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stalled = stalled
	p.changed.Broadcast()
}

func (p *Proxy) serve() {
	for {
		client, err := p.listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", p.backend)
		if err != nil {
			_ = client.Close()
			continue
		}
		p.mu.Lock()
		p.conns = append(p.conns, client, server)
		p.opened++
		p.mu.Unlock()
		p.serving.Go(func() { p.forward(server, client) })
		p.serving.Go(func() {
			_, _ = io.Copy(client, server)
			_ = client.Close()
		})
	}
}

// forward copies from client to server, pausing while the proxy is stalled.
func (p *Proxy) forward(server, client net.Conn) {
	defer func() { _ = server.Close() }()
	buffer := make([]byte, 32<<10)
	for {
		p.waitWhileStalled()
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		p.waitWhileStalled()
		if _, err := server.Write(buffer[:n]); err != nil {
			_ = client.Close()
			return
		}
	}
}

func (p *Proxy) waitWhileStalled() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.stalled {
		p.changed.Wait()
	}
}
