// Package jetstream is the driver for NATS JetStream, behind both ports of a broker.
//
// Everything of a run begins with its scope, such as spillway-RUN. A queue is a subject below that and a durable consumer, which all
// workers share. The work queue lies in one stream with its retry tiers, since a message can be scheduled only within its stream; every
// other queue has a stream of its own. The first stream keeps the run's plan in its metadata, so whoever knows the scope can use the queues.
//
// What RabbitMQ does and JetStream does not is done here: a message that was refused, or returned too often, is copied to the parking queue
// and then acked; the leases of deliveries are renewed while their connection lives; and the end of a consumer returns what it holds. A
// process that dies returns nothing, so its messages come again when their leases end.
//
// Each epoch has a socket of its own, and nothing reconnects by itself. A blocked call ends when the socket is closed.
package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/sys/rawio"
)

const (
	defaultDialTimeout = 10 * time.Second
	// defaultHeartbeat is short, since a publish is unknown only when the server is known to be gone.
	defaultHeartbeat = 2 * time.Second
)

// Config says where the server is and how to log in.
type Config struct {
	URIs        []string          // at least one, nats:// or tls://; each new connection starts with the next one and tries the others in turn
	Username    string            // replaces the one in the URIs; "" keeps it
	Password    string            // replaces the one in the URIs; "" keeps it
	Credentials string            // .creds file or nkey seed of a user, in place of name and password; "" is none
	TLS         admin.TLS         // for tls:// addresses; if given, nats:// requires TLS, too
	Scope       string            // of the run whose queues are used; "" is none
	DialTimeout time.Duration     // for connection, TLS and login together, and for an orderly close when its caller allows more; 0 is 10 s
	Heartbeat   time.Duration     // a server that is silent for half as long again is gone; 0 is 2 s
	ID          *envelope.IDPlace // where the messages of a user's service have their id; nil for spillway's own
	// Dial makes the sockets, for a way that leads through something; nil is the usual one.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Driver opens connections to one server or cluster, for the queues of one run. It implements broker.Driver and is safe for concurrent use.
type Driver struct {
	config    Config
	endpoints []endpoint
	login     nats.Option // by the credentials; nil without
	next      *atomic.Uint64
	scope     *scope
}

var _ broker.Driver = (*Driver)(nil)

// New checks the configuration and reads the TLS files. It dials nothing. Its errors wrap ErrBadURI, ErrCredentials or admin.ErrBadTLS.
func New(c Config) (*Driver, error) {
	if len(c.URIs) == 0 {
		return nil, fmt.Errorf("no broker address given: %w", ErrBadURI)
	}
	c.DialTimeout, c.Heartbeat = cmp.Or(c.DialTimeout, defaultDialTimeout), cmp.Or(c.Heartbeat, defaultHeartbeat)
	if c.Dial == nil {
		c.Dial = rawio.Dial
	}
	d := &Driver{config: c, next: new(atomic.Uint64), scope: &scope{name: c.Scope}}
	var problems []error
	if err := d.readCredentials(); err != nil {
		problems = append(problems, err)
	}
	for i, uri := range c.URIs {
		e, err := parseEndpoint(uri)
		if err == nil && (e.scheme == schemeTLS || c.TLS.Given()) {
			e.scheme = schemeTLS
			e.secure, err = c.TLS.Load()
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("broker address %d: %w", i+1, err))
		}
		e.setLogin(c.Username, c.Password)
		d.endpoints = append(d.endpoints, e)
	}
	return d, errors.Join(problems...)
}

// withScope returns a driver for the queues of another run.
func (d *Driver) withScope(name string) *Driver {
	other := *d
	other.scope = &scope{name: name}
	return &other
}

// WithHeartbeat returns a driver whose connections have another heartbeat; 0 keeps it.
func (d *Driver) WithHeartbeat(every time.Duration) *Driver {
	other := *d
	other.config.Heartbeat = cmp.Or(every, d.config.Heartbeat)
	return &other
}

// Hosts returns the host names of all addresses, for the check that a run may touch them. Others that the server names are never dialled.
func (d *Driver) Hosts() []string {
	hosts := make([]string, len(d.endpoints))
	for i, e := range d.endpoints {
		hosts[i] = e.host
	}
	return hosts
}
