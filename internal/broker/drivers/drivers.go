// Package drivers selects and opens the driver for a broker address. It is the only package that
// imports every driver; other code uses the interfaces of packages broker and admin.
//
// To add a broker, write a sibling package that implements admin.Broker and broker.Driver, and test
// it with package brokertest. Then add:
//   - a row in drivers, below;
//   - a column in columns.go of package brokertest, listing what it does not support;
//   - its server in internal/stack;
//   - the settings that it rejects, in internal/profile/rules_broker.go;
//   - a message reader in internal/drill/auditor, and its address in auditedRun of
//     internal/run/crosscheck;
//   - an entry in the variable studied of tools/lab/brokers.go.
package drivers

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
	"spillway/internal/broker/jetstream"
	"spillway/internal/broker/kafka"
	"spillway/internal/broker/sqs"
	"spillway/internal/envelope"
	"spillway/internal/profile"
)

// Address has everything needed to connect to a broker. All of it except Dial is serialised for
// other processes.
type Address struct {
	Broker     string   // broker name as in profiles; "" infers it from the URIs, defaulting to RabbitMQ
	URIs       []string // addresses for publishing and consuming; at least one
	Management []string // URLs of the management API, if the broker has one; optional

	Username    string // overrides the user in the URIs unless empty
	Password    string // overrides the password in the URIs unless empty
	Credentials string // path of a credentials file, which replaces user and password if the broker supports one
	TLS         admin.TLS
	Scope       string   // virtual host or name prefix of the queues; "" selects the one in the URIs
	AllowHosts  []string // further hosts to which a cluster may redirect its clients
	// Dedicated means that spillway started the broker for this command alone, and that it belongs to
	// the user's service: a run may use any name there, and delete whatever it finds. A run of the
	// built-in workers clears it.
	Dedicated bool

	Timeout time.Duration // limits a login or one request; 0 is the driver's default
	// Dial opens the sockets that carry messages, for example through a proxy. nil dials directly.
	Dial func(ctx context.Context, network, address string) (net.Conn, error) `json:"-"`

	Run Run
}

// Run holds a run's settings for the broker. Callers that only use existing queues leave it zero.
type Run struct {
	Isolation, Declare, Management, Prefix string // values of the profile keys topology.isolation, .declare and .management, and the prefix passed to ForRun
	Nodes                                  int    // topology.nodes

	ID        string // run id; part of connection names
	MessageID string // where user-defined messages carry their id (see envelope.ParseIDPlace); "" for spillway's own messages
	// NamedVhost means that the profile passes {{vhost}}. The service may put that into a URL, where "/"
	// would need escaping.
	NamedVhost bool

	LargestBody    int // see profile.Load.LargestBody
	LargestBodyKey string

	Heartbeat time.Duration     // heartbeat interval of the workers; 0 is the default
	Kafka     profile.Kafka     // topic settings
	JetStream profile.JetStream // stream and consumer settings
	SQS       profile.SQS       // which SQS features to use
}

func (a *Address) connection() admin.Connection {
	c := admin.Connection{URIs: a.URIs, Username: a.Username, Password: a.Password, TLS: a.TLS, DialTimeout: a.Timeout, Dial: a.Dial}
	if a.Run.MessageID != "" {
		place, _ := envelope.ParseIDPlace(a.Run.MessageID) // validated with the profile
		c.ID = &place
	}
	return c
}

func (r *Run) lease() time.Duration { return profile.LeaseOf(r.Heartbeat) }

// ForRun returns the address with Run filled in from a profile. prefix starts the names of the run's
// resources if it shares its scope with others.
func (a Address) ForRun(p *profile.Profile, runID, prefix string) Address {
	t := &p.Topology
	a.Run = Run{
		Isolation: t.Isolation, Declare: t.Declare, Management: t.Management, Prefix: prefix, Nodes: t.Nodes,
		ID: runID, NamedVhost: p.Service.Uses("vhost"), Heartbeat: p.Workers.Heartbeat, JetStream: p.JetStream, SQS: p.SQS,
	}
	a.Run.LargestBodyKey, a.Run.LargestBody = p.Load.LargestBody()
	a.Run.Kafka = p.Kafka
	switch {
	case p.Kafka.Partitions > 0:
	case p.Kafka.Group == profile.GroupShare: // with more partitions, one could stay assigned to a dead worker until the group notices
		a.Run.Kafka.Partitions = 1
	case p.Service.Configured():
		a.Run.Kafka.Partitions = p.Service.Count
	default:
		a.Run.Kafka.Partitions = max(1, p.Workers.Count, p.Workers.Scale.Max)
	}
	if p.StaticMembers() {
		a.Run.Kafka.Membership = profile.MembershipStatic
	}
	if p.Service.Configured() {
		a.Run.MessageID = cmp.Or(p.Message.ID, "message_id")
	}
	return a
}

// driver describes a supported broker.
type driver struct {
	name    string   // broker name in profiles
	system  string   // OpenTelemetry messaging.system in traces
	schemes []string // URI schemes: plaintext, then TLS
	open    func(*Address) (admin.Broker, error)
	// management returns the default management API URLs for the URIs. It is nil if the broker has
	// no such API.
	management func(uris []string) []string
}

