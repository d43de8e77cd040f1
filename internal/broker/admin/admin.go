// Package admin defines the control plane of a broker: everything a run needs apart from publishing
// and consuming. That is creating the run's queues, inspecting them, injecting faults under load,
// and cleaning up.
//
// The drivers implement these interfaces in sibling packages, so that other code does not depend on
// a product. Every driver implements Broker and Namespace; the other interfaces that extend these
// two are optional, and callers detect them by type assertion. An operation that a broker does not
// support returns errors.ErrUnsupported.
//
// A user's service on a broker other than RabbitMQ is hosted: the run plans its queues from the
// names in the profile (see Hosting). The plan is literal if the broker was started for that
// service alone, so that those names get no prefix. A stray is a message in a topic, stream or
// queue that the profile does not name.
//
// To host a service, a driver implements Hosting and Counting, and has its placeholders in
// internal/profile/rules_hosted.go. outputs.go, here and in package drill, decides whether a topic
// is the service's output.
package admin

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"
	"unicode"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
)

// Broker is a broker at a given address, independent of any run.
type Broker interface {
	// Hosts returns the hosts to which messages are sent, and the other hosts that are contacted,
	// such as those of a management API.
	Hosts() (messages, others []string)
	// ServerInfo logs in and returns the product and version that the broker reports.
	ServerInfo(ctx context.Context) (product, version string, err error)
	// Plan builds the topology for the settings on a broker of the given version, without
	// contacting the broker. The error wraps broker.ErrUnavailable for a setting that this version
	// lacks, and errors.ErrUnsupported for one that no version supports.
	Plan(version string, s topology.Settings) (*topology.Plan, error)
	// Nodes returns the size of the cluster.
	Nodes(ctx context.Context) (int, error)
	// Runs returns the number of runs that have their own scope (a virtual host or a name prefix)
	// on the broker.
	Runs(ctx context.Context) (int, error)
	// Planned returns the resources that Provision will create first, so that they can be recorded
	// beforehand and deleted if the run dies while provisioning.
	Planned(runID string) []Resource
	// Delete removes a resource that a run created, with its contents. It is not an error if the
	// resource does not exist.
	Delete(ctx context.Context, r Resource) error
	// Leftovers returns the unused resources that earlier runs left behind. isOld reports whether
	// the run with that id started long enough ago to have ended. If certain is set, Leftovers
	// makes sure that they are unused by waiting until the broker has reported all its clients,
	// which takes seconds on some brokers.
	Leftovers(ctx context.Context, isOld func(runID string) bool, certain bool) ([]Leftover, error)
	// Check tests everything that a run needs from the broker and returns all results, passed and
	// failed.
	Check(ctx context.Context) []Check
	// Provision creates the topology of a run and verifies that no other client uses it. On error
	// it leaves nothing behind.
	Provision(ctx context.Context, runID string, p *topology.Plan) (Namespace, error)
	// Attach returns an existing namespace. An empty scope selects the one in the address.
	Attach(scope string) Namespace
	Close()
}

// Namespace is one run's resources on a broker: its virtual host, streams or topics. It is safe for
// concurrent use.
type Namespace interface {
	Breakable

	// Driver returns the driver for publishing and consuming. A heartbeat of 0 selects the default.
	Driver(heartbeat time.Duration) broker.Driver
	// Scope returns the name that isolates the run from others: a virtual host or a prefix.
	Scope() string
	// Location describes, for users, what stays on the broker if the namespace is not removed.
	Location() string
	// Depth returns the current depth of a queue. The error wraps ErrNotFound if the queue does not
	// exist.
	Depth(ctx context.Context, queue string) (Depth, error)
	// Unacked returns the number of a queue's messages that consumers hold. It comes from the broker's latest
	// statistics, which may be seconds old.
	Unacked(ctx context.Context, queue string) (int, error)
	// Read returns every message in the queues without removing any. All consumers must have
	// stopped. If the broker may be holding messages that cannot be read yet, Read calls missing to
	// learn whether they matter: missing reports whether the caller expects more messages than were
	// found.
	Read(ctx context.Context, queues []string, missing func(found map[string][]Stored) bool) (Contents, error)
	// CheckRead returns nil if a consumer can receive and nack the messages of a queue any number of
	// times. The error wraps broker.ErrUnsafeRead if that counts towards a delivery limit, or may.
	CheckRead(ctx context.Context, queue string) error
	// NotAudited returns one sentence for each thing that the audit, which accounts for every
	// message after a run, cannot verify with the broker user's permissions.
	NotAudited() []string
	// DiedAt returns when the broker first dead-lettered a message because it expired or was
	// rejected, or the zero time if it never did.
	DiedAt(d *broker.Delivery) time.Time
	// Header returns the value of any string header of a delivery, or "" if it is absent.
	Header(d *broker.Delivery, name string) string
	// Created returns the resources that the run created in a scope that it shares with others. It
	// is empty if Broker.Planned covers everything.
	Created() []Resource
	Remove(ctx context.Context) error
	Close() // releases the client; unlike Remove, it leaves the resources on the broker
}

// ScopePrefix is the prefix of every scope that a run creates, by which leftovers are found.
const ScopePrefix = "spillway-"

// ScopeOf returns the name of the scope that a run creates.
func ScopeOf(runID string) string { return ScopePrefix + runID }

// CheckRunID rejects an id that is not valid in resource names on every broker.
func CheckRunID(id string) error {
	if strings.ContainsFunc(id, func(r rune) bool {
		isAlphanumeric := r <= unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r))
		return !isAlphanumeric && r != '-'
	}) {
		return fmt.Errorf("run id %q cannot be part of a name: want letters, digits and -", id)
	}
	return nil
}

