package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
)

// connection is a NATS connection and its socket.
type connection struct {
	*nats.Conn
	endpoint        endpoint
	closeTimeout    time.Duration // upper bound of a clean close
	responseTimeout time.Duration // a peer that is silent for this long is presumed dead
	closed          chan struct{} // closed after nats.go has closed the connection
	aborted         atomic.Bool   // closed by abort, not by a failure

	mu     sync.Mutex
	socket net.Conn // nil until dialled; guarded by mu
	cause  error    // first error; guarded by mu
}

// connect connects to the first address that accepts.
func (d *Driver) connect(ctx context.Context, name string) (*connection, error) {
	return broker.DialFirst(ctx, d.endpoints, d.dialCount, func(e endpoint) (*connection, error) { return d.connectTo(ctx, e, name) })
}

// connectTo connects to one server. If the address has a user but no password, that name is tried
// first as a token, then as a user name.
func (d *Driver) connectTo(ctx context.Context, e endpoint, name string) (*connection, error) {
	c, err := d.logIn(ctx, e, name)
	if errors.Is(err, broker.ErrLoginRefused) && e.token != "" && e.username != "" {
		e.token = ""
		return d.logIn(ctx, e, name)
	}
	return c, err
}

// logIn makes one attempt. It closes the socket if ctx ends first.
func (d *Driver) logIn(ctx context.Context, e endpoint, name string) (*connection, error) {
	ctx, cancel := context.WithTimeout(ctx, d.config.DialTimeout)
	defer cancel()
	c := &connection{endpoint: e, closeTimeout: d.config.DialTimeout, responseTimeout: d.config.Heartbeat * 3 / 2, closed: make(chan struct{})}
	options := nats.Options{ // not GetDefaultOptions: zero values disable features, most importantly reconnects
		TLSConfig: e.tlsConfig, TLSHandshakeFirst: e.tlsFirst, Url: e.String(), Name: name, Timeout: d.config.DialTimeout,
		PingInterval: c.responseTimeout / 3, MaxPingsOut: 2, FlusherTimeout: c.responseTimeout,
		IgnoreDiscoveredServers: true, SkipHostLookup: true,
		CustomDialer: dialer(func(network, address string) (net.Conn, error) { return c.dial(ctx, d.config.Dial, network, address) }),
		ClosedCB:     func(*nats.Conn) { close(c.closed) },
		AsyncErrorCB: func(_ *nats.Conn, _ *nats.Subscription, err error) { c.fail(err) },
	}
	switch {
	case d.login != nil:
		_ = d.login(&options) // validated by readCredentials
	case e.token != "":
		options.Token = e.token
	default:
		options.User, options.Password = e.username, e.password
	}
	stop := context.AfterFunc(ctx, c.closeSocket)
	conn, err := options.Connect()
	if !stop() {
		if err == nil {
			conn.Close()
		}
		return nil, unreachable(e, fmt.Errorf("login did not complete: %w", context.Cause(ctx)))
	}
	if err != nil {
		c.closeSocket()
		return nil, loginError(e, cmp.Or(c.failure(), err))
	}
	c.Conn = conn
	return c, nil
}

// dialer adapts a function to nats.CustomDialer.
type dialer func(network, address string) (net.Conn, error)

// Dial implements nats.CustomDialer.
func (d dialer) Dial(network, address string) (net.Conn, error) { return d(network, address) }

func (c *connection) dial(ctx context.Context, dial func(context.Context, string, string) (net.Conn, error), network, address string) (net.Conn, error) {
	plain, err := dial(ctx, network, address)
	if err != nil {
		c.fail(err)
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.socket = socket{plain}
	return c.socket, nil
}

// socket closes itself on the first write error. Otherwise nats.go would discard the unwritten data
// and carry on.
type socket struct{ net.Conn }

// Write implements net.Conn.
func (s socket) Write(p []byte) (int, error) {
	n, err := s.Conn.Write(p)
	if err != nil {
		_ = s.Close() // the write error takes precedence
	}
	return n, err
}

// fail records err and closes the socket. An asynchronous error means that something was lost: a
// publish that violates a permission, for example, never gets a reply.
func (c *connection) fail(err error) {
	c.mu.Lock()
	if c.cause == nil {
		c.cause = err
	}
	c.mu.Unlock()
	c.closeSocket()
}

func (c *connection) failure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cause
}

// closeSocket closes the socket immediately. It does not block.
func (c *connection) closeSocket() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.socket != nil {
		_ = c.socket.Close() // closing twice is harmless
	}
}

func (c *connection) abort() {
	c.aborted.Store(true)
	c.closeSocket()
}

// close flushes and closes the connection. It aborts when ctx ends or closeTimeout passes.
func (c *connection) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.closeTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, c.abort)
	err := c.FlushWithContext(ctx)
	c.Conn.Close()
	<-c.closed
	if !stop() {
		return fmt.Errorf("close connection to %s: %w", c.endpoint, context.Cause(ctx))
	}
	if err != nil && !errors.Is(err, nats.ErrConnectionClosed) {
		return fmt.Errorf("close connection to %s: %w", c.endpoint, err)
	}
	return nil
}

// unreachable returns the error for a server that did not respond.
func unreachable(e endpoint, err error) error {
	return fmt.Errorf("%w at %s (%w): check the address, the firewall, and that a NATS server is running there", broker.ErrUnreachable, e, err)
}

func loginError(e endpoint, err error) error {
	switch {
	case errors.Is(err, nats.ErrAuthorization):
		return fmt.Errorf("%w at %s: check the user and password, the token, or the credentials file", broker.ErrLoginRefused, e)
	case errors.Is(err, io.EOF) && !e.tlsFirst:
		return fmt.Errorf("%w at %s (%w): if the server has tls.handshake_first, add ?tls_first=true to the address; otherwise check that a NATS server is running there",
			broker.ErrUnreachable, e, err)
	default:
		return unreachable(e, err)
	}
}
