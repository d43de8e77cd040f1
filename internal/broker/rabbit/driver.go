// Package rabbit is the RabbitMQ driver. It publishes and consumes over AMQP 0-9-1 (Driver),
// declares topologies and reads their queues (Admin), and calls the management API (Management).
//
// Each publisher and consumer has its own connection, and nothing reconnects automatically.
// Aborting one closes its socket, which unblocks every call on it. The client library (amqp091-go)
// drops a notification after 5 s if the Go channel for it is full, so publish outcomes and consumer
// cancellations only use Go channels that cannot fill up.
//
// Queue settings come from policies by default, since changing an argument means deleting the
// queue. Only one policy applies to a queue, and it may not be the run's. So the effective settings
// are compared with the plan before the load starts (CheckEffective). As a result, any extra
// setting stops the run, even a harmless one.
//
// Callers see the sentinel errors of package broker, not the types of the client library.
package rabbit

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// A heartbeat is in whole seconds, and at least 2.
const defaultHeartbeat = 10 * time.Second

// Config specifies the broker's addresses and credentials. Connections use the URIs round-robin, with failover. Unset
// fields of TLS come from the parameters of an amqps URI.
type Config struct {
	admin.Connection

	Vhost string // overrides the virtual host in the URIs unless empty
	// Run is the run id. If set, it is appended to connection names, to distinguish runs that share
	// a virtual host.
	Run string
}

// Driver opens connections to one broker. It implements broker.Driver and is safe for concurrent use.
type Driver struct {
	config       Config
	endpoints    []endpoint
	nextEndpoint *atomic.Uint64
	// ignoresReturns reports an unroutable message as the broker confirms it, as to a publisher that
	// does not set the mandatory flag. See topology.Plan.Transient.
	ignoresReturns bool
}

var _ broker.Driver = (*Driver)(nil)

// New validates the configuration and reads the TLS files. It opens no connection. Its errors wrap
// ErrBadURI or ErrBadTLS.
func New(c Config) (*Driver, error) {
	if len(c.URIs) == 0 {
		return nil, fmt.Errorf("no broker address given: %w", ErrBadURI)
	}
	c.SetDefaults(defaultHeartbeat)
	d := &Driver{config: c, nextEndpoint: new(atomic.Uint64)}
	var problems []error
	for i, uri := range c.URIs {
		if err := d.addEndpoint(uri); err != nil {
			problems = append(problems, fmt.Errorf("broker address %d: %w", i+1, err))
		}
	}
	return d, errors.Join(problems...)
}

func (d *Driver) addEndpoint(uri string) error {
	e, err := parseEndpoint(uri)
	if err != nil {
		return err
	}
	override(&e.Username, d.config.Username)
	override(&e.Password, d.config.Password)
	override(&e.Vhost, d.config.Vhost)
	if e.Scheme == "amqps" {
		e.tlsSettings = withURIDefaults(d.config.TLS, e)
		e.tlsSettings.ServerName = cmp.Or(e.tlsSettings.ServerName, e.Host)
		if e.tlsConfig, err = e.tlsSettings.Load(); err != nil {
			return err
		}
	}
	if _, err := e.sasl(); err != nil {
		return err
	}
	d.endpoints = append(d.endpoints, e)
	return nil
}

func override(field *string, value string) { *field = cmp.Or(value, *field) }

// WithVhost returns a driver for another virtual host of the same broker.
func (d *Driver) WithVhost(vhost string) *Driver {
	other := *d
	other.config.Vhost = vhost
	other.endpoints = slices.Clone(d.endpoints)
	for i := range other.endpoints {
		other.endpoints[i].Vhost = vhost
	}
	return &other
}

// Hosts returns the host names of all addresses, so that the caller can check that a run is allowed
// to use them.
func (d *Driver) Hosts() []string {
	hosts := make([]string, len(d.endpoints))
	for i, e := range d.endpoints {
		hosts[i] = e.Host
	}
	return hosts
}

// Vhost returns the virtual host of the first address.
func (d *Driver) Vhost() string { return d.endpoints[0].Vhost }

// Login returns the effective user and password of the first address, including the client
// library's defaults.
func (d *Driver) Login() (username, password string) {
	return d.endpoints[0].Username, d.endpoints[0].Password
}

// URL returns the first address, with its password, for an external client.
func (d *Driver) URL() *url.URL { return d.endpoints[0].fullURL() }

// TLS returns the TLS settings of the first address for an external client, or the zero value if it
// is plaintext. ServerName is always set, and paths are absolute, since the client may run in
// another directory.
func (d *Driver) TLS() TLS {
	t := d.endpoints[0].tlsSettings
	for _, file := range []*string{&t.CAFile, &t.CertFile, &t.KeyFile} {
		if abs, err := filepath.Abs(*file); err == nil && *file != "" {
			*file = abs
		}
	}
	return t
}

// Username returns the user of the first address.
func (d *Driver) Username() string { return d.endpoints[0].Username }

// String returns the first address without its password.
func (d *Driver) String() string { return d.endpoints[0].String() }