// Resource is something to delete: an entire scope, or one object of a kind within a scope.
type Resource struct{ Scope, Kind, Name string }

// String returns the name shown to users.
func (r Resource) String() string {
	if r.Kind == "" {
		return r.Scope
	}
	return r.Kind + " " + r.Name
}

// Leftover is a Resource of a run that has ended. Label is the noun shown to users, such as
// "virtual host".
type Leftover struct {
	Resource
	Label string
}

// Depth is the number of ready messages and consumers of a queue.
type Depth struct {
	Ready     int
	Consumers int
}

// Stored identifies a message found in a queue. It holds nothing else, since there may be millions.
type Stored struct {
	Seq       int64 // sequence number from the headers; envelope.NoSeq if absent
	Run       string
	MessageID string
	GivenUp   bool // the broker keeps it, but will not deliver it again
}

// Sequence returns the message's sequence number in the run, or envelope.NoSeq if it does not
// belong to the run.
func (s *Stored) Sequence(run string) int64 {
	return envelope.Sequence(run, &envelope.Headers{Run: s.Run, Seq: s.Seq}, s.MessageID)
}

// Contents is the result of reading queues.
type Contents struct {
	Found      map[string][]Stored // by queue
	Unreadable int64               // further messages that the broker holds but does not deliver
	Elsewhere  map[string][]int64  // sequence numbers seen in places that the profile does not name; see Doubts
}

// ErrNotFound is wrapped when a queue, an exchange or a scope does not exist.
var ErrNotFound = errors.New("not found on the broker")

// Breakable is the part of a Namespace that injects faults under load. It affects only the run's
// own resources.
type Breakable interface {
	// Unbind makes the target queues unroutable.
	Unbind(target Target) Disruption
	// FillParking makes the parking queue reject messages as if it were full.
	FillParking() Disruption
	// RemoveDelays removes the message TTL from the retry tiers.
	RemoveDelays() Disruption
	// Stuck returns the number of messages that the broker holds because it cannot forward them, or
	// 0 if it does not report that.
	Stuck(ctx context.Context) int64

	// ConnectionCloser returns a function that closes the connections whose names have one of the
	// prefixes, or all of the run's connections if there are no prefixes, and reports whether it
	// closed any. It returns nil if connections cannot be closed. eval evaluates code inside the
	// broker, as rabbitmqctl eval does; it is nil unless spillway started the broker.
	ConnectionCloser(prefixes []string, eval func(ctx context.Context, code string) error) func(context.Context) (bool, error)

	// CloseExternalClients closes the connections of external clients in the run's own scope, such
	// as the user's service, and returns how many it closed.
	CloseExternalClients(ctx context.Context) (int, error)

	// Leader returns the node that leads the work queue.
	Leader(ctx context.Context) (string, error)
	// CheckHealth returns nil if every node sees all others and all replicas of the work queue are
	// online.
	CheckHealth(ctx context.Context) error
	// NodesDown returns the number of nodes that are down, according to the node that sees the most
	// nodes running.
	NodesDown(ctx context.Context) int
}

// Target selects the queues that a fault applies to.
type Target uint8

// Targets.
const (
	WorkQueues Target = iota
	RetryTiers
	Parking
)

// Queues returns the names of the target's queues.
func (t Target) Queues(p *topology.Plan) (names []string) {
	switch t {
	case WorkQueues:
		return p.WorkQueues()
	case RetryTiers:
		for _, q := range p.TierQueues() {
			names = append(names, q.Queue)
		}
		return names
	default:
		return []string{p.Parking}
	}
}

// Disruption is a fault that lasts from Inject until release is called.
type Disruption struct {
	Inject func(ctx context.Context) (release func(context.Context) error, err error)
	Ping   func(ctx context.Context) error // returns nil once the broker has recovered
}

// ErrInUse is wrapped when the run's resources already exist, or another client uses its queues.
var ErrInUse = errors.New("already in use")

// ErrExclusive is wrapped when a queue is accessible only to the connection that declared it.
var ErrExclusive = errors.New("the queue is exclusive to another connection")

// Exporter is a Broker that can export its definitions.
type Exporter interface {
	// Definitions exports the scope of the address, in the format that topology.FromDefinitions reads.
	Definitions(ctx context.Context) ([]byte, error)
}

// Emulator is a Broker whose server may be a local emulator of a hosted service.
type Emulator interface {
	// Emulates returns the service that a product, as named by ServerInfo, emulates, or "" if the
	// product is not an emulator.
	Emulates(product string) string
}

// Addressable is a Namespace that external clients can connect to.
type Addressable interface {
	// Address returns the URL, with user and password, and the TLS settings, which are zero if TLS
	// is not used.
	Address() (*url.URL, TLS)
}

// Quiescer is a Namespace in which a message that moves between queues is briefly in neither, so
// that Read has to wait for messages in transit.
type Quiescer interface {
	// MarkQuiescent declares that no message has started to move between queues since the given
	// time, and that none will. Read then does not wait for messages in transit, unless some are
	// missing.
	MarkQuiescent(since time.Time)
}

// Peeker is a Namespace whose messages can be inspected without side effects while other clients
// publish and consume.
type Peeker interface {
	// Peek returns the ready messages of a queue, or the first ones if there are many, and requeues
	// them. If the broker would count that as a failed delivery, Peek reads nothing and returns
	// errors.ErrUnsupported.
	Peek(ctx context.Context, queue string) ([]Stored, error)
}