// drivers lists every broker. The first is the default.
var drivers = []driver{
	{profile.BrokerRabbitMQ, "rabbitmq", []string{"amqp", "amqps"}, openRabbitMQ, defaultManagement},
	{profile.BrokerJetStream, "nats", []string{"nats", "tls"}, openJetStream, nil},
	{profile.BrokerKafka, "kafka", []string{"kafka", "kafka+tls"}, openKafka, nil},
	{profile.BrokerSQS, "aws_sqs", []string{"sqs+http", "sqs+https"}, openSQS, nil},
}

// BrokerName returns the broker that the scheme of the first URI belongs to, or "" if the scheme is
// unknown.
func BrokerName(uris []string) string {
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
	name := cmp.Or(a.Broker, BrokerName(a.URIs), drivers[0].name)
	i := slices.IndexFunc(drivers, func(d driver) bool { return d.name == name })
	if i < 0 {
		return driver{}, fmt.Errorf("broker %q: %w", name, errors.ErrUnsupported)
	}
	return drivers[i], nil
}

// WithManagement fills in the default management API URLs, if the broker has such an API and none
// were specified.
func (a Address) WithManagement() Address {
	if d, err := a.driver(); err == nil && d.management != nil && len(a.Management) == 0 {
		a.Management = d.management(a.URIs)
	}
	return a
}

// MessagingSystem returns the broker's OpenTelemetry messaging.system, or "" for an unknown broker.
func (a Address) MessagingSystem() string {
	d, _ := a.driver()
	return d.system
}

// Broker validates the address, reads the files that it names and returns the broker. It opens no
// connection.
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
		return nil, err // not b, which may be a non-nil interface that holds a nil pointer
	}
	return b, nil
}

// checkTLS rejects TLS settings that no address would use, because the user evidently expects
// encryption.
func (a *Address) checkTLS(d driver) error {
	plain, secure := d.schemes[0], d.schemes[1]
	usesTLS := func(uri string) bool {
		scheme, _, _ := strings.Cut(strings.ToLower(uri), ":")
		return scheme != plain && scheme != "http"
	}
	if !a.TLS.IsSet() || d.name == profile.BrokerJetStream || slices.ContainsFunc(slices.Concat(a.URIs, a.Management), usesTLS) { // a NATS client uses the TLS settings on nats:// too
		return nil
	}
	return fmt.Errorf("%w: %s:// is not encrypted, so they would be ignored; use %s://, or remove them", admin.ErrBadTLS, plain, secure)
}

// Driver returns the driver for publishing and consuming in a scope. A heartbeat of 0 selects the
// default.
func Driver(a Address, scope string, heartbeat time.Duration) (broker.Driver, error) {
	b, err := Broker(a)
	if err != nil {
		return nil, err
	}
	defer b.Close() // closes only the admin client, which is unused here
	return b.Attach(scope).Driver(heartbeat), nil
}

// ErrCredentials is wrapped when a credentials file cannot be used.
var ErrCredentials = jetstream.ErrCredentials

// maxReplicas limits the replicas of a stream in a larger cluster. It matches RabbitMQ's default
// for a quorum queue.
const maxReplicas = 3

func openJetStream(a *Address) (admin.Broker, error) {
	return jetstream.Open(jetstream.Config{
		Connection: a.connection(), CredentialsFile: a.Credentials, Scope: a.Scope,
	}, jetstream.Options{
		Lease: a.Run.lease(), Replicas: min(a.Run.Nodes, maxReplicas),
		MaxBytes: a.Run.JetStream.MaxBytes, MaxAckPending: a.Run.JetStream.MaxAckPending, MaxDeliver: a.Run.JetStream.MaxDeliver,
	})
}

func openKafka(a *Address) (admin.Broker, error) {
	if a.Credentials != "" {
		return nil, fmt.Errorf("%w: Kafka logs in with a user and a password", ErrCredentials)
	}
	return kafka.Open(kafka.Config{
		Connection: a.connection(), AllowHosts: a.AllowHosts, Scope: a.Scope,
		Lease: a.Run.lease(), PlainCommits: a.Run.Kafka.Commit == profile.CommitPlain, StaticMembers: a.Run.Kafka.Membership == profile.MembershipStatic,
	}, kafka.Topics{
		Share: a.Run.Kafka.Group == profile.GroupShare, Partitions: a.Run.Kafka.Partitions, Replicas: a.Run.Kafka.Replicas,
		MinReplicas: a.Run.Kafka.MinReplicas, Retention: a.Run.Kafka.Retention,
	})
}

func openSQS(a *Address) (admin.Broker, error) {
	b, err := sqs.Open(sqs.Config{
		Connection: a.connection(), CredentialsFile: a.Credentials, Scope: a.Scope, FixedVisibility: a.Run.SQS.FixedVisibility,
	}, sqs.Options{Lease: a.Run.lease(), RedrivePolicy: a.Run.SQS.RedrivePolicy})
	if errors.Is(err, sqs.ErrBadCredentials) {
		err = fmt.Errorf("%w: %w", ErrCredentials, err)
	}
	return b, err
}
