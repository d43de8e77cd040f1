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
	SQS        = "sqs" // ElasticMQ, which implements the SQS protocol
	PostgreSQL = "postgres"
	Prometheus = "prometheus"
)

// AllServices lists every service, in display order. Cluster nodes are not listed separately.
func AllServices() []string { return append(Brokers(), PostgreSQL, Prometheus) }

// Brokers lists the services that are message brokers.
func Brokers() []string { return []string{RabbitMQ, JetStream, Kafka, SQS} }

// DefaultServices lists the services that start if none is specified.
func DefaultServices() []string { return []string{RabbitMQ, PostgreSQL, Prometheus} }

// optionalServices lists the services that do not start by default.
func optionalServices() []string {
	return slices.DeleteFunc(AllServices(), func(s string) bool { return slices.Contains(DefaultServices(), s) })
}

// Source is where a stack's servers come from.
type Source string

// The sources. SourceAuto, the zero value, selects the first usable one of root, host and compose.
const (
	SourceAuto    Source = ""
	SourceRoot    Source = "root"    // Debian's packages, unpacked into WorkDir
	SourceHost    Source = "host"    // programs on PATH
	SourceCompose Source = "compose" // docker compose
)

var (
	// ErrNoRoot is returned when the directory in Options.Root is invalid or lacks a server.
	ErrNoRoot = errors.New("no stack root")
	// ErrNoServers is returned when the host lacks a requested server.
	ErrNoServers = errors.New("server not installed")
	// ErrNotReady is returned when a server exits during startup, or does not respond within
	// Options.ReadyTimeout.
	ErrNotReady = errors.New("server did not become ready")
	// ErrNoCluster is returned when a multi-node cluster is required but not available.
	ErrNoCluster = errors.New("no cluster is available")
	// ErrUnknownService is returned for a service that is not in the stack.
	ErrUnknownService = errors.New("unknown service")
	// ErrUnavailable is returned by Choose when no source is usable; the text says what to do.
	ErrUnavailable = errors.New("no servers are available")
	// ErrAlreadyUp is returned when another supervisor is already running a stack.
	ErrAlreadyUp = errors.New("a stack is already up")
)

// Options configure a stack. The zero value starts the default services from the first usable
// source.
type Options struct {
	Services     []string      // names from AllServices; empty means DefaultServices
	Nodes        int           // cluster size of RabbitMQ, JetStream and Kafka, up to MaxNodes; 0 means 1. Compose supports only 1
	Fsync        bool          // JetStream and Kafka fsync a message before they confirm it
	NoDecoding   bool          // PostgreSQL has neither logical decoding nor pg_stat_statements, which only a user's service needs. Compose ignores it
	Source       Source        // SourceAuto by default
	Root         string        // directory with installed servers, which is only read; empty means the one in WorkDir. Only for SourceRoot
	ReadyTimeout time.Duration // per server; 0 means two minutes
	Progress     io.Writer     // one line for each step; nil means silent

	// OptionalPrometheus leaves Prometheus out if the source lacks it. Empty Services imply it.
	OptionalPrometheus bool

	// ForService lets a user's service create what default servers allow: Kafka topics by their first
	// use, and JetStream streams in memory. With NoLogin, both accept clients without a login, and
	// Kafka accepts no others. Compose ignores both.
	ForService, NoLogin bool

	// KafkaTuning replaces the "# Tuning." section of kafka.properties, for tests against other
	// server settings; "" keeps that section. StartCompose ignores it.
	KafkaTuning string
}

// rabbitTool is RabbitMQ's administration tool.
const rabbitTool = "rabbitmqctl"

// RabbitMQ's initial limits, which are restored after an alarm. They are valid both in its
// configuration and as Erlang terms.
const (
	memoryWatermark = "0.6"      // fraction of the machine's memory
	diskFreeLimit   = "50000000" // bytes
)

// Addresses holds where a stack's servers listen, all on loopback. The URIs contain credentials, so
// show them only through Redacted. A service that was not requested has an empty address.
type Addresses struct {
	AMQP       string `json:"amqp,omitempty"`       // amqp://user:password@127.0.0.1:port/
	Management string `json:"management,omitempty"` // http://user:password@127.0.0.1:port
	JetStream  string `json:"jetstream,omitempty"`  // nats://user:password@127.0.0.1:port
	Kafka      string `json:"kafka,omitempty"`      // kafka://user:password@127.0.0.1:port, SASL/PLAIN without TLS
	SQS        string `json:"sqs,omitempty"`        // sqs+http://127.0.0.1:port; accepts any key
	Postgres   string `json:"postgres,omitempty"`   // postgres://user:password@127.0.0.1:port/postgres
	Prometheus string `json:"prometheus,omitempty"` // http://127.0.0.1:port
	Nodes      []Node `json:"nodes,omitempty"`      // cluster nodes; the fields above address the first one. Empty for single servers

	Synced []string `json:"synced,omitempty"` // services configured to fsync a message before they confirm it
}

// BrokerURIs returns the client and management addresses of a broker service, in node order. Both are empty
// if the service was not requested.
func (a Addresses) BrokerURIs(service string) (client, management []string) {
	for _, n := range a.NodesOf(service) {
		client = append(client, cmp.Or(n.AMQP, n.JetStream, n.Kafka))
		if n.Management != "" {
			management = append(management, n.Management)
		}
	}
	if single := map[string]string{RabbitMQ: a.AMQP, JetStream: a.JetStream, Kafka: a.Kafka, SQS: a.SQS}[service]; client == nil && single != "" {
		client = []string{single}
		if service == RabbitMQ {
			management = []string{a.Management}
		}
	}
	return client, management
}

