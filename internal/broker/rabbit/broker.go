package rabbit

import (
	"context"
	"errors"
	"fmt"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// Options specify where a run declares its queues and how it may use the management API. They
// mirror the profile keys of the same names.
type Options struct {
	Isolation  string // topology.IsolationVhost, topology.IsolationPrefix or topology.IsolationPredeclared
	Declare    string // topology.DeclarePolicy, DeclareArguments or DeclareNone
	Management string // topology.ManagementFull, ManagementRead or ManagementNone
	Prefix     string // prefix of all names with topology.IsolationPrefix; used only in text for users

	LargestBody    int    // in bytes
	LargestBodyKey string // the profile key that sets it

	Dedicated  bool // the broker belongs to a user's service: Provision resets it, and uses the virtual host "/"
	NamedVhost bool // a run on a dedicated broker still gets a virtual host of its own
}

// Broker implements admin.Broker for RabbitMQ.
type Broker struct {
	driver     *Driver
	management *Management // nil without the management API
	options    Options
}

var (
	_ admin.Broker   = (*Broker)(nil)
	_ admin.Exporter = (*Broker)(nil)
)

// Open validates the addresses. It opens no connection. If m.URL is empty, the management API is
// not used.
func Open(c Config, m ManagementConfig, o Options) (*Broker, error) {
	driver, err := New(c)
	if err != nil {
		return nil, err
	}
	b := &Broker{driver: driver, options: o}
	if m.URL != "" {
		if b.management, err = NewManagement(m); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// Hosts returns the hosts of the AMQP addresses, and those of the management API. It implements
// admin.Broker.
func (b *Broker) Hosts() (messages, others []string) {
	if b.management != nil {
		others = b.management.Hosts()
	}
	return b.driver.Hosts(), others
}

// ServerInfo implements admin.Broker.
func (b *Broker) ServerInfo(ctx context.Context) (product, version string, err error) {
	return b.driver.Server(ctx)
}

var errNoManagement = fmt.Errorf("%w without the management API", errors.ErrUnsupported)

// Nodes returns the size of the cluster. It implements admin.Broker.
func (b *Broker) Nodes(ctx context.Context) (int, error) {
	if b.management == nil {
		return 0, errNoManagement
	}
	nodes, err := b.management.Nodes(ctx)
	return len(nodes), err
}

// Delete implements admin.Broker. Without the management API nothing can be removed.
func (b *Broker) Delete(ctx context.Context, r admin.Resource) error {
	switch {
	case b.management == nil:
		return nil
	case r.Kind == "":
		return b.management.DeleteVhost(ctx, r.Scope)
	default:
		return b.management.DeleteNamed(ctx, r.Kind, r.Scope, r.Name)
	}
}

// Runs implements admin.Broker. It counts the runs that have their own virtual host.
func (b *Broker) Runs(ctx context.Context) (int, error) {
	if b.management == nil {
		return 0, errNoManagement
	}
	vhosts, err := b.management.ListVhosts(ctx, VhostPrefix)
	return len(vhosts), err
}

// Definitions exports the virtual host of the address. It implements admin.Exporter.
func (b *Broker) Definitions(ctx context.Context) ([]byte, error) {
	if b.management == nil {
		return nil, errNoManagement
	}
	return b.management.Definitions(ctx, b.driver.Vhost())
}

// Planned returns the virtual host that Provision will create for a run, if any. It implements
// admin.Broker.
func (b *Broker) Planned(runID string) []admin.Resource {
	if b.options.Isolation != topology.IsolationVhost || b.options.usesDefaultVhost() {
		return nil
	}
	return []admin.Resource{{Scope: VhostOf(runID)}}
}

// Attach returns the namespace of an existing virtual host; an empty scope selects the one in the
// address. It implements admin.Broker.
func (b *Broker) Attach(scope string) admin.Namespace {
	driver := b.driver
	if scope != "" {
		driver = driver.WithVhost(scope)
	}
	return b.namespace(driver, &topology.Plan{})
}

// Close implements admin.Broker.
func (b *Broker) Close() {
	if b.management != nil {
		b.management.Close()
	}
}
