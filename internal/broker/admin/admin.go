// Package admin is the control port of a broker: what a run asks of it beside publishing and consuming. It makes the run's queues, looks into
// them, takes something apart under load, and removes it all. Drivers lie beside it, in packages of their own; no other code names a
// product. What a broker lacks is errors.ErrUnsupported.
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

// Broker is one that was given by address. Nothing of a run is on it yet.
type Broker interface {
	// Hosts returns the names of the machines that messages go to, and of others that are asked.
	Hosts() (messages, others []string)
	// About logs in, and returns what the broker says it is.
	About(ctx context.Context) (product, version string, err error)
	// Plan makes the topology that settings ask for, as a broker of this version can have it. It asks no broker. The error wraps
	// broker.ErrUnavailable for a setting that this version lacks, and errors.ErrUnsupported for one that no version has.
	Plan(version string, s topology.Settings) (*topology.Plan, error)
	// Nodes returns the size of the cluster.
	Nodes(ctx context.Context) (int, error)
	// Runs returns how many runs have something of their own there.
	Runs(ctx context.Context) (int, error)
	// Planned returns what Provision will make first, and what has to be removed if the run dies while it does.
	Planned(runID string) []Resource
	// Delete removes something that a run has made, with all that is in it. What is gone already is no error.
	Delete(ctx context.Context, r Resource) error
	// Leftovers returns what runs have left with which nobody works. old tells by the id of a run whether it began long enough ago to be gone. To
	// be certain takes seconds where the broker hears late of those who work.
	Leftovers(ctx context.Context, old func(runID string) bool, certain bool) ([]Leftover, error)
	// Check looks at everything that a run needs of the broker and returns all of it, good and bad.
	Check(ctx context.Context) []Check
	// Provision makes the topology of a run, and sees that nobody else uses it. After an error nothing of it is left.
	Provision(ctx context.Context, runID string, p *topology.Plan) (Site, error)
	// Attach returns what is there already, in a scope; "" is that of the address.
	Attach(scope string) Site
	Close()
}

// Site is what one run has on a broker. It is safe for concurrent use.
type Site interface {
	Breakable

	// Driver opens connections for messages. A heartbeat of 0 is the usual one.
	Driver(heartbeat time.Duration) broker.Driver
	// Scope keeps the run's names apart from others: a virtual host.
	Scope() string
	// Where says for people what would stay on the broker.
	Where() string
	// Depth returns what a queue holds at this moment. The error wraps ErrNotFound where there is none.
	Depth(ctx context.Context, queue string) (Depth, error)
	// Traffic returns what went through a queue since it was made, as of the broker's last statistics, which are seconds old.
	Traffic(ctx context.Context, queue string) (Traffic, error)
	// Read returns every message in the queues, and leaves them there. Where the broker may keep some that nobody can read, missing is asked
	// whether any are wanted still. Consumers must have gone before.
	Read(ctx context.Context, queues []string, missing func(found map[string][]Stored) bool) (Contents, error)
	// NotAudited says what cannot be proved with the rights at hand, a sentence each.
	NotAudited() []string
	// DiedAt returns when the broker first moved a message on because it expired or was refused; zero when it never did.
	DiedAt(d *broker.Delivery) time.Time
	// Header returns the text of a header that a message came with, whoever gave it; "" for none.
	Header(d *broker.Delivery, name string) string
	// Made returns what the run has made among things that are not its own; nothing where Planned names it all.
	Made() []Resource
	Remove(ctx context.Context) error
	Close() // and leave what is there
}

// ScopePrefix starts the scope of every run that has one of its own, so that leftovers are found.
const ScopePrefix = "spillway-"

// ScopeOf returns the scope of a run that has one of its own.
func ScopeOf(runID string) string { return ScopePrefix + runID }

// CheckRunID refuses an id that some broker would not take as a part of a name.
func CheckRunID(id string) error {
	if strings.ContainsFunc(id, func(r rune) bool {
		return r != '-' && (r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r))
	}) {
		return fmt.Errorf("run id %q cannot be part of a name: want letters, digits and -", id)
	}
	return nil
}

// Resource is one thing to remove: a scope with all that is in it, or a kind and a name in a scope.
type Resource struct{ Scope, Kind, Name string }

// String returns its name for people.
func (r Resource) String() string {
	if r.Kind == "" {
		return r.Scope
	}
	return r.Kind + " " + r.Name
}

// Leftover is a Resource of a run that is gone. What it is called is a word such as "virtual host".
type Leftover struct {
	Resource
	Called string
}

// Depth is what lies in a queue.
type Depth struct {
	Ready     int
	Consumers int
}