// add records a service's addresses. ports holds the client port, then the management port if it
// has one.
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

// Redacted returns the addresses with every password masked, for display and for files.
func (a Addresses) Redacted() Addresses {
	a.AMQP = redact(a.AMQP)
	a.Management = redact(a.Management)
	a.Postgres = redact(a.Postgres)
	a.JetStream = redact(a.JetStream)
	a.Kafka = redact(a.Kafka)
	a.Nodes = slices.Clone(a.Nodes)
	for i := range a.Nodes {
		n := &a.Nodes[i]
		n.AMQP = redact(n.AMQP)
		n.Management = redact(n.Management)
		n.JetStream = redact(n.JetStream)
		n.Kafka = redact(n.Kafka)
	}
	return a
}

// redact masks the password of a URI, or all of it if it cannot be parsed.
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

// Control is a run's interface to a running stack. *Stack, *Remote and *Compose implement it. Its
// methods are safe for concurrent use; operations on one service are serialised.
type Control interface {
	// Eval evaluates Erlang expressions, which end with a full stop, on a RabbitMQ node and waits
	// for the result. For any other service it returns errors.ErrUnsupported.
	Eval(ctx context.Context, service, expressions string) error
	// Hold applies a disruption, such as Frozen, to a service and returns when it is in effect. It
	// lasts until the returned Release is called or this process dies: then either the servers die
	// too, or the supervisor releases it. ctx bounds only the call, not the disruption.
	// ErrUnknownDisruption means that the service does not support it.
	Hold(ctx context.Context, service string, disruption Disruption) (Release, error)
	// Addresses returns where the services listen; stable for the life of the stack.
	Addresses() Addresses
	// LogEnds returns where each service's log ends now, for CopyLogs.
	LogEnds(ctx context.Context) map[string]string
	// Log returns a service's log from its position in LogEnds, or from the start for "". The caller closes it.
	Log(ctx context.Context, service, after string) (io.ReadCloser, error)
	// CopyLogs writes <service>.log for each service into dir, which it creates if needed. The map
	// after is a result of LogEnds: each file starts at its service's position, or at the beginning
	// of the log if it has none.
	CopyLogs(dir string, after map[string]string) error
	// Versions returns what each server reports as its version, by service name.
	Versions() map[string]string
	// Status returns the state of each service. With an error, the result may be partial.
	Status(ctx context.Context) ([]Status, error)
	// Occupancy returns the servers' processes, and how many runs use them.
	Occupancy(ctx context.Context) (Occupancy, error)
	// Exits reports servers that exit unexpectedly after the call. The channel is closed when ctx
	// ends, or earlier if exits cannot be observed. A slow receiver misses exits and blocks
	// nothing.
	Exits(ctx context.Context) <-chan Exit
}

// Status is the state of one service.
type Status struct {
	Service string `json:"service"`
	Running bool   `json:"running"`
	PID     int    `json:"pid,omitempty"` // process id of the server's supervisor (see child.Tree); 0 when stopped, and for containers
	Version string `json:"version,omitempty"`
	Died    string `json:"died,omitempty"` // how it exited, if nobody had stopped it
}

func (o Options) services() []string {
	if len(o.Services) == 0 {
		return DefaultServices()
	}
	return o.Services
}

// canOmitPrometheus reports whether the stack may start without the Prometheus that it asks for.
func (o Options) canOmitPrometheus() bool {
	isOneOfSeveral := len(o.Services) > 1 && slices.Contains(o.Services, Prometheus)
	return len(o.Services) == 0 || (o.OptionalPrometheus && isOneOfSeveral)
}

func (o Options) withoutPrometheus() Options {
	o.Services = slices.DeleteFunc(slices.Clone(o.services()), func(s string) bool { return s == Prometheus })
	return o
}

// requestedSource returns Source, or SourceRoot if only a root is specified.
func (o Options) requestedSource() Source {
	if o.Source == SourceAuto && o.Root != "" {
		return SourceRoot
	}
	return o.Source
}

// requiredServices lists the services that a stack must have, with each cluster node by name. Prometheus only
// monitors the others, so it is required only when requested alone.
func (o Options) requiredServices() []string {
	var required []string
	for _, service := range o.services() {
		if service == Prometheus && len(o.services()) > 1 {
			continue
		}
		required = append(required, service)
		for i := 1; slices.Contains(clusterBrokers, service) && i < o.nodes(); i++ {
			required = append(required, nodeServiceName(service, i))
		}
	}
	return required
}

// nodes returns the number of nodes for each broker that supports clusters.
func (o Options) nodes() int { return max(1, o.Nodes) }

func (o Options) readyTimeout() time.Duration { return cmp.Or(o.ReadyTimeout, readyTimeoutDefault) }

func (o Options) progress() io.Writer {
	if o.Progress == nil {
		return io.Discard
	}
	return o.Progress
}

// readyTimeoutDefault is far more than RabbitMQ needs: about 5 s on two idle CPUs, and 15 s on busy
// ones.
const readyTimeoutDefault = 2 * time.Minute
