package sut

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/broker/topology"
	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/commits"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/publishes"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/internal/sut/process"
	"spillway/internal/sys/address"
	"spillway/internal/traffic"
	"spillway/internal/validate/orders"
	"spillway/internal/validate/values"
)

// Env is what a run provides to its system: the settings and the servers. The run fills in the
// later fields as it connects and provisions.
type Env struct {
	Profile    *profile.Profile
	RunID      string
	Version    string
	Files      traffic.Files     // files that the profile refers to
	Checkout   *process.Checkout // see run.Options
	AllowHosts []string          // non-loopback hosts that may receive load
	Unobserved bool              // ledger, recorders and metrics are disabled
	Log        lifecycle.Log
	Redact     func(text string) string // masks secrets
	// DatabaseLog opens what the stack's PostgreSQL has logged during the run.
	DatabaseLog func() (io.ReadCloser, error)

	BrokerAddress drivers.Address // as the user gave it
	PostgresURI   string
	OwnDatabase   bool // spillway has started that server
	Temporary     bool // every server was started for this command

	// These connect the run of a drill to its reference runs, and are zero otherwise. See run.Options.
	WritePairing  *commits.Pairing
	EffectPairing *completion.Pairing
	EventPairing  *publishes.Pairing
	Reference     *orders.Reference
	Outputs       admin.Outputs
	JobLimit      time.Duration // how long a service may take for work that it has stored; 0 is no limit

	// These are for the runs of a gate, and are zero otherwise. See run.Options.
	IsGatePair bool // the run is one of a gate's pair
	Counts     bool // the gate judges the work that the service does for each message
	KeepValues func(runID string, run *values.Run)
	Ignoring   *completion.Ignoring

	AwaitInstances bool // see run.Options

	BrokerLink, DatabaseLink *fault.Link // proxies that inject network faults; nil unless a fault or network delay needs them

	Broker        admin.Broker
	Product       string
	BrokerVersion string
	WithoutAPI    error // why the run does without the management API, although its profile allows it; or nil
	DB            Database
	Plan          *topology.Plan
	Namespace     admin.Namespace // the run's resources on the broker
	DeclaredAt    time.Time       // when the queues were declared
}

// Logf writes a notice.
func (e *Env) Logf(format string, args ...any) { e.Log(lifecycle.Notice, fmt.Sprintf(format, args...)) }

// Stepf writes a routine line.
func (e *Env) Stepf(format string, args ...any) {
	e.Log(lifecycle.Routine, fmt.Sprintf(format, args...))
}

// RunAddress returns the broker's address, dialling through the fault proxy if there is one.
func (e *Env) RunAddress() drivers.Address {
	a := e.BrokerAddress.ForRun(e.Profile, e.RunID, e.Prefix())
	if e.BrokerLink != nil {
		a.Dial = e.BrokerLink.Dial
	}
	return a
}

// TopologySettings returns the settings of the queues of the built-in workers.
func (e *Env) TopologySettings() topology.Settings {
	s := settings.Topology(e.Profile)
	s.Prefix = e.Prefix()
	return s
}

// Prefix returns the prefix of queue and exchange names. With isolation by prefix, it defaults to
// one derived from the run id.
func (e *Env) Prefix() string {
	t := &e.Profile.Topology
	if t.Isolation == "prefix" && t.Prefix == "" {
		return "spillway-" + e.RunID
	}
	return t.Prefix
}

// DatabaseConfig returns the connection settings for the run's database.
func (e *Env) DatabaseConfig(schema string, conns int, name string) postgres.Config {
	c := postgres.Config{URI: e.PostgresURI, Schema: schema, MaxConns: conns, ApplicationName: name}
	if e.DatabaseLink != nil {
		c.Dial = e.DatabaseLink.Dial
	}
	return c
}

// ReadyDepths polls the number of ready messages in every queue. On RabbitMQ it uses passive
// declares, which are exact, whereas the management API's statistics are seconds old.
func (e *Env) ReadyDepths(ctx context.Context) (map[string]int, error) {
	return admin.ReadyCounts(ctx, e.Namespace, slices.Concat(e.Plan.QueueNames(), e.Plan.ClassQueues))
}

// ReadyInPlan returns the number of ready messages in the plan's work queues and retry tiers.
func (e *Env) ReadyInPlan(ctx context.Context) (total int, err error) {
	ready, err := e.ReadyDepths(ctx)
	delete(ready, e.Plan.Parking)
	delete(ready, e.Plan.EventsQueue)
	for _, n := range ready {
		total += n
	}
	return total, err
}

// databaseTimeout bounds the wait for a database that is recovering from a fault.
const databaseTimeout = 30 * time.Second

// AwaitDatabase waits until the database responds, and returns the last error if it does not.
func (e *Env) AwaitDatabase(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, databaseTimeout)
	defer cancel()
	for {
		err := e.DB.Ping(ctx)
		if err == nil || errors.Is(err, ErrNoDatabase) || !broker.Wait(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

// ReadyIn returns a function that polls the number of ready messages in a queue.
func ReadyIn(namespace admin.Namespace, queue string) func(context.Context) (int, error) {
	return func(ctx context.Context) (int, error) {
		depth, err := namespace.Depth(ctx, queue)
		return depth.Ready, err
	}
}

// ErrEnvironment marks errors that prevent a run from starting although the profile is valid: a
// server that is unreachable or too old, a failed login or missing permission, an unwritable
// results directory, or a fault that this machine cannot inject.
var ErrEnvironment = errors.New("environment")

// environmentError matches ErrEnvironment without adding to the message, which is written for the
// user.
type environmentError struct{ error }

func (e environmentError) Unwrap() []error { return []error{ErrEnvironment, e.error} }

// Errorf returns an error that wraps ErrEnvironment.
func Errorf(format string, args ...any) error {
	return environmentError{fmt.Errorf(format, args...)}
}

// ErrInstanceExits is wrapped by System.Start if Env.AwaitInstances is set, and an instance keeps exiting.
var ErrInstanceExits = errors.New("an instance exited twice before it consumed")

// CheckHosts returns an error for the first host that is neither loopback nor in allowed. The error
// wraps ErrEnvironment.
func CheckHosts(hosts, allowed []string) error {
	for _, host := range hosts {
		if !address.IsLoopback(host) && !slices.Contains(allowed, host) {
			return Errorf("host %q is not on this machine, and a load test can take down a shared server; "+
				"pass --allow-host %s to confirm", host, host)
		}
	}
	return nil
}
