// Package kafka implements the interfaces of packages broker and admin for Apache Kafka. The
// workers form a consumer group or a share group.
//
// All names of a run start with its scope, such as spillway-RUN. A queue is a topic. The workers'
// group reads the work topic and the retry tiers; every other queue has its own group. The topic
// named after the scope stores the run's plan, so the scope is all that another process needs to
// use the queues. The topics of a literal plan have no prefix.
//
// A consumer group stores only one committed offset per partition. The driver adds the rest of a
// queue's semantics:
//
//   - The commit metadata lists the finished records past the offset, and redelivery counts.
//   - A record in a retry tier is held back until it is due.
//   - A record that is rejected or exceeds the delivery limit is copied to the parking queue, then
//     finished.
//   - Before giving up a partition, a consumer waits a few seconds for its deliveries to be
//     settled.
//   - A dead consumer's records are redelivered after its session timeout, or immediately to its
//     replacement with static membership.
//
// In a share group the brokers provide these semantics: they lock single records for a consumer,
// count deliveries, and release the records of a consumer that disconnects. There are no retry
// tiers. Kafka archives a record at the delivery count limit, so the driver replaces it with a copy
// before then.
//
// Each publisher and consumer has its own franz-go client, which reconnects by itself as long as
// any broker is reachable.
package kafka

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/sys/address"
)

// While a publish is pending, the connection ends if no broker responds for 1.5 heartbeats. defaultHeartbeat is long
// because a cluster may not respond for seconds during a leader election.
const defaultHeartbeat = 10 * time.Second

// Config holds the address of a cluster, credentials and client settings. The URIs are bootstrap servers, kafka:// or
// kafka+tls://.
type Config struct {
	admin.Connection

	AllowHosts []string      // other hosts that the cluster may advertise
	Scope      string        // prefix of the topics of the run whose queues are used; "" for no run
	Lease      time.Duration // session timeout of a consumer group, or record lock duration of a share group; 0 means DefaultLease
	// PlainCommits makes the workers commit only the offset, as ordinary Kafka clients do, without
	// the list of finished records past it (see commitMeta).
	PlainCommits bool
	// StaticMembers makes each worker's name its group.instance.id, so that a replacement takes
	// over without a rebalance.
	StaticMembers bool
}

// Driver opens connections to one cluster, for the queues of one run. It implements broker.Driver
// and is safe for concurrent use.
type Driver struct {
	config    Config
	endpoints []endpoint
	login     login
	tlsConfig *tls.Config // nil for plain connections
	scope     *scope
	observed  *observed // shared by all copies of the driver
}

var _ broker.Driver = (*Driver)(nil)

// New validates the configuration and reads the TLS files. It does not connect. Its errors wrap
// ErrBadURI or admin.ErrBadTLS.
func New(c Config) (*Driver, error) {
	if len(c.URIs) == 0 {
		return nil, fmt.Errorf("no broker address given: %w", ErrBadURI)
	}
	c.SetDefaults(defaultHeartbeat)
	c.Lease = cmp.Or(c.Lease, DefaultLease)
	d := &Driver{config: c, scope: &scope{name: c.Scope}, observed: &observed{}}
	var problems []error
	for i, uri := range c.URIs {
		e, err := parseEndpoint(uri)
		isFurtherAddress := err == nil && i > 0
		if isFurtherAddress && (e.scheme != d.endpoints[0].scheme || e.login != d.endpoints[0].login) {
			err = errMixedAddresses
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("broker address %d: %w", i+1, err))
		}
		d.endpoints = append(d.endpoints, e)
	}
	if d.endpoints[0].scheme == schemeTLS {
		var err error
		if d.tlsConfig, err = c.TLS.Load(); err != nil {
			problems = append(problems, err)
		}
	}
	d.login = d.endpoints[0].login
	d.login.username, d.login.password = cmp.Or(c.Username, d.login.username), cmp.Or(c.Password, d.login.password)
	return d, errors.Join(problems...)
}

var errMixedAddresses = errors.New("all addresses of a cluster must have the same scheme and credentials")

// observed is what the connections of a driver have learned about the cluster.
type observed struct {
	brokers        atomic.Pointer[[]string] // broker addresses; nil before the first metadata response
	fetchThrottled atomic.Int64             // total delay that quotas have imposed on consumers, in nanoseconds
}

// seeds returns the bootstrap servers for a new client: the configured ones and, in case those are
// down, all other known brokers.
func (d *Driver) seeds() (addresses []string) {
	for _, e := range d.endpoints {
		addresses = append(addresses, e.address())
	}
	if known := d.observed.brokers.Load(); known != nil {
		for _, addr := range *known {
			if !slices.Contains(addresses, addr) {
				addresses = append(addresses, addr)
			}
		}
	}
	return addresses
}

// withScope returns a driver for the queues of another run.
func (d *Driver) withScope(name string) *Driver {
	other := *d
	other.scope = &scope{name: name}
	return &other
}

// checkHost rejects a host that is neither configured nor allowed. A cluster can advertise any host
// to its clients.
func (d *Driver) checkHost(host string) error {
	configured := slices.ContainsFunc(d.endpoints, func(e endpoint) bool {
		return e.host == host || (address.IsLoopback(e.host) && address.IsLoopback(host))
	})
	if configured || slices.Contains(d.config.AllowHosts, host) {
		return nil
	}
	return fmt.Errorf("%w: the cluster advertises %q; pass --allow-host %s if that is intended, or correct advertised.listeners",
		ErrHostNotAllowed, host, host)
}

// ErrHostNotAllowed is wrapped when the cluster advertises a host that is neither configured nor
// allowed.
var ErrHostNotAllowed = errors.New("broker host not allowed")
