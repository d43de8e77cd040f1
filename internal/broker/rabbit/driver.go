// Package rabbit is the RabbitMQ driver behind the broker port: publishing and consuming epochs over AMQP 0-9-1, the
// declaration and audit of a topology (Admin), and the management API (Management).
//
// It owns every socket that it opens: an epoch dials a connection of its own, nothing reconnects by itself, and every
// blocking call ends when its epoch is aborted, because the socket is closed under it. Outcomes and cancels never travel
// through a notification channel that could fill up (the client library drops such notifications after 5 s): each such
// channel is as large as what can be in it.
//
// Queue settings come from policies by default, since changing an argument means deleting the queue. Only one policy applies
// to a queue, and it may be somebody else's. So the settings in effect are compared with the plan before the load starts
// (CheckEffective). The price: an extra setting stops the run, even a harmless one.
//
// Callers see the sentinels of package broker; the client library does not leak out.
package rabbit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/sys/rawio"
)

const (
	defaultDialTimeout = 10 * time.Second // RabbitMQ answers a wrong password after up to 3 s
	defaultHeartbeat   = 10 * time.Second
)

// Config says where the broker is and how to log in.
type Config struct {
	URIs        []string      // at least one; each new connection starts with the next one and tries the others in turn
	Username    string        // replaces the one in the URIs; "" keeps it
	Password    string        // replaces the one in the URIs; "" keeps it
	Vhost       string        // replaces the one in the URIs; "" keeps it
	TLS         TLS           // for amqps URIs; what is unset is taken from a URI's own parameters
	DialTimeout time.Duration // for connection, TLS and login together, and for an orderly close when its caller allows more; 0 is 10 s
	Heartbeat   time.Duration // 0 is 10 s; whole seconds, at least 2
	// Run ends the names of connections, by which those of several runs in one virtual host are told apart; "" is none.
	Run string
	// ID is where messages of others have their id, by which Admin.ReadAll tells them apart; nil is for spillway's own, whose headers tell more.
	ID *envelope.IDPlace
	// Dial makes the sockets, for a way that leads through something; nil is the usual one.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Driver opens connections to one broker. It implements broker.Driver and is safe for concurrent use.
type Driver struct {
	config    Config
	endpoints []endpoint
	next      *atomic.Uint64
}

var _ broker.Driver = (*Driver)(nil)

// New checks the configuration and reads the TLS files. It dials nothing. Its errors wrap ErrBadURI or ErrBadTLS.
func New(c Config) (*Driver, error) {
	if len(c.URIs) == 0 {
		return nil, fmt.Errorf("no broker address given: %w", ErrBadURI)
	}
	c.DialTimeout, c.Heartbeat = cmp.Or(c.DialTimeout, defaultDialTimeout), cmp.Or(c.Heartbeat, defaultHeartbeat)
	if c.Dial == nil {
		c.Dial = rawio.Dial
	}
	d := &Driver{config: c, next: new(atomic.Uint64)}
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
		e.trust = orFromURI(d.config.TLS, e)
		e.trust.ServerName = cmp.Or(e.trust.ServerName, e.Host)
		if e.secure, err = e.trust.Load(); err != nil {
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
		hosts[i] = e.Host
	}
	return hosts
}

// Vhost returns the virtual host of the first address.
func (d *Driver) Vhost() string { return d.endpoints[0].Vhost }

// Login returns the user and the password of the first address, as they are used: what was left out is the client's default.
func (d *Driver) Login() (username, password string) {
	return d.endpoints[0].Username, d.endpoints[0].Password
}

// URL returns the first address, with its password, for a client that is not ours.
func (d *Driver) URL() *url.URL { return d.endpoints[0].whole() }

// TLS returns how that client is to trust the first address, whose certificate has the ServerName; the zero value for a plain one. The files
// have their whole paths, since it may work in another folder.
func (d *Driver) TLS() TLS {
	t := d.endpoints[0].trust
	for _, file := range []*string{&t.CAFile, &t.CertFile, &t.KeyFile} {
		if whole, err := filepath.Abs(*file); err == nil && *file != "" {
			*file = whole
		}
	}
	return t
}

// Username returns the user of the first address.
func (d *Driver) Username() string { return d.endpoints[0].Username }

// String returns the first address without its password.
func (d *Driver) String() string { return d.endpoints[0].String() }