// Traffic is what went through a queue, in messages.
type Traffic struct {
	Published   int64 // by clients: what the broker itself moves there is not counted
	Delivered   int64
	Redelivered int64 // of these
	Acked       int64 // of the delivered; those to consumers that do not ack count at once
	Unacked     int   // at the time of the statistics
}

// Stored is one message found in a queue: what identifies it, and no more, since there may be millions.
type Stored struct {
	Seq       int64 // as its headers say; envelope.NoSeq when they do not
	Run       string
	MessageID string
}

// Sequence returns which message of a run it is; envelope.NoSeq for one of others.
func (m *Stored) Sequence(run string) int64 {
	return envelope.Sequence(run, &envelope.Headers{Run: m.Run, Seq: m.Seq}, m.MessageID)
}

// Contents is what was found in queues.
type Contents struct {
	Found map[string][]Stored // by queue
	Kept  int64               // that lie there as well, and cannot be read
}

// ErrNotFound is wrapped when a queue, an exchange or a scope does not exist.
var ErrNotFound = errors.New("not found at the broker")

// Breakable is a Site as faults see it: what can be broken in it under load. All that it breaks is the run's own.
type Breakable interface {
	// Unbind keeps messages out of the work queues, of the retry tiers, or of parking.
	Unbind(target Target) Disruption
	// FillParking lets the parking queue refuse messages, as if it were full.
	FillParking() Disruption
	// ForgetDelays takes the time to live from messages in the retry tiers.
	ForgetDelays() Disruption
	// Stuck returns how many messages the broker holds since it cannot place them; 0 when it does not say.
	Stuck(ctx context.Context) int64

	// Closer returns what closes the connections whose names begin with one of the texts, all of the run without any, and reports whether it
	// did; nil where that cannot be had. eval runs code inside a broker that is ours; nil for another.
	Closer(beginnings []string, eval func(ctx context.Context, code string) error) func(context.Context) (bool, error)

	// CloseGuests closes the connections of others whom the run has let into its own scope, and returns how many it closed.
	CloseGuests(ctx context.Context) (int, error)

	// Leader returns the node that leads the work queue.
	Leader(ctx context.Context) (string, error)
	// Whole returns nil when every node sees every other, and the work queue has all its members.
	Whole(ctx context.Context) error
	// Missing returns how many nodes the best informed one misses.
	Missing(ctx context.Context) int
}

// Target is where messages can be kept from going.
type Target uint8

// Targets.
const (
	WorkQueues Target = iota
	RetryTiers
	Parking
)

// Queues returns the names of the queues that are meant.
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

// Disruption breaks something until it is released.
type Disruption struct {
	Hold func(ctx context.Context) (release func(context.Context) error, err error)
	Ping func(ctx context.Context) error // nil means whole
}

// ErrOccupied is wrapped when there is something of the run already, or when somebody else uses its queues.
var ErrOccupied = errors.New("in use already")

// ErrExclusive is wrapped when a queue lets nobody but the connection that made it come near.
var ErrExclusive = errors.New("the queue belongs to one connection alone")

// Exporter is a Broker that tells what others have made there.
type Exporter interface {
	// Definitions returns what there is in the scope of the address, in the format that topology.Defined reads.
	Definitions(ctx context.Context) ([]byte, error)
}

// StandIn is a Broker that may be a small server in place of a large service.
type StandIn interface {
	// StandsInFor returns the service in whose place a product is that About has named; "" for any other.
	StandsInFor(product string) string
}

// Addressed is a Site that clients of others can reach.
type Addressed interface {
	// Address returns where it is, with user and password, and how to trust that; the zero value where there is no TLS.
	Address() (*url.URL, TLS)
}

// Hosting is a Site that can have the queues of a user's service: a plan of topology.Hosted.
type Hosting interface {
	Addressed
	// ClientNames returns what the service's client calls the queues, by the names of profile.ServiceNames.
	ClientNames() map[string]string
}

// Mover is a Site on which a message that goes from one queue to the next is in neither for a moment, and a Read has to wait for those.
type Mover interface {
	// Still says that since then no message has left a queue for another one, and none will. A Read that misses nothing need not wait then.
	Still(since time.Time)
}

// Peeker is a Site on which it costs a message nothing to be looked at, while others publish and consume.
type Peeker interface {
	// Peek returns messages that lie ready in a queue, the first of them where there are many, and gives them back. The error is errors.ErrUnsupported
	// where the broker counts that as a failed delivery; nothing was read then.
	Peek(ctx context.Context, queue string) ([]Stored, error)
}
