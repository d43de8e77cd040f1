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

// schemaPrefix is the name prefix of every run's schema, by which leftovers are found.
const schemaPrefix = "spillway_"

// overheadConnections are the pool's connections beyond one per handler: for statistics, the audit
// and fault pings.
const overheadConnections = 3

// DatabaseConnections returns the maximum number of database connections that a run of the profile
// opens.
func DatabaseConnections(p *profile.Profile) int {
	if !p.NeedsDatabase() {
		return 0
	}
	const sampler = 1 // the connection that samples wait events, outside any pool
	return pooledConnections(p) + sampler
}

// pooledConnections returns the total size of the run's connection pools.
func pooledConnections(p *profile.Profile) int {
	if n := p.Workers.Processes; n > 0 {
		return n*handlerConnections(p) + overheadConnections
	}
	return handlerConnections(p) + overheadConnections
}

// handlerConnections returns the maximum number of connections that the handlers of one process
// use.
func handlerConnections(p *profile.Profile) int {
	if p.Workers.PoolSize > 0 {
		return p.Workers.PoolSize
	}
	if p.Inbox.Strategy == inbox.StrategyBatch { // only the batch writers (lanes) use the database
		return p.Inbox.Batch.Lanes
	}
	n := max(1, p.Workers.Processes)
	return (max(p.Workers.Count, p.Workers.Scale.Max) + n - 1) / n * p.Workers.Concurrency
}

// preflight checks everything that could prevent the run, before anything is created on a server.
func (r *run) preflight(ctx context.Context) error {
	if r.opts.Profile.Load.Backlog > 0 && r.opts.Instances.Load+r.opts.Instances.Work > 0 {
		return environmentErrorf("load.backlog is not supported with load or work instances; run it in one instance")
	}
	if err := r.makeDir(); err != nil {
		return err
	}
	if err := r.connect(ctx); err != nil { // after makeDir, which is the cheaper check
		return err
	}
	return r.makePlan(ctx)
}

// makePlan plans the queues for this broker.
func (r *run) makePlan(ctx context.Context) error { return r.system().makePlan(ctx, r) }

// connect connects to the servers and checks them, so that a problem is reported clearly before
// anything is created.
func (srv *servers) connect(ctx context.Context) error {
	if err := srv.checkEffect(); err != nil {
		return err
	}
	var err error
	if srv.brokerLink, err = injector.NewLink(ctx, srv.opts.Profile, profile.TargetBroker); err != nil {
		return err
	}
	if srv.databaseLink, err = injector.NewLink(ctx, srv.opts.Profile, profile.TargetDatabase); err != nil {
		return err
	}
	if srv.broker, err = srv.openBroker(); err != nil {
		return err
	}
	if err := srv.checkHosts(); err != nil {
		return err
	}
	if srv.product, srv.brokerVersion, err = srv.broker.ServerInfo(ctx); err != nil {
		return environmentErrorf("broker: %w", err)
	}
	if err := srv.checkNodes(ctx); err != nil {
		return err
	}
	srv.warnOtherRuns(ctx)
	srv.db, err = srv.openDatabase(ctx)
	return err
}

// manyOtherRuns is the number of other runs on the broker that triggers a warning. Twenty idle runs
// used 5 % of a CPU (RabbitMQ 4.3.6).
const manyOtherRuns = 20

// warnOtherRuns warns if the broker holds the queues of many other runs. They accumulate because
// failed runs are kept for inspection.
func (srv *servers) warnOtherRuns(ctx context.Context) {
	if !srv.opts.Servers.Persistent {
		return
	}
	others, err := srv.broker.Runs(ctx)
	if err == nil && others >= manyOtherRuns { // an error is ignored: if it matters, a later step reports it
		srv.logf("the broker has the queues of %d other runs, which cost it CPU time; `spillway doctor --clean` removes the unused ones", others)
	}
}

// checkNodes rejects a cluster that is smaller than the profile needs.
func (srv *servers) checkNodes(ctx context.Context) error {
	need := srv.opts.Profile.Topology.Nodes
	if need <= 1 {
		return nil
	}
	nodes, err := srv.broker.Nodes(ctx)
	if err != nil {
		return environmentErrorf("count the broker's nodes: %w", err)
	}
	if nodes < need {
		return environmentErrorf("%w: the broker has %d of the %d nodes that topology.nodes requires; omit its address, or start a cluster with `%s`",
			fault.ErrUnavailable, nodes, need, stack.ClusterCommand(cmp.Or(srv.opts.Profile.Broker, stack.RabbitMQ), need))
	}
	return nil
}

func (srv *servers) openBroker() (admin.Broker, error) {
	b, err := open.Broker(srv.brokerAddress())
	if err != nil {
		return nil, environmentErrorf("broker: %w", err)
	}
	return b, nil
}

// brokerAddress returns the broker's address, dialling through the fault proxy if there is one.
func (srv *servers) brokerAddress() open.Address {
	a := srv.opts.Servers.Broker.ForRun(srv.opts.Profile, srv.opts.RunID, srv.prefix())
	if srv.brokerLink != nil {
		a.Dial = srv.brokerLink.Dial
	}
	return a
}

// checkHosts rejects remote servers that were not explicitly allowed.
func (srv *servers) checkHosts() error {
	messageHosts, otherHosts := srv.broker.Hosts()
	hosts := slices.Concat(messageHosts, otherHosts)
	if srv.opts.Profile.NeedsDatabase() {
		database, err := postgres.Hosts(srv.opts.Servers.Postgres)
		if err != nil {
			return environmentErrorf("database: %w", err)
		}
		if len(database) == 0 && srv.databaseLink != nil {
			return environmentErrorf("network delays and faults at the database: %w: its address is a Unix socket; specify a TCP host", fault.ErrUnavailable)
		}
		hosts = append(hosts, database...)
	}
	return CheckHosts(hosts, srv.opts.AllowHosts)
}

// CheckHosts returns an error for the first host that is neither loopback nor in allowed. The error
// wraps ErrEnvironment.
func CheckHosts(hosts, allowed []string) error {
	for _, host := range hosts {
		if !address.IsLoopback(host) && !slices.Contains(allowed, host) {
			return environmentErrorf("host %q is not on this machine, and a load test can take down a shared server; "+
				"pass --allow-host %s to confirm", host, host)
		}
	}
	return nil
}

func (srv *servers) topologySettings() topology.Settings {
	s := settings.Topology(srv.opts.Profile)
	s.Prefix = srv.prefix()
	return s
}

// prefix returns the prefix of queue and exchange names. With isolation by prefix, it defaults to
// one derived from the run id.
func (srv *servers) prefix() string {
	t := &srv.opts.Profile.Topology
	if t.Isolation == "prefix" && t.Prefix == "" {
		return "spillway-" + srv.opts.RunID
	}
	return t.Prefix
}
