// Package kafka is the driver for Apache Kafka, behind both ports of a broker, with consumer groups, or a share group for the workers.
//
// Everything of a run begins with its scope, such as spillway-RUN. A queue is a topic. All workers are one group, which reads the topic of the work queue
// and those of the retry tiers; every other queue has a group of its own. The topic that is named as the scope keeps the run's plan, so whoever knows the
// scope can use the queues.
//
// Kafka remembers one offset for each partition, before which everything is finished. The rest is done here: a commit has a note on what is finished behind
// its offset, and on what was returned how often; a record in a retry tier is held back until it is due; what was refused, or returned too often, is copied
// to the parking queue and then finished. Who loses a partition finishes what it has of it first, for some seconds. What a dead consumer had comes again when
// its session is over, or at once to its replacement if members are static.
//
// A share group is a queue at the brokers, which lend each consumer single records, count how often, and take them back from whoever is gone. It has no
// retry tiers. Kafka throws away what it has lent too often, so a copy takes its place before.
//
// Each epoch has a client of its own, with several connections, which it opens again by itself for as long as any broker can be reached.
package kafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/input/address"
	"spillway/internal/sys/rawio"
)

const (
	defaultDialTimeout = 10 * time.Second
	// defaultHeartbeat is long, since a cluster that chooses a new leader answers nothing for seconds.
	defaultHeartbeat = 10 * time.Second
)

// Config says where the cluster is and how to log in.
type Config struct {
	URIs        []string // at least one, kafka:// or kafka+tls://; the cluster names its other brokers itself
	AllowHosts  []string // others that it may name
	Username    string   // replaces the one in the URIs; "" keeps it
	Password    string   // replaces the one in the URIs; "" keeps it
	TLS         admin.TLS
	Scope       string        // of the run whose queues are used; "" is none
	DialTimeout time.Duration // for connection, TLS and login together, and for an orderly close when its caller allows more; 0 is 10 s
	Heartbeat   time.Duration // a publish ends its connection when no broker responds for half as long again; 0 is 10 s
	Lease       time.Duration // a consumer that is silent for so long has lost its partitions; 0 is DefaultLease
	// PlainCommits leaves the notes out of the workers' commits.
	PlainCommits bool
	// StaticMembers makes each worker's name its group.instance.id, so that a replacement takes over without a rebalance.
	StaticMembers bool
	ID            *envelope.IDPlace // where the messages of a user's service have their id; nil for spillway's own
	// Dial makes the sockets, for a way that leads through something; nil is the usual one.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Driver opens connections to one cluster, for the queues of one run. It implements broker.Driver and is safe for concurrent use.
type Driver struct {
	config    Config
	endpoints []endpoint
	login     login
	secure    *tls.Config // nil for plain connections
	scope     *scope
	seen      *seen // shared by all copies of the driver
}

var _ broker.Driver = (*Driver)(nil)

// New checks the configuration and reads the TLS files. It dials nothing. Its errors wrap ErrBadURI or admin.ErrBadTLS.
func New(c Config) (*Driver, error) {
	if len(c.URIs) == 0 {
		return nil, fmt.Errorf("no broker address given: %w", ErrBadURI)
	}
	c.DialTimeout, c.Heartbeat, c.Lease = cmp.Or(c.DialTimeout, defaultDialTimeout), cmp.Or(c.Heartbeat, defaultHeartbeat), cmp.Or(c.Lease, DefaultLease)
	if c.Dial == nil {
		c.Dial = rawio.Dial
	}
	d := &Driver{config: c, scope: &scope{name: c.Scope}, seen: &seen{}}
	var problems []error
	for i, uri := range c.URIs {
		e, err := parseEndpoint(uri)
		if err == nil && i > 0 && (e.scheme != d.endpoints[0].scheme || e.login != d.endpoints[0].login) {
			err = errMixed
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("broker address %d: %w", i+1, err))
		}
		d.endpoints = append(d.endpoints, e)
	}
	if d.endpoints[0].scheme == schemeTLS {
		var err error
		if d.secure, err = c.TLS.Load(); err != nil {
			problems = append(problems, err)
		}
	}
	d.login = d.endpoints[0].login
	d.login.username, d.login.password = cmp.Or(c.Username, d.login.username), cmp.Or(c.Password, d.login.password)
	return d, errors.Join(problems...)
}

var errMixed = errors.New("all brokers of a cluster have one scheme and one login: give the same with each address")

// seen is what the connections of a driver have learned about the cluster.
type seen struct {
	brokers        atomic.Pointer[[]string] // their addresses; nil before the first metadata
	fetchThrottled atomic.Int64             // total delay that quotas have imposed on consumers, in nanoseconds
}

// seeds returns the addresses that a new client starts from: the given ones, then the other known brokers, since the given ones may be down.
func (d *Driver) seeds() (all []string) {
	for _, e := range d.endpoints {
		all = append(all, e.address())
	}
	if known := d.seen.brokers.Load(); known != nil {
		for _, one := range *known {
			if !slices.Contains(all, one) {
				all = append(all, one)
			}
		}
	}
	return all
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

// Hosts returns the host names of all addresses, for the check that a run may touch them.
func (d *Driver) Hosts() []string {
	hosts := make([]string, len(d.endpoints))
	for i, e := range d.endpoints {
		hosts[i] = e.host
	}
	return hosts
}

// checkHost refuses a host that was neither given nor allowed. Brokers name each other to their clients, and may name anybody.
func (d *Driver) checkHost(host string) error {
	given := slices.ContainsFunc(d.endpoints, func(e endpoint) bool {
		return e.host == host || address.IsLoopback(e.host) && address.IsLoopback(host)
	})
	if given || slices.Contains(d.config.AllowHosts, host) {
		return nil
	}
	return fmt.Errorf("%w: the cluster names %q, which was neither given nor allowed: give --allow-host %s if you mean it, or mend advertised.listeners",
		ErrStranger, host, host)
}

// ErrStranger is wrapped where the cluster leads to a host that nobody has named.
var ErrStranger = errors.New("the broker leads to another host")
