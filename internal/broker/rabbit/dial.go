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

// connection is one AMQP connection and its underlying fastConn.
type connection struct {
	*amqp.Connection
	socket       *fastConn
	endpoint     endpoint
	closeTimeout time.Duration // limits a graceful close
	aborted      atomic.Bool   // abort was called
}

// dial connects to the first address that accepts a connection.
func (d *Driver) dial(ctx context.Context, name string) (*connection, error) {
	return broker.DialFirst(ctx, d.endpoints, d.nextEndpoint, func(e endpoint) (*connection, error) { return d.dialTo(ctx, e, name) })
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
	if e.tlsConfig != nil {
		client := tls.Client(socket, e.tlsConfig.Clone())
		if err := client.HandshakeContext(ctx); err != nil {
			_ = socket.Close()
			return nil, unreachable(e, fmt.Errorf("TLS: %w", err))
		}
		conn = client
	}
	return d.login(ctx, e, newFastConn(socket, conn), name)
}

// login performs the AMQP handshake on a new fastConn. Cancelling ctx closes the socket.
func (d *Driver) login(ctx context.Context, e endpoint, fc *fastConn, name string) (*connection, error) {
	sasl, _ := e.sasl() // validated by New
	stop := context.AfterFunc(ctx, fc.abort)
	c, err := amqp.Open(fc, amqp.Config{
		SASL:       sasl,
		Vhost:      e.Vhost,
		Heartbeat:  d.config.Heartbeat,
		FrameSize:  128 << 10, // RabbitMQ's default frame_max
		Locale:     "en_US",
		Properties: amqp.Table{"product": "spillway", "platform": "Go", "connection_name": d.connectionName(name)},
	})
	aborted := !stop()
	if err != nil || aborted {
		socketErr := fc.failure()
		fc.abort()
		if aborted {
			return nil, unreachable(e, fmt.Errorf("log in: %w", context.Cause(ctx)))
		}
		return nil, loginError(e, err, socketErr)
	}
	fc.setIdleTimeout(c.Config.Heartbeat * 3 / 2) // three missed heartbeats, since the broker sends two per negotiated interval
	return &connection{Connection: c, socket: fc, endpoint: e, closeTimeout: d.config.DialTimeout}, nil
}

// connectionName appends the run id to a connection's name.
func (d *Driver) connectionName(name string) string {
	if d.config.Run == "" {
		return name
	}
	return name + " " + d.config.Run
}

// unreachable returns the error for a broker that did not respond.
func unreachable(e endpoint, err error) error {
	return fmt.Errorf("%w at %s (%w): check the address, that RabbitMQ is running, and any firewall in between", broker.ErrUnreachable, e, err)
}

// loginError distinguishes a rejected login from a broken connection. err is the client library's
// error, and socketErr the fastConn's.
//
// RabbitMQ (3.10 to 4.3) rejects a virtual host with code 530. For a wrong password it only closes
// the socket, after 3 s, because the library does not announce the capability to receive an
// authentication failure. The library reports ErrCredentials however the socket ended, so socketErr
// decides: the password was wrong if the broker closed or reset the socket. A broker that crashes
// at that moment looks the same.
func loginError(e endpoint, err, socketErr error) error {
	if reply, ok := errors.AsType[*amqp.Error](err); ok && reply.Server {
		return replyError(e, reply)
	}

	switch {
	case errors.Is(err, amqp.ErrSASL):
		return fmt.Errorf("%w at %s: it does not offer the mechanism %s; check its auth_mechanisms, and auth_mechanism in the address", broker.ErrLoginRefused, e, strings.Join(e.mechanisms(), " or "))
	case errors.Is(err, amqp.ErrCredentials) && e.mechanisms()[0] == "external":
		return fmt.Errorf("%w at %s: check that the client certificate names a user in the field that the broker's ssl_cert_login_from specifies", broker.ErrLoginRefused, e)
	case errors.Is(err, amqp.ErrCredentials) && (errors.Is(socketErr, io.EOF) || errors.Is(socketErr, syscall.ECONNRESET)):
		return fmt.Errorf("%w at %s: check user and password; the user guest can log in only from the broker's own machine", broker.ErrLoginRefused, e)
	case errors.Is(err, amqp.ErrClosed) && socketErr != nil: // the socket failed before the first request, so only the fastConn has the cause
		return unreachable(e, socketErr)
	default:
		return unreachable(e, err)
	}
}

// replyError explains a handshake that the broker has ended with a reply.
func replyError(e endpoint, reply *amqp.Error) error {
	switch {
	case strings.Contains(reply.Reason, "connection limit"): // it has the code of a refused virtual host
		return fmt.Errorf("%w at %s (%s)", broker.ErrLoginRefused, e, reply.Reason)
	case reply.Code == amqp.AccessRefused, reply.Code == amqp.NotAllowed:
		return fmt.Errorf("%w at %s (%s): check user, password and virtual host, and the user's permissions on it", broker.ErrLoginRefused, e, reply.Reason)
	default:
		return unreachable(e, reply)
	}
}

// abort closes the socket immediately. It does not block.
func (c *connection) abort() {
	c.aborted.Store(true)
	c.socket.abort()
}

// close closes the connection gracefully, or by force when ctx or closeTimeout expires. It returns
// only after the library has released the connection.
func (c *connection) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.closeTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, c.abort)
	err := c.Connection.Close()
	if !stop() {
		return fmt.Errorf("close the connection to %s: %w", c.endpoint, context.Cause(ctx))
	}
	if err != nil && !errors.Is(err, amqp.ErrClosed) {
		c.abort()
		return fmt.Errorf("close the connection to %s: %w", c.endpoint, err)
	}
	return nil
}

// channelError maps the error of a channel operation to the sentinels of packages broker and admin.
func channelError(what string, err error) error {
	var reply *amqp.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &reply) && reply.Code == amqp.AccessRefused:
		return fmt.Errorf("%s: %w: %s", what, broker.ErrPermissionDenied, reply.Reason)
	case errors.As(err, &reply) && reply.Code == amqp.NotFound:
		return fmt.Errorf("%s: %w: %s", what, admin.ErrNotFound, reply.Reason)
	case errors.As(err, &reply) && reply.Code == amqp.ResourceLocked:
		return fmt.Errorf("%s: %w: %s", what, admin.ErrExclusive, reply.Reason)
	case errors.As(err, &reply) && strings.HasSuffix(reply.Reason, "cluster_not_formed"):
		return fmt.Errorf("%s: %w; the queue did not start: check the broker's load and disk, or restart it", what, err)
	case errors.Is(err, amqp.ErrClosed):
		return fmt.Errorf("%s: %w", what, broker.ErrClosed)
	default:
		return fmt.Errorf("%s: %w", what, err)
	}
}
