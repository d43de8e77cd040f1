// Package sqs is the driver for Amazon SQS, and for servers that speak its protocol, behind both ports of a broker.
//
// Everything of a run begins with its scope, such as spillway-RUN. Work queue, parking and events are a queue each. A retry tier is none: its copies
// go to the work queue with their delay, and nobody can read them until that is over. Tags of the parking queue keep the run's plan, so whoever knows
// the scope can use the queues.
//
// What RabbitMQ does and SQS does not is done here: a message that was refused, or returned too often, is copied to the parking queue and then
// deleted, which also tells since when it lies there; the visibility time-outs of deliveries are renewed while their consumer lives; and the end of a
// consumer returns what it holds. A process that dies returns nothing, so its messages come again when their time is over.
//
// There are no connections that would tell of their end. An epoch here is a client with sockets of its own, and over with its first request that gets
// no answer. The SDK retries requests that are throttled or fail at the server. Counts are approximate and late, so only receiving proves anything.
package sqs

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/sys/rawio"
)

const (
	defaultDialTimeout = 10 * time.Second
	// defaultHeartbeat allows for a service that is slow: it gives no other sign of life than an answer.
	defaultHeartbeat = 10 * time.Second
)

// Config says where the service is and how to log in.
type Config struct {
	URIs        []string      // one, sqs+https:// or sqs+http://
	Username    string        // id of the access key, in place of the one in the URI; "" keeps it
	Password    string        // its secret, in place of the one in the URI; "" keeps it
	Credentials string        // file with an access key and its session token, in place of all these; "" is none
	TLS         admin.TLS     // for sqs+https://
	Scope       string        // of the run whose queues are used; "" is none
	DialTimeout time.Duration // for opening, for an orderly close when its caller allows more, and for each question; 0 is 10 s
	Heartbeat   time.Duration // a service that does not answer for half as long again is gone; 0 is 10 s
	// FixedVisibility keeps consumers from extending the visibility timeout of what they hold.
	FixedVisibility bool
	ID              *envelope.IDPlace // where the messages of a user's service have their id; nil for spillway's own
	// Dial makes the sockets, for a way that leads through something; nil is the usual one.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Driver opens epochs at one service, for the queues of one run. It implements broker.Driver and is safe for concurrent use.
type Driver struct {
	config  Config
	at      endpoint
	scope   *scope
	retries *retryCounts // of all its clients
}

var _ broker.Driver = (*Driver)(nil)

// New checks the configuration and reads the TLS files. It dials nothing. Its errors wrap ErrBadURI, ErrBadCredentials or admin.ErrBadTLS.
func New(c Config) (*Driver, error) {
	if len(c.URIs) != 1 {
		return nil, fmt.Errorf("%d addresses, and Amazon SQS has one: %w", len(c.URIs), ErrBadURI)
	}
	c.DialTimeout, c.Heartbeat = cmp.Or(c.DialTimeout, defaultDialTimeout), cmp.Or(c.Heartbeat, defaultHeartbeat)
	if c.Dial == nil {
		c.Dial = rawio.Dial
	}
	e, err := parseEndpoint(c.URIs[0])
	if err == nil && e.scheme == schemeTLS {
		e.secure, err = c.TLS.Load()
	}
	if err != nil {
		return nil, fmt.Errorf("broker address: %w", err)
	}
	e.key.ID, e.key.Secret = cmp.Or(c.Username, e.key.ID), cmp.Or(c.Password, e.key.Secret)
	if c.Credentials != "" {
		if e.key, err = readAccessKey(c.Credentials); err != nil {
			return nil, err
		}
	}
	return &Driver{config: c, at: e, scope: &scope{name: c.Scope}, retries: &retryCounts{byCode: map[string]admin.Retries{}}}, nil
}

// withScope returns a driver for the queues of another run.
func (d *Driver) withScope(name string) *Driver {
	other := *d
	other.scope = &scope{name: name}
	return &other
}

// WithHeartbeat returns a driver whose epochs have another heartbeat; 0 keeps it.
func (d *Driver) WithHeartbeat(every time.Duration) *Driver {
	other := *d
	other.config.Heartbeat = cmp.Or(every, d.config.Heartbeat)
	return &other
}

// Hosts returns the host name of the address, for the check that a run may touch it. No other is ever dialled.
func (d *Driver) Hosts() []string { return []string{d.at.host} }
