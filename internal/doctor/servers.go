package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/fault"
	"spillway/internal/fault/injector"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/run"
	"spillway/internal/run/instances"
	"spillway/internal/run/serverset"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/builtin"
)

// diagnosis collects the doctor's checks. It is not safe for concurrent use.
type diagnosis struct {
	spec    *serverset.Spec
	profile *profile.Profile
	checks  []Check

	source        *stack.Candidate // where a run would get local servers; nil if no source is usable
	started       *stack.Selection // servers started for the checks, or nil
	disruptionErr error            // why faults cannot be injected into the started servers, or nil
	servers       run.Servers
	broker        admin.Broker // nil if there is no broker to check
	db            *postgres.DB // nil if there is no database to check
}

func (d *diagnosis) addChecks(checks ...Check) { d.checks = append(d.checks, checks...) }

func (d *diagnosis) close() {
	if d.db != nil {
		d.db.Close()
	}
	if d.broker != nil {
		d.broker.Close()
	}
	if d.started != nil {
		_ = serverset.CloseStack(d.started) // the next start of a stack removes what is left
	}
}

// runChecks returns an error only if it cannot query the stack.
func (d *diagnosis) runChecks(ctx context.Context) error {
	needed := d.spec.Missing(d.profile)
	d.checkSources(ctx, needed)
	if err := d.provideLocalServers(ctx, needed); err != nil {
		return err
	}
	var err error
	if len(d.servers.Broker.URIs) > 0 {
		if d.broker, err = d.spec.OpenBroker(d.servers.Broker.ForRun(d.profile, "", "")); err != nil {
			d.addChecks(requiredCheck("broker", "address", false, err.Error(), ""))
		}
	}
	if err == nil && d.hostsAllowed() {
		d.checkBroker(ctx)
		d.checkDatabase(ctx)
	} else {
		d.broker = nil // keeps findLeftovers from contacting it
	}
	d.checkFaults()
	d.checkHost(ctx)
	return nil
}

// hostsAllowed applies the --allow-host rule of a run. Nothing is sent to a host that it rejects.
func (d *diagnosis) hostsAllowed() bool {
	var hosts []string
	if d.broker != nil {
		messages, others := d.broker.Hosts()
		hosts = slices.Concat(messages, others)
	}
	if d.servers.Postgres != "" {
		database, err := postgres.Hosts(d.servers.Postgres)
		if err != nil {
			d.addChecks(requiredCheck("database", "address", false, err.Error(), "correct "+d.spec.Origin("postgres")))
			return false
		}
		hosts = append(hosts, database...)
	}
	err := sut.CheckHosts(hosts, d.spec.AllowHosts)
	if err != nil {
		d.addChecks(requiredCheck("servers", "hosts", false, err.Error(), ""))
	}
	return err == nil
}

func (d *diagnosis) checkBroker(ctx context.Context) {
	if d.broker == nil {
		return
	}
	for _, c := range d.broker.Check(ctx) {
		d.addChecks(requiredCheck("broker", c.Name, c.OK, c.Detail, c.Fix).requiredIf(!c.Optional))
	}
}

// checkBrokerLimits checks a broker that the user has given. Those that spillway starts have no limits.
func (d *diagnosis) checkBrokerLimits(ctx context.Context, runID string) {
	b, hasLimits := d.broker.(admin.LimitTester)
	if !hasLimits || !d.spec.HasBroker() || d.hasFailed("broker") {
		return
	}

	c := b.TestLimits(ctx, runID, run.BrokerConnections(d.profile))
	d.addChecks(requiredCheck("broker", c.Name, c.OK, c.Detail, c.Fix))
}

func (d *diagnosis) checkDatabase(ctx context.Context) {
	if d.servers.Postgres == "" || !d.profile.NeedsDatabase() {
		return
	}
	var err error
	d.db, err = postgres.Open(ctx, postgres.Config{
		URI: d.servers.Postgres, MaxConns: builtin.DatabaseConnections(d.profile), ApplicationName: "spillway doctor",
	})
	if err != nil {
		d.addChecks(requiredCheck("database", "answers", false, err.Error(), ""))
		return
	}
	for _, c := range d.db.Doctor(ctx) {
		d.addChecks(requiredCheck("database", c.Name, c.OK, c.Detail, c.Fix))
	}
}

