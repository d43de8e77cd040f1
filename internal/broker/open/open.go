// Package open opens a broker by its address. It alone knows every driver: all others know a broker by what it can do.
//
// A new broker is a package beside the others, which implements admin.Broker and broker.Driver and is tested by package brokertest. It also takes:
//
//   - a row in drivers, below;
//   - a column in columns.go of package brokertest, for what it cannot have;
//   - its server in internal/stack;
//   - what it refuses, in internal/profile/rules_broker.go;
//   - its messages for the second account, in internal/measure/auditor, and its address in auditedRun of internal/experiment/drill/audit;
//   - a line in studied of tools/lab/brokers.go.
package open

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/profile"
)

// Address is all that it takes to reach a broker, here or in another process, to which all of it travels but Dial.
type Address struct {
	Broker     string   // its name in profiles; "" is that of the URIs, or RabbitMQ
	URIs       []string // for messages; at least one
	Management []string // of a cluster's management API, for a broker that has one beside the URIs; none is to do without

	Username    string // replaces the one in the URIs; "" keeps it
	Password    string // the same
	Credentials string // file to log in with in place of both, for a broker that has such; "" is none
	TLS         admin.TLS
	Scope       string   // whose queues are used; "" is that of the URIs
	AllowHosts  []string // others than those of the URIs to which a cluster may lead its clients, for one that does

	Timeout time.Duration // of a login, and of one question; 0 is the driver's own
	// Dial makes the sockets that messages go through, for a way that leads through something; nil is the usual one.
	Dial func(ctx context.Context, network, address string) (net.Conn, error) `json:"-"`

	Run Run
}

// Run is what a run wants of the broker. The zero value is for those who only use what is there.
type Run struct {
	Isolation, Declare, Management, Prefix string // keys of topology
	Nodes                                  int    // the same

	ID        string // which is in the names of its connections
	MessageID string // where messages of others have their id; "" is for spillway's own

	Heartbeat time.Duration     // of the workers; 0 is the usual one
	Kafka     profile.Kafka     // how topics are made
	JetStream profile.JetStream // how streams and consumers are made
	SQS       profile.SQS       // which of its own mechanisms are used
}

// idPlace returns where messages have their id; nil for spillway's own.
func (r *Run) idPlace() *envelope.IDPlace {
	if r.MessageID == "" {
		return nil
	}
	place, _ := envelope.ParseIDPlace(r.MessageID) // validated with the profile
	return &place
}

func (r *Run) lease() time.Duration { return profile.LeaseOf(r.Heartbeat) }

// For returns the address for a run of a profile. Prefix starts the names of what it has among things of others.
func (a Address) For(p *profile.Profile, runID, prefix string) Address {
	t := &p.Topology
	// A closed load looks for a ceiling, and its latencies are no answer to anything.
	a.Run = Run{
		Isolation: t.Isolation, Declare: t.Declare, Management: t.Management, Prefix: prefix, Nodes: t.Nodes,
		ID: runID, Heartbeat: p.Workers.Heartbeat, JetStream: p.JetStream, SQS: p.SQS,
	}
	switch a.Run.Kafka = p.Kafka; {
	case p.Kafka.Partitions > 0:
	case p.Kafka.Group == profile.GroupShare: // of more, one may be a dead worker's alone until the group knows
		a.Run.Kafka.Partitions = 1
	case p.Service.Given():
		a.Run.Kafka.Partitions = p.Service.Count
	default:
		a.Run.Kafka.Partitions = max(p.Workers.Count, p.Workers.Scale.Max)
	}
	if p.StaticMembers() {
		a.Run.Kafka.Membership = profile.MembershipStatic
	}
	if p.Service.Given() {
		a.Run.MessageID = cmp.Or(p.Message.ID, "message_id")
	}
	return a
}

// driver is what there is to know of a broker before it is opened.
type driver struct {
	name    string   // in profiles
	system  string   // in traces: messaging.system of OpenTelemetry
	schemes []string // of its URIs: without TLS, and with
	open    func(*Address) (admin.Broker, error)
	// management returns the usual addresses of the management API beside the URIs; nil for a broker that has none.
	management func(uris []string) []string
}

// drivers has every broker; the first is the usual one.
var drivers = []driver{
	{profile.BrokerRabbitMQ, "rabbitmq", []string{"amqp", "amqps"}, openRabbitMQ, usualManagement},
	{profile.BrokerJetStream, "nats", []string{"nats", "tls"}, openJetStream, nil},
	{profile.BrokerKafka, "kafka", []string{"kafka", "kafka+tls"}, openKafka, nil},
	{profile.BrokerSQS, "aws_sqs", []string{"sqs+http", "sqs+https"}, openSQS, nil},
}

// Named returns the broker that URIs are of, by the scheme of the first; "" where no broker has it.
func Named(uris []string) string {
	if len(uris) == 0 {
		return ""
	}
	scheme, _, _ := strings.Cut(uris[0], ":")
	for _, d := range drivers {
		if slices.Contains(d.schemes, strings.ToLower(scheme)) {
			return d.name
		}
	}
	return ""
}

func (a *Address) driver() (driver, error) {
	name := cmp.Or(a.Broker, Named(a.URIs), drivers[0].name)
	i := slices.IndexFunc(drivers, func(d driver) bool { return d.name == name })
	if i < 0 {
		return driver{}, fmt.Errorf("broker %q: %w", name, errors.ErrUnsupported)
	}
	return drivers[i], nil
}

// WithManagement returns the address with the usual management API, where the broker has one and none was given.
func (a Address) WithManagement() Address {
	if d, err := a.driver(); err == nil && d.management != nil && len(a.Management) == 0 {
		a.Management = d.management(a.URIs)
	}
	return a
}

// System returns what OpenTelemetry calls the broker; "" for one that there is no driver for.
func (a Address) System() string {
	d, _ := a.driver()
	return d.system
}

// Broker checks the address, and reads the files that it names. It dials nothing.
func Broker(a Address) (admin.Broker, error) {
	d, err := a.driver()
	if err != nil {
		return nil, err
	}
	if err := a.checkTLS(d); err != nil {
		return nil, err
	}
	b, err := d.open(&a)
	if err != nil {
		return nil, err // b is no nil interface
	}
	return b, nil
}

// checkTLS refuses TLS settings that no address would use: the user expects encryption.
func (a *Address) checkTLS(d driver) error {
	plain, secure := d.schemes[0], d.schemes[1]
	usesTLS := func(uri string) bool {
		scheme, _, _ := strings.Cut(strings.ToLower(uri), ":")
		return scheme != plain && scheme != "http"
	}
	if !a.TLS.Given() || d.name == profile.BrokerJetStream || slices.ContainsFunc(slices.Concat(a.URIs, a.Management), usesTLS) { // NATS clients upgrade nats://
		return nil
	}
	return fmt.Errorf("%w: %s:// is not encrypted, so they would be ignored; use %s://, or leave them out", admin.ErrBadTLS, plain, secure)
}

// Driver returns what opens connections for messages to the queues of a scope. A heartbeat of 0 is the usual one.
func Driver(a Address, scope string, heartbeat time.Duration) (broker.Driver, error) {
	b, err := Broker(a)
	if err != nil {
		return nil, err
	}
	defer b.Close() // of questions, and none was asked
	return b.Attach(scope).Driver(heartbeat), nil
}
