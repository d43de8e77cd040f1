package rabbit

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/sys/rawio"
)

// connection is one AMQP connection with the wire under it.
type connection struct {
	*amqp.Connection
	wire    *wire
	at      endpoint
	bound   time.Duration // of an orderly close, when its caller allows more
	aborted atomic.Bool   // by us, rather than by chance
}

// dial opens a connection to the first address that takes it.
func (d *Driver) dial(ctx context.Context, name string) (*connection, error) {
	return broker.FirstOf(ctx, d.endpoints, d.next, func(e endpoint) (*connection, error) { return d.dialTo(ctx, e, name) })
}

func (d *Driver) dialTo(ctx context.Context, e endpoint, name string) (*connection, error) {
	ctx, cancel := context.WithTimeout(ctx, d.config.DialTimeout)
	defer cancel()
	plain, err := d.config.Dial(ctx, "tcp", e.address())
	if err != nil {
		return nil, unreachable(e, err)
	}
	socket := rawio.New(plain)
	var conn net.Conn = socket
	if e.secure != nil {
		client := tls.Client(socket, e.secure.Clone())
		if err := client.HandshakeContext(ctx); err != nil {
			_ = socket.Close()
			return nil, unreachable(e, fmt.Errorf("TLS: %w", err))
		}
		conn = client
	}
	return d.login(ctx, e, newWire(socket, conn), name)
}

// login speaks AMQP on a fresh wire. The context bounds it by closing the socket.
func (d *Driver) login(ctx context.Context, e endpoint, w *wire, name string) (*connection, error) {
	sasl, _ := e.sasl() // New has checked it
	stop := context.AfterFunc(ctx, w.abort)
	c, err := amqp.Open(w, amqp.Config{
		SASL:       sasl,
		Vhost:      e.Vhost,
		Heartbeat:  d.config.Heartbeat,
		FrameSize:  128 << 10, // RabbitMQ's default frame_max
		Locale:     "en_US",
		Properties: amqp.Table{"product": "spillway", "platform": "Go", "connection_name": d.named(name)},
	})
	aborted := !stop()
	if err != nil || aborted {
		lost := w.failure()
		w.abort()
		if aborted {
			return nil, unreachable(e, fmt.Errorf("no login: %w", context.Cause(ctx)))
		}
		return nil, loginError(e, err, lost)
	}
	w.setIdle(c.Config.Heartbeat * 3 / 2) // three of the broker's heartbeats, which it sends twice an interval
	return &connection{Connection: c, wire: w, at: e, bound: d.config.DialTimeout}, nil
}

// named returns the name that a connection has at the broker.
func (d *Driver) named(name string) string {
	if d.config.Run == "" {
		return name
	}
	return name + " " + d.config.Run
}

// unreachable makes the one sentence for a broker that did not answer.
func unreachable(e endpoint, err error) error {
	return fmt.Errorf("%w at %s (%w): check the address, that RabbitMQ runs there, and the firewall between", broker.ErrUnreachable, e, err)
}

// loginError tells a refusal from a broken connection. RabbitMQ (3.10 to 4.3) refuses a virtual host with code 530. A
// wrong password it refuses by ending the stream, after 3 s, since the library does not announce that it understands a
// refusal; the library then reports ErrCredentials for whatever ended the stream, so the wire's own error decides. A
// broker that dies in that very moment looks the same.
func loginError(e endpoint, err, lost error) error {
	var reply *amqp.Error
	switch {
	case errors.As(err, &reply) && reply.Server && (reply.Code == amqp.AccessRefused || reply.Code == amqp.NotAllowed):
		return fmt.Errorf("%w at %s (%s): check user, password and virtual host, the user's right to it, and the limits on connections", broker.ErrLoginRefused, e, reply.Reason)
	case errors.Is(err, amqp.ErrSASL):
		return fmt.Errorf("%w at %s: it does not offer the mechanism %s; check its auth_mechanisms, and auth_mechanism in the address", broker.ErrLoginRefused, e, strings.Join(e.mechanisms(), " or "))
	case errors.Is(err, amqp.ErrCredentials) && e.mechanisms()[0] == "external":
		return fmt.Errorf("%w at %s: check that the client certificate names a user, as the broker's ssl_cert_login_from says", broker.ErrLoginRefused, e)
	case errors.Is(err, amqp.ErrCredentials) && (errors.Is(lost, io.EOF) || errors.Is(lost, syscall.ECONNRESET)):
		return fmt.Errorf("%w at %s: check user and password; the user guest may log in from the broker's own machine only", broker.ErrLoginRefused, e)
	case errors.Is(err, amqp.ErrClosed) && lost != nil: // the wire ended before the library asked for anything: only the wire knows why
		return unreachable(e, lost)
	default:
		return unreachable(e, err)
	}
}

// abort closes the socket at once. It does not block.
func (c *connection) abort() {
	c.aborted.Store(true)
	c.wire.abort()
}

// close ends the connection in an orderly way, or by force when the context or the bound is over. It does not return
// before the library has let go of the connection.
func (c *connection) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.bound)
	defer cancel()
	stop := context.AfterFunc(ctx, c.abort)
	err := c.Connection.Close()
	if !stop() {
		return fmt.Errorf("close the connection to %s: %w", c.at, context.Cause(ctx))
	}
	if err != nil && !errors.Is(err, amqp.ErrClosed) {
		c.abort()
		return fmt.Errorf("close the connection to %s: %w", c.at, err)
	}
	return nil
}

// channelError translates an error of a channel operation into the port's words.
func channelError(what string, err error) error {
	var reply *amqp.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &reply) && reply.Code == amqp.AccessRefused:
		return fmt.Errorf("%s: %w: %s", what, broker.ErrRightMissing, reply.Reason)
	case errors.As(err, &reply) && reply.Code == amqp.NotFound:
		return fmt.Errorf("%s: %w: %s", what, admin.ErrNotFound, reply.Reason)
	case errors.As(err, &reply) && reply.Code == amqp.ResourceLocked:
		return fmt.Errorf("%s: %w: %s", what, admin.ErrExclusive, reply.Reason)
	case errors.Is(err, amqp.ErrClosed):
		return fmt.Errorf("%s: %w", what, broker.ErrClosed)
	default:
		return fmt.Errorf("%s: %w", what, err)
	}
}
