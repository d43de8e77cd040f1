// Package jetstream implements the interfaces of packages broker and admin for NATS JetStream.
//
// All names of a run start with its scope, such as spillway-RUN. A queue is a subject under the
// scope plus a durable pull consumer that all workers share. The work queue shares a stream with
// its retry tiers, because a message can be scheduled only within its stream; every other queue has
// its own stream. The work stream's metadata stores the run's plan, so the scope is all that
// another process needs to use the queues. A literal plan has a stream to itself, and its queues are
// subjects in any stream.
//
// The driver adds the RabbitMQ semantics that JetStream lacks:
//
//   - A message that is rejected or exceeds the delivery limit is copied to the parking queue, then
//     acked.
//   - In-progress acks keep deliveries from timing out while their connection is open.
//   - Closing a consumer NAKs its unsettled messages. Those of a crashed process are redelivered
//     after AckWait.
//
// Each publisher and consumer has its own socket, and nothing reconnects automatically. Closing the
// socket releases a blocked call.
package jetstream

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// A server that is silent for 1.5 heartbeats is presumed dead. defaultHeartbeat is short because pending publishes
// settle as unknown only then.
const defaultHeartbeat = 2 * time.Second

// Config holds the server addresses, credentials and client settings. Connections use the URIs, nats:// or tls://,
// round-robin and with failover. If TLS is set, nats:// requires it too.
type Config struct {
	admin.Connection

	CredentialsFile string // path of a .creds file or nkey seed; replaces user and password unless empty
	Scope           string // selects the run whose queues are used; "" for none
}

// Driver opens connections to one server or cluster, for the queues of one run. It implements
// broker.Driver and is safe for concurrent use.
type Driver struct {
	config    Config
	endpoints []endpoint
	login     nats.Option    // from the credentials file, or nil
	dialCount *atomic.Uint64 // see broker.DialFirst
	scope     *scope
}

var _ broker.Driver = (*Driver)(nil)

// New validates the configuration and reads the TLS and credentials files. It does not connect. Its
// errors wrap ErrBadURI, ErrCredentials or admin.ErrBadTLS.
func New(c Config) (*Driver, error) {
	if len(c.URIs) == 0 {
		return nil, fmt.Errorf("no broker address given: %w", ErrBadURI)
	}
	c.SetDefaults(defaultHeartbeat)
	d := &Driver{config: c, dialCount: new(atomic.Uint64), scope: &scope{name: c.Scope}}
	var problems []error
	if err := d.readCredentials(); err != nil {
		problems = append(problems, err)
	}
	for i, uri := range c.URIs {
		e, err := parseEndpoint(uri)
		if err == nil && (e.scheme == schemeTLS || c.TLS.IsSet()) {
			e.scheme = schemeTLS
			e.tlsConfig, err = c.TLS.Load()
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
