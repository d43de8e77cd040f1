//go:build all

package e2e

import (
	"context"
	"io"
	"net"
	"net/url"
	"sync"
	"testing"

	"spillway/internal/testutil/must"
)

// proxy is a TCP proxy that lets a test cut all connections to a server at once. If set, accept
// wraps each accepted connection, for TLS.
type proxy struct {
	uri      string // the server's, with the proxy's address
	listener net.Listener
	target   string
	accept   func(net.Conn) (net.Conn, error)

	mu   sync.Mutex // guards open
	open map[net.Conn]bool
}

func newProxy(t *testing.T, uri string, accept func(net.Conn) (net.Conn, error)) *proxy {
	t.Helper()
	return newProxyAt(t, "127.0.0.1:0", uri, accept)
}

// newProxyAt is newProxy with an address for the proxy.
func newProxyAt(t *testing.T, address, uri string, accept func(net.Conn) (net.Conn, error)) *proxy {
	t.Helper()
	server := must.Get(url.Parse(uri))(t)
	listener := must.Get(net.Listen("tcp4", address))(t)
	p := &proxy{listener: listener, target: server.Host, accept: accept, open: map[net.Conn]bool{}}
	server.Host = listener.Addr().String()
	p.uri = server.String()
	var serving sync.WaitGroup
	serving.Go(func() { p.serve(&serving) })
	t.Cleanup(func() {
		_ = listener.Close() // ends serve
		p.cut()
		serving.Wait()
	})
	return p
}

func (p *proxy) serve(serving *sync.WaitGroup) {
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			return
		}
		serving.Go(func() { p.join(conn) })
	}
}

// join copies in both directions until either side ends.
func (p *proxy) join(client net.Conn) {
	defer client.Close()
	if p.accept != nil {
		inner, err := p.accept(client)
		if err != nil {
			return
		}
		client = inner
	}
	var dialer net.Dialer
	server, err := dialer.DialContext(context.Background(), "tcp", p.target)
	if err != nil {
		return
	}
	defer server.Close()
	p.keep(client, true)
	defer p.keep(client, false)
	back := make(chan struct{})
	go func() {
		defer close(back)
		_, _ = io.Copy(client, server) // either way the connection is over
		_ = client.Close()
	}()
	_, _ = io.Copy(server, client)
	_ = server.Close()
	<-back
}

func (p *proxy) keep(c net.Conn, open bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if open {
		p.open[c] = true
	} else {
		delete(p.open, c)
	}
}

// cut closes all connections and returns their number.
func (p *proxy) cut() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.open {
		_ = c.Close()
	}
	return len(p.open)
}
