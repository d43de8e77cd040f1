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

// connection is one to a server, with its socket.
type connection struct {
	*nats.Conn
	at      endpoint
	bound   time.Duration // of an orderly close, when its caller allows more
	silence time.Duration // after which whoever does not answer is taken for gone
	closed  chan struct{} // closed when the client library has let go of it
	aborted atomic.Bool   // by us, rather than by chance

	mu     sync.Mutex
	socket net.Conn // nil before it is dialled; guarded by mu
	cause  error    // what went wrong first; guarded by mu
}

// connect opens a connection to the first address that takes it.
func (d *Driver) connect(ctx context.Context, name string) (*connection, error) {
	return broker.FirstOf(ctx, d.endpoints, d.next, func(e endpoint) (*connection, error) { return d.connectTo(ctx, e, name) })
}

// connectTo logs in. A name alone in the address is a token, or else a user without a password.
func (d *Driver) connectTo(ctx context.Context, e endpoint, name string) (*connection, error) {
	c, err := d.logIn(ctx, e, name)
	if errors.Is(err, broker.ErrLoginRefused) && e.token != "" && e.username != "" {
		e.token = ""
		return d.logIn(ctx, e, name)
	}
	return c, err
}

// logIn makes one attempt. The context bounds it by closing the socket.
func (d *Driver) logIn(ctx context.Context, e endpoint, name string) (*connection, error) {
	ctx, cancel := context.WithTimeout(ctx, d.config.DialTimeout)
	defer cancel()
	c := &connection{at: e, bound: d.config.DialTimeout, silence: d.config.Heartbeat * 3 / 2, closed: make(chan struct{})}
	options := nats.Options{ // what is not named is off, reconnecting above all
		TLSConfig: e.secure, TLSHandshakeFirst: e.tlsFirst, Url: e.String(), Name: name, Timeout: d.config.DialTimeout,
		PingInterval: c.silence / 3, MaxPingsOut: 2, FlusherTimeout: c.silence,
		IgnoreDiscoveredServers: true, SkipHostLookup: true,
		CustomDialer: dialer(func(network, address string) (net.Conn, error) { return c.dial(ctx, d.config.Dial, network, address) }),
		ClosedCB:     func(*nats.Conn) { close(c.closed) },
		AsyncErrorCB: func(_ *nats.Conn, _ *nats.Subscription, err error) { c.fail(err) },
	}
	switch {
	case d.login != nil:
		_ = d.login(&options) // it was tried before
	case e.token != "":
		options.Token = e.token
	default:
		options.User, options.Password = e.username, e.password
	}
	stop := context.AfterFunc(ctx, c.cut)
	conn, err := options.Connect()
	if !stop() {
		if err == nil {
			conn.Close()
		}
		return nil, unreachable(e, fmt.Errorf("no login: %w", context.Cause(ctx)))
	}
	if err != nil {
		c.cut()
		return nil, loginError(e, cmp.Or(c.failure(), err))
	}
	c.Conn = conn
	return c, nil
}

// dialer makes the sockets of the client library.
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

// socket ends with the first write that fails: the client library forgets what it could not write, and would go on without it.
type socket struct{ net.Conn }

// Write implements net.Conn.
func (s socket) Write(p []byte) (int, error) {
	n, err := s.Conn.Write(p)
	if err != nil {
		_ = s.Close() // nothing more can go wrong
	}
	return n, err
}

// fail ends the connection, since something was lost on it: a publish that the rights forbid is never answered, for one.
func (c *connection) fail(err error) {
	c.mu.Lock()
	if c.cause == nil {
		c.cause = err
	}
	c.mu.Unlock()
	c.cut()
}

func (c *connection) failure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cause
}

// cut closes the socket at once. It does not block.
func (c *connection) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.socket != nil {
		_ = c.socket.Close() // a second time is as good
	}
}

func (c *connection) abort() {
	c.aborted.Store(true)
	c.cut()
}

// close ends the connection when the server has read everything, or by force when the context or the bound is over.
func (c *connection) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.bound)
	defer cancel()
	stop := context.AfterFunc(ctx, c.abort)
	err := c.FlushWithContext(ctx)
	c.Conn.Close()
	<-c.closed
	if !stop() {
		return fmt.Errorf("close the connection to %s: %w", c.at, context.Cause(ctx))
	}
	if err != nil && !errors.Is(err, nats.ErrConnectionClosed) {
		return fmt.Errorf("close the connection to %s: %w", c.at, err)
	}
	return nil
}

// unreachable makes the one sentence for a server that did not answer.
func unreachable(e endpoint, err error) error {
	return fmt.Errorf("%w at %s (%w): check the address, that a NATS server runs there, and the firewall between", broker.ErrUnreachable, e, err)
}

func loginError(e endpoint, err error) error {
	switch {
	case errors.Is(err, nats.ErrAuthorization):
		return fmt.Errorf("%w at %s: check user and password, the token, or the credentials file", broker.ErrLoginRefused, e)
	case errors.Is(err, io.EOF) && !e.tlsFirst:
		return fmt.Errorf("%w at %s (%w): if the server has tls.handshake_first, add ?tls_first=true to the address; else check that a NATS server runs there",
			broker.ErrUnreachable, e, err)
	default:
		return unreachable(e, err)
	}
}
