package stack

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// Names of the services, as used in Options.Services, Control and the command line.
const (
	RabbitMQ   = "rabbitmq"
	JetStream  = "jetstream"
	Kafka      = "kafka"
	SQS        = "sqs" // ElasticMQ, which speaks the protocol of Amazon's queues
	PostgreSQL = "postgres"
	Prometheus = "prometheus"
)

// AllServices lists every service that can be asked for, in the order in which they are shown. A broker stands for all its nodes.
func AllServices() []string { return append(Brokers(), PostgreSQL, Prometheus) }

// Brokers returns the names of the services that messages can go through.
func Brokers() []string { return []string{RabbitMQ, JetStream, Kafka, SQS} }

// DefaultServices lists those that are meant where none is named.
func DefaultServices() []string { return []string{RabbitMQ, PostgreSQL, Prometheus} }

// optionalServices lists the others.
func optionalServices() []string {
	return slices.DeleteFunc(AllServices(), func(s string) bool { return slices.Contains(DefaultServices(), s) })
}

// Source says where a stack's servers come from.
type Source string

// The sources. SourceAuto is the zero value and means: the first of root, host and compose that serves.
const (
	SourceAuto    Source = ""
	SourceRoot    Source = "root"    // Debian's packages, unpacked into WorkDir
	SourceHost    Source = "host"    // programs on PATH
	SourceCompose Source = "compose" // docker compose
)

var (
	// ErrNoRoot is returned when a root that was named is none, or lacks a server.
	ErrNoRoot = errors.New("no stack root")
	// ErrNoServers is returned when the host lacks a server that was asked for.
	ErrNoServers = errors.New("server not installed")
	// ErrNotReady is returned when a server did not answer within Options.ReadyTimeout or ended before it did.
	ErrNotReady = errors.New("server did not become ready")
	// ErrNoCluster is returned where several nodes of a broker are asked for and cannot be had.
	ErrNoCluster = errors.New("no cluster to be had")
	// ErrUnknownService is returned for a name that the stack does not hold.
	ErrUnknownService = errors.New("unknown service")
	// ErrUnavailable is returned by Choose when no source is usable; the text says what to do.
	ErrUnavailable = errors.New("no servers are available")
	// ErrAlreadyUp is returned when a registered stack runs already.
	ErrAlreadyUp = errors.New("a stack is already up")
)

// Options says what to start. The zero value asks for the default services from whichever source serves.
type Options struct {
	Services     []string      // names from AllServices; empty means DefaultServices
	Nodes        int           // of RabbitMQ, JetStream and Kafka, up to MaxNodes; 0 means 1. Several form a cluster, which compose does not offer
	Fsync        bool          // JetStream and Kafka have a message on disk before they confirm it
	Source       Source        // SourceAuto by default
	Root         string        // directory of a stack root, which is only read; empty means the one in WorkDir. Ignored if Source is another
	ReadyTimeout time.Duration // bound for each server's readiness; 0 means two minutes
	Progress     io.Writer     // one line for each step; nil means silent

	// KafkaTuning replaces the tuning in kafka.properties, for tests against other server settings; "" keeps it. Only Start uses it.
	KafkaTuning string
}

// rabbitTool is RabbitMQ's administration tool.
const rabbitTool = "rabbitmqctl"

// The limits with which RabbitMQ is started, so that whoever changes them can put them back. They are read by its configuration
// and as Erlang.
const (
	memoryWatermark = "0.6"      // of the machine's memory
	diskFreeLimit   = "50000000" // bytes
)

// Addresses says where a stack's servers listen. All are on loopback; the URIs carry credentials, so show them through
// Redacted only. A service that was not asked for has an empty address.
type Addresses struct {
	AMQP       string `json:"amqp,omitempty"`        // amqp://user:password@127.0.0.1:port/
	Management string `json:"management,omitempty"`  // http://user:password@127.0.0.1:port
	JetStream  string `json:"jetstream,omitempty"`   // nats://user:password@127.0.0.1:port
	Kafka      string `json:"kafka,omitempty"`       // kafka://user:password@127.0.0.1:port, for SASL's PLAIN without TLS
	SQS        string `json:"sqs,omitempty"`         // sqs+http://127.0.0.1:port, where any key will do
	Postgres   string `json:"postgres,omitempty"`    // postgres://user:password@127.0.0.1:port/postgres
	Prometheus string `json:"prometheus,omitempty"`  // http://127.0.0.1:port
	TargetsDir string `json:"targets_dir,omitempty"` // folder that Prometheus reads targets from (file_sd JSON)
	Nodes      []Node `json:"nodes,omitempty"`       // of clusters, whose first ones the fields above lead to; none for single servers

	Synced []string `json:"synced,omitempty"` // services that were told to have a message on disk before they confirm it
}

// Of returns the addresses of a broker, by the name of its service, and those of its management API, the first node's first; none where it was not
// asked for.
func (a Addresses) Of(service string) (messages, management []string) {
	for _, n := range a.NodesOf(service) {
		messages = append(messages, cmp.Or(n.AMQP, n.JetStream, n.Kafka))
		if n.Management != "" {
			management = append(management, n.Management)
		}
	}
	if single := map[string]string{RabbitMQ: a.AMQP, JetStream: a.JetStream, Kafka: a.Kafka, SQS: a.SQS}[service]; messages == nil && single != "" {
		messages = []string{single}
		if service == RabbitMQ {
			management = []string{a.Management}
		}
	}
	return messages, management
}

