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

// Proxy stands between a driver and the real broker, so that a test can break their connections at a moment of its choice.
type Proxy struct {
	// Driver reaches the test's virtual host through the proxy.
	Driver *rabbit.Driver
	URI    string // of the proxy, in the server's own virtual host

	listener net.Listener
	backend  string
	serving  sync.WaitGroup

	mu      sync.Mutex // guards all below
	conns   []net.Conn
	opened  int
	stalled bool
	moved   *sync.Cond // signals a change of stalled
}

// Proxy starts a proxy before the broker, which ends with the test.
func (b *Broker) Proxy(tb testing.TB) *Proxy {
	tb.Helper()
	return b.SecureProxy(tb, nil)
}

// SecureProxy is one that speaks TLS with its clients, unless secure is nil.
func (b *Broker) SecureProxy(tb testing.TB, secure *tls.Config) *Proxy {
	tb.Helper()
	at := must.Get(url.Parse(b.uri))(tb)
	p := &Proxy{backend: at.Host}
	p.moved = sync.NewCond(&p.mu)
	p.listener = must.Get(net.Listen("tcp", "127.0.0.1:0"))(tb)
	at.Host = p.listener.Addr().String()
	if secure != nil {
		p.listener, at.Scheme = tls.NewListener(p.listener, secure), "amqps"
	}
	p.URI = at.String()
	config := Config(tb)
	config.URIs, config.Vhost, config.DialTimeout = []string{p.URI}, b.Driver.Vhost(), 2*Patience // an orderly close hangs for longer than a test waits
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

// Cut closes every connection of this moment; new ones are let through. It returns how many were opened so far.
func (p *Proxy) Cut() (opened int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		_ = c.Close()
	}
	p.conns = nil
	return p.opened
}

// Stall makes the proxy read nothing more from its clients, as a broker under a memory alarm does; answers still come.
func (p *Proxy) Stall(stalled bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stalled = stalled
	p.moved.Broadcast()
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

// forward copies from the client, but while the proxy is stalled.
func (p *Proxy) forward(server, client net.Conn) {
	defer func() { _ = server.Close() }()
	buffer := make([]byte, 32<<10)
	for {
		p.await()
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		p.await()
		if _, err := server.Write(buffer[:n]); err != nil {
			_ = client.Close()
			return
		}
	}
}

func (p *Proxy) await() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.stalled {
		p.moved.Wait()
	}
}