// checkFaults checks which faults are available. Those in the profile are required.
func (d *diagnosis) checkFaults() {
	for _, kind := range profile.FaultKinds() {
		planned := slices.ContainsFunc(d.profile.Faults, func(f profile.Fault) bool { return f.Kind == kind.Name })
		switch err := d.faultAvailable(kind); {
		case err != nil:
			d.addChecks(requiredCheck("faults", kind.Name, false, err.Error(), "").requiredIf(planned))
		case d.isReplaced(kind):
			d.addChecks(Check{"faults", kind.Name, Note, profile.ResetNote, ""})
		case kind.Server != "" && d.servers.Control == nil:
			d.addChecks(Check{"faults", kind.Name, Note, "not checked, since no server was started", ""})
		default:
			d.addChecks(requiredCheck("faults", kind.Name, true, "can be injected, with this effect: "+kind.Doc, ""))
		}
	}
}

var (
	errCannotStartServers = errors.New("spillway cannot start servers on this machine")
	errNoCluster          = errors.New("needs a cluster, but containers run a single node; use --source root or host")
	errSmallStack         = errors.New("needs a cluster; stop the running stack and start one")
)

func (d *diagnosis) faultAvailable(kind profile.FaultKind) error {
	external := map[string]bool{"": false, stack.PostgreSQL: d.spec.HasDatabase(), stack.RabbitMQ: d.spec.HasBroker()}[kind.Server]
	unsupported := injector.Unsupported(d.profile, profile.Fault{Kind: kind.Name})
	switch {
	case unsupported != "":
		return fault.Unavailable(unsupported)
	case kind.Name == profile.FaultCloseConnections && !d.canCloseConnections():
		return fault.Unavailable(injector.CannotCloseConnections)
	case kind.Server == "":
		return nil
	case d.isReplaced(kind):
		_, err := d.spec.External.Adapt(d.profile, instances.Config{})
		return err
	case external:
		return fault.Unavailable(injector.ExternalServerReason(d.serviceOf(kind)))
	case d.servers.Control == nil && d.source == nil: // a run could not start servers either
		return errCannotStartServers
	case d.disruptionErr != nil:
		return d.disruptionErr
	default:
		return d.clusterAvailable(kind.MinNodes)
	}
}

// isReplaced reports whether a run would inject another fault instead; see run.Servers.Adapt.
func (d *diagnosis) isReplaced(kind profile.FaultKind) bool {
	return kind.Name == profile.FaultPostgresStop && d.spec.HasDatabase()
}

// canCloseConnections reports whether a run could make the broker close its connections. A broker that is not
// running yet will be a local one, which can.
func (d *diagnosis) canCloseConnections() bool {
	if d.broker == nil || (d.servers.Control != nil && !d.spec.HasBroker()) {
		return true
	}
	return d.broker.Attach("").ConnectionCloser(nil, nil) != nil
}

// serviceOf returns the server that a fault targets.
func (d *diagnosis) serviceOf(kind profile.FaultKind) string {
	if kind.Server == stack.RabbitMQ {
		return d.profile.Broker
	}
	return kind.Server
}

// clusterAvailable checks that the running stack, or the one that a run would start, can have that
// many nodes.
func (d *diagnosis) clusterAvailable(nodes int) error {
	switch attached := d.servers.Control != nil && d.started == nil; {
	case nodes <= 1:
		return nil
	case !attached && !d.source.SupportsCluster():
		return errNoCluster
	case attached && len(d.servers.Control.Addresses().NodesOf(d.profile.Broker)) < nodes:
		return fmt.Errorf("%w with `%s`", errSmallStack, stack.ClusterCommand(d.profile.Broker, nodes))
	default:
		return nil
	}
}
