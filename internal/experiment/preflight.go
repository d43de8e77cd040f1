package experiment

import (
	"cmp"
	"context"
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/open"
	"spillway/internal/broker/topology"
	"spillway/internal/experiment/injector"
	"spillway/internal/fault"
	"spillway/internal/input/address"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/internal/stack"
	"spillway/workers/inbox"
)

// schemaPrefix starts the name of every schema of a run, so that leftovers are found.
const schemaPrefix = "spillway_"

// connsBesideHandlers are the pool's connections beyond one for each handler: statistics, audit and the fault's ping.
const connsBesideHandlers = 3

// DatabaseConnections returns how many connections to the database a run of the profile opens at most.
func DatabaseConnections(p *profile.Profile) int {
	if !p.NeedsDatabase() {
		return 0
	}
	const sampler = 1 // of wait events, outside any pool
	return pooledConnections(p) + sampler
}

// pooledConnections returns how many of them are in pools.
func pooledConnections(p *profile.Profile) int {
	if n := p.Workers.Processes; n > 0 {
		return n*handlersConnections(p) + connsBesideHandlers
	}
	return handlersConnections(p) + connsBesideHandlers
}

// handlersConnections returns how many connections the handlers of one process use at most.
func handlersConnections(p *profile.Profile) int {
	if p.Workers.PoolSize > 0 {
		return p.Workers.PoolSize
	}
	if p.Inbox.Strategy == inbox.StrategyBatch { // handlers wait for a lane, and only lanes work on the database
		return p.Inbox.Batch.Lanes
	}
	n := max(1, p.Workers.Processes)
	return (max(p.Workers.Count, p.Workers.Scale.Max) + n - 1) / n * p.Workers.Concurrency
}

// preflight finds everything that would keep the run from its load, before anything is made on a server.
func (r *run) preflight(ctx context.Context) error {
	if r.o.Profile.Load.Backlog > 0 && r.o.Instances.Load+r.o.Instances.Work > 0 {
		return environment("load.backlog is not supported with load or work instances; run it in one instance")
	}
	if err := r.makeDir(); err != nil {
		return err
	}
	if err := r.connect(ctx); err != nil { // after the folder: it is the cheaper question
		return err
	}
	return r.makePlan(ctx)
}

// makePlan makes the plan of the queues, as this broker can have them.
func (r *run) makePlan(ctx context.Context) error { return r.system().makePlan(ctx, r) }

// connect connects to the servers, so that what is wrong with them is said in one sentence before anything is made.
func (r *servers) connect(ctx context.Context) error {
	if err := r.checkEffect(); err != nil {
		return err
	}
	var err error
	if r.brokerLink, err = injector.NewLink(ctx, r.o.Profile, profile.TargetBroker); err != nil {
		return err
	}
	if r.databaseLink, err = injector.NewLink(ctx, r.o.Profile, profile.TargetDatabase); err != nil {
		return err
	}
	if r.broker, err = r.openBroker(); err != nil {
		return err
	}
	if err := r.checkHosts(); err != nil {
		return err
	}
	if r.product, r.brokerAt, err = r.broker.About(ctx); err != nil {
		return environment("broker: %w", err)
	}
	if err := r.checkNodes(ctx); err != nil {
		return err
	}
	r.warnOtherRuns(ctx)
	r.db, err = r.openDatabase(ctx)
	return err
}

// manyOthers is from how many other runs with queues on a run says so: twenty idle ones took 5 % of a processor (RabbitMQ 4.3.6).
const manyOthers = 20

// warnOtherRuns says what else the broker has to look after, since runs that fail leave theirs to be looked at.
func (r *servers) warnOtherRuns(ctx context.Context) {
	if !r.o.Servers.Persistent {
		return
	}
	others, err := r.broker.Runs(ctx)
	if err == nil && others >= manyOthers { // an error will show where it matters
		r.say("the broker has the queues of %d other runs, which take processor time from this one; `spillway doctor --clean` removes those that nobody uses", others)
	}
}

// checkNodes refuses a cluster that is smaller than the profile needs.
func (r *servers) checkNodes(ctx context.Context) error {
	need := r.o.Profile.Topology.Nodes
	if need <= 1 {
		return nil
	}
	nodes, err := r.broker.Nodes(ctx)
	if err != nil {
		return environment("how many nodes the broker has is not known: %w", err)
	}
	if nodes < need {
		return environment("%w: the broker has %d of the %d nodes that topology.nodes asks for; leave its address out, or start a cluster with `%s`",
			fault.ErrUnavailable, nodes, need, stack.StartCluster(cmp.Or(r.o.Profile.Broker, stack.RabbitMQ), need))
	}
	return nil
}

func (r *servers) openBroker() (admin.Broker, error) {
	b, err := open.Broker(r.brokerAddress())
	if err != nil {
		return nil, environment("broker: %w", err)
	}
	return b, nil
}

// brokerAddress returns how the run reaches its broker, through the link that faults of the network need.
func (r *servers) brokerAddress() open.Address {
	a := r.o.Servers.Broker.For(r.o.Profile, r.o.RunID, r.prefix())
	if r.brokerLink != nil {
		a.Dial = r.brokerLink.Dial
	}
	return a
}

// checkHosts refuses to load a machine that was not named on purpose.
func (r *servers) checkHosts() error {
	messages, others := r.broker.Hosts()
	hosts := slices.Concat(messages, others)
	if r.o.Profile.NeedsDatabase() {
		database, err := postgres.Hosts(r.o.Servers.Postgres)
		if err != nil {
			return environment("database: %w", err)
		}
		if len(database) == 0 && r.databaseLink != nil {
			return environment("delays and faults of the network at the database: %w: its address names a Unix socket, and no network is in between; name a host", fault.ErrUnavailable)
		}
		hosts = append(hosts, database...)
	}
	return CheckHosts(hosts, r.o.AllowHosts)
}

// CheckHosts refuses the first host that is not this machine and was not named on purpose; the error wraps ErrEnvironment.
func CheckHosts(hosts, allowed []string) error {
	for _, host := range hosts {
		if !address.IsLoopback(host) && !slices.Contains(allowed, host) {
			return environment("host %q is not on this machine; a load test can stop a server that others use: "+
				"give --allow-host %s if you mean it", host, host)
		}
	}
	return nil
}

func (r *servers) topologySettings() topology.Settings {
	s := settings.Topology(r.o.Profile)
	s.Prefix = r.prefix()
	return s
}

// prefix returns what the names start with: with isolation by prefix and none given, the run's own.
func (r *servers) prefix() string {
	t := &r.o.Profile.Topology
	if t.Isolation == "prefix" && t.Prefix == "" {
		return "spillway-" + r.o.RunID
	}
	return t.Prefix
}
