package run

import (
	"cmp"
	"context"
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/fault"
	"spillway/internal/fault/injector"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/builtin"
	"spillway/internal/sut/userservice"
)

// preflight checks everything that could prevent the run, before anything is created on a server.
func (r *run) preflight(ctx context.Context) error {
	if r.Profile.Load.TotalBacklog() > 0 && r.opts.Instances.Load+r.opts.Instances.Work > 0 {
		return sut.Errorf("load.backlog is not supported with load or work instances; run it in one instance")
	}
	if r.Profile.SendsRequests() && r.opts.Instances.Load+r.opts.Instances.Work > 0 {
		return sut.Errorf("request is not supported with load or work instances; run it in one instance")
	}
	if err := r.checkMemoryLimit(ctx); err != nil {
		return err
	}
	if err := r.makeDir(ctx); err != nil {
		return err
	}

	var err error
	if r.system, err = newSystem(&r.Env); err != nil {
		return err
	}
	if err := r.connect(ctx); err != nil { // after makeDir, which is the cheaper check
		return err
	}
	if err := r.openDatabase(ctx, r.system); err != nil {
		return err
	}

	if err := r.system.MakePlan(ctx); err != nil {
		return err
	}
	return r.checkOpenFiles(ctx)
}

// newSystem returns the system under test of a profile.
func newSystem(env *sut.Env) (sut.System, error) {
	if env.Profile.Service.Configured() {
		return userservice.New(env), nil
	}
	return builtin.New(env)
}

// connect connects to the broker and checks the servers, so that a problem is reported clearly before
// anything is created.
func (srv *servers) connect(ctx context.Context) error {
	var err error
	if srv.BrokerLink, err = injector.NewLink(ctx, srv.Profile, profile.TargetBroker); err != nil {
		return err
	}
	if srv.DatabaseLink, err = injector.NewLink(ctx, srv.Profile, profile.TargetDatabase); err != nil {
		return err
	}
	if srv.Broker, err = srv.openBroker(); err != nil {
		return err
	}

	if err := srv.checkHosts(); err != nil {
		return err
	}
	if srv.Product, srv.BrokerVersion, err = srv.Broker.ServerInfo(ctx); err != nil {
		return sut.Errorf("broker: %w", err)
	}
	if err := srv.checkAccess(ctx); err != nil {
		return err
	}
	if err := srv.checkNodes(ctx); err != nil {
		return err
	}

	srv.warnOtherRuns(ctx)
	return nil
}

// checkAccess rejects a broker whose permissions or limits do not allow the run.
func (srv *servers) checkAccess(ctx context.Context) error {
	b, ok := srv.Broker.(admin.Preflighter)
	if !ok {
		return nil
	}

	var err error
	if srv.WithoutAPI, err = b.Preflight(ctx); err != nil {
		return sut.Errorf("broker: %w", err)
	}
	if srv.WithoutAPI != nil {
		srv.Logf("going on without the management API: %v", srv.WithoutAPI)
	}
	return nil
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
	others, err := srv.Broker.Runs(ctx)
	if err == nil && others >= manyOtherRuns { // an error is ignored: if it matters, a later step reports it
		srv.Logf("the broker has the queues of %d other runs, which cost it CPU time; `spillway doctor --clean` removes the unused ones", others)
	}
}

// checkNodes rejects a cluster that is smaller than the profile needs.
func (srv *servers) checkNodes(ctx context.Context) error {
	need := srv.Profile.Topology.Nodes
	if need <= 1 {
		return nil
	}

	nodes, err := srv.Broker.Nodes(ctx)
	if err != nil {
		return sut.Errorf("count the broker's nodes: %w", err)
	}

	if nodes < need {
		return sut.Errorf("%w: the broker has %d of the %d nodes that topology.nodes requires; omit its address, or start a cluster with `%s`",
			fault.ErrUnavailable, nodes, need, stack.ClusterCommand(cmp.Or(srv.Profile.Broker, stack.RabbitMQ), need))
	}
	return nil
}

func (srv *servers) openBroker() (admin.Broker, error) {
	b, err := drivers.Broker(srv.RunAddress())
	if err != nil {
		return nil, sut.Errorf("broker: %w", err)
	}
	return b, nil
}

// checkHosts rejects remote servers that were not explicitly allowed.
func (srv *servers) checkHosts() error {
	messageHosts, otherHosts := srv.Broker.Hosts()
	hosts := slices.Concat(messageHosts, otherHosts)
	if srv.Profile.NeedsDatabase() {
		database, err := postgres.Hosts(srv.PostgresURI)
		if err != nil {
			return sut.Errorf("database: %w", err)
		}
		if len(database) == 0 && srv.DatabaseLink != nil {
			return sut.Errorf("network delays and faults at the database: %w: its address is a Unix socket; specify a TCP host", fault.ErrUnavailable)
		}
		hosts = append(hosts, database...)
	}

	return sut.CheckHosts(hosts, srv.AllowHosts)
}