// add notes where a service listens: at its port for messages or queries, and that of its management API where it has one.
func (a *Addresses) add(service, password string, ports ...int) {
	host := func(i int) string { return "127.0.0.1:" + strconv.Itoa(ports[i]) }
	address := func(scheme, path string, i int) string {
		return (&url.URL{Scheme: scheme, User: url.UserPassword(userName, password), Host: host(i), Path: path}).String()
	}
	switch service {
	case RabbitMQ:
		a.AMQP, a.Management = address("amqp", "/", 0), address("http", "", 1)
	case JetStream:
		a.JetStream = address("nats", "", 0)
	case Kafka:
		a.Kafka = address("kafka", "", 0)
	case SQS:
		a.SQS = "sqs+http://" + host(0)
	case PostgreSQL:
		a.Postgres = address("postgres", "/postgres", 0) + "?sslmode=disable"
	case Prometheus:
		a.Prometheus = "http://" + host(0)
	}
}

// Redacted returns the addresses with every password replaced, for people and files.
func (a Addresses) Redacted() Addresses {
	a.AMQP, a.Management, a.Postgres = redact(a.AMQP), redact(a.Management), redact(a.Postgres)
	a.JetStream, a.Kafka = redact(a.JetStream), redact(a.Kafka)
	a.Nodes = slices.Clone(a.Nodes)
	for i := range a.Nodes {
		n := &a.Nodes[i]
		n.AMQP, n.Management, n.JetStream, n.Kafka = redact(n.AMQP), redact(n.Management), redact(n.JetStream), redact(n.Kafka)
	}
	return a
}

// redact replaces the password of a URI; what cannot be parsed is hidden altogether.
func redact(uri string) string {
	if uri == "" {
		return ""
	}
	u, err := url.Parse(uri)
	if err != nil {
		return "(hidden)"
	}
	return u.Redacted()
}

// Control is a running stack as a run sees it: *Stack, a stack under a detached supervisor, and docker compose all
// implement it. Methods are safe for use by several goroutines; operations on one service are carried out one by one.
type Control interface {
	// Eval evaluates Erlang expressions, which end with a full stop, at a node of RabbitMQ, and returns when that has gone well. Any
	// other service returns errors.ErrUnsupported.
	Eval(ctx context.Context, service, expressions string) error
	// Hold brings a service into trouble, such as frozen, and returns when it is there. The trouble ends with the release,
	// and also when this process dies: with the servers, where these are its own, else by the stack's supervisor. ctx
	// bounds the beginning alone. ErrUnknownDisruption means that the service cannot have it.
	Hold(ctx context.Context, service string, disruption Disruption) (Release, error)
	// Addresses returns where the services listen; stable for the life of the stack.
	Addresses() Addresses
	// LogEnds returns where each service's log ends now, for CopyLogs.
	LogEnds(ctx context.Context) map[string]string
	// CopyLogs writes one file <service>.log for each service into dir, which is made where missing: what came after such an end, or all without one.
	CopyLogs(dir string, after map[string]string) error
	// Versions returns what each server reports as its version, by service name.
	Versions() map[string]string
	// Exits tells of servers that end from now on without having been asked to. The channel is closed when ctx ends, and
	// earlier where nothing more can be heard; a listener that does not read misses some, and holds nobody up.
	Exits(ctx context.Context) <-chan Exit
}

// Status is the state of one service.
type Status struct {
	Service string `json:"service"`
	Running bool   `json:"running"`
	PID     int    `json:"pid,omitempty"` // of its keeper; 0 when stopped, and for containers
	Version string `json:"version,omitempty"`
}

func (o Options) services() []string {
	if len(o.Services) == 0 {
		return DefaultServices()
	}
	return o.Services
}

// wanted is Source, but SourceRoot where a root is named: then nothing else will do.
func (o Options) wanted() Source {
	if o.Source == SourceAuto && o.Root != "" {
		return SourceRoot
	}
	return o.Source
}

// needed lists the services that a stack must hold, each node of a cluster by its own name. Prometheus only watches the others, so beside them it is not
// missed.
func (o Options) needed() []string {
	var all []string
	for _, service := range o.services() {
		if service == Prometheus && len(o.services()) > 1 {
			continue
		}
		all = append(all, service)
		for i := 1; slices.Contains(clustered, service) && i < o.nodes(); i++ {
			all = append(all, nodeOf(service, i))
		}
	}
	return all
}

// nodes is how many nodes are asked for, of each broker that can have several.
func (o Options) nodes() int { return max(1, o.Nodes) }

func (o Options) readyTimeout() time.Duration { return cmp.Or(o.ReadyTimeout, readyTimeoutDefault) }

func (o Options) progress() io.Writer {
	if o.Progress == nil {
		return io.Discard
	}
	return o.Progress
}

// readyTimeoutDefault is far more than RabbitMQ needs: about 5 s on two idle processors, and 15 s on busy ones.
const readyTimeoutDefault = 2 * time.Minute
