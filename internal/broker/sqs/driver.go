// Package sqs implements the interfaces of packages broker and admin for Amazon SQS and compatible
// servers.
//
// All queue names of a run start with its scope, such as spillway-RUN. The work, parking and event
// queues are real SQS queues. A retry tier, the queue in which a failed message waits for its next
// attempt, exists only in the run's topology.Plan: a message published to it is sent to the work queue with the
// tier's delay, and cannot be received until that has passed. That Plan is stored in the tags
// of the parking queue, so the scope is all that another process needs to use the queues. On a
// broker that belongs to a user's service, the queues have no prefix, and an extra queue stores the Plan.
//
// The driver adds the RabbitMQ semantics that SQS lacks:
//
//   - A message that is rejected or exceeds the delivery limit is copied to the parking queue with
//     a timestamp, then deleted.
//   - Visibility timeouts are renewed while the consumer is open.
//   - Closing a consumer requeues its unsettled messages. Those of a crashed process reappear when
//     their visibility timeout expires.
//
// SQS has no long-lived connection whose loss could be observed. Each publisher and consumer is a
// client with its own connection pool, and ends with the first request that gets no response. The
// SDK retries requests that are throttled or fail at the server. Message counts are approximate and
// lag, so the only way to know what a queue holds is to receive its messages.
package sqs

import (
	"cmp"
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// A request of a publisher or a consumer times out after 1.5 times the setting Heartbeat, although SQS sends no
// heartbeats. The default is long to allow for a slow server, whose responses are its only sign of life.
const defaultHeartbeat = 10 * time.Second

// Config holds the SQS address, credentials and client settings. It has exactly one URI, sqs+https:// or sqs+http://.
// User and password are the access key ID and its secret. DialTimeout also bounds each admin request.
type Config struct {
	admin.Connection

	CredentialsFile string // path of a file with an access key and session token; replaces user and password unless empty
	Scope           string // selects the run whose queues are used; "" for none
	FixedVisibility bool   // consumers do not extend the visibility timeout of held messages
}

// Driver opens publishers and consumers at one endpoint, for the queues of one run. It implements
// broker.Driver and is safe for concurrent use.
type Driver struct {
	config   Config
	endpoint endpoint
	scope    *scope
	retries  *retryCounts // shared by all the driver's clients
}

var _ broker.Driver = (*Driver)(nil)

// New validates the configuration and reads the TLS and credentials files. It does not connect. Its
// errors wrap ErrBadURI, ErrBadCredentials or admin.ErrBadTLS.
func New(c Config) (*Driver, error) {
	if len(c.URIs) != 1 {
		return nil, fmt.Errorf("got %d addresses, but Amazon SQS takes exactly one: %w", len(c.URIs), ErrBadURI)
	}
	c.SetDefaults(defaultHeartbeat)
	e, err := parseEndpoint(c.URIs[0])
	if err != nil {
		return nil, fmt.Errorf("broker address: %w", err)
	}
	if e.scheme == schemeTLS {
		if e.tlsConfig, err = c.TLS.Load(); err != nil {
			return nil, err
		}
	}
	e.key.ID, e.key.Secret = cmp.Or(c.Username, e.key.ID), cmp.Or(c.Password, e.key.Secret)
	if c.CredentialsFile != "" {
		if e.key, err = readAccessKey(c.CredentialsFile); err != nil {
			return nil, err
		}
	}
	return &Driver{config: c, endpoint: e, scope: &scope{name: c.Scope}, retries: &retryCounts{byCode: map[string]admin.Retries{}}}, nil
}

// withScope returns a driver for the queues of another run.
func (d *Driver) withScope(name string) *Driver {
	other := *d
	other.scope = &scope{name: name}
	return &other
}
