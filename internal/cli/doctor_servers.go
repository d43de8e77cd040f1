package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"spillway/internal/broker/admin"
	"spillway/internal/experiment"
	"spillway/internal/experiment/injector"
	"spillway/internal/fault"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/stack"
)

// diagnosis is what the doctor finds out. It is used by one goroutine.
type diagnosis struct {
	app     *app
	flags   serverFlags
	profile *profile.Profile
	checks  []check

	source   *stack.Candidate // that a run would take its own servers from; nil if none is usable
	started  *stack.Selection // servers that were started for the checks; nil if none were
	noFaults error            // why these cannot have faults; nil if they can
	servers  experiment.Servers
	broker   admin.Broker // nil when there is none to ask
	db       *postgres.DB // nil when there is no database to ask
}

func (d *diagnosis) add(checks ...check) { d.checks = append(d.checks, checks...) }

func (d *diagnosis) close() {
	if d.db != nil {
		d.db.Close()
	}
	if d.broker != nil {
		d.broker.Close()
	}
	if d.started != nil {
		_ = closeStack(d.started) // the next start removes what is left
	}
}

// examine fills in the checks. An error is one of use: a flag that makes no sense.
func (d *diagnosis) examine(ctx context.Context) error {
	needed := d.flags.missing(d.profile)
	d.sources(ctx, needed)
	given, err := d.app.given(d.flags, d.profile)
	if err != nil {
		return err
	}
	d.servers = given
	if err := d.ownServers(ctx, needed); err != nil {
		return err
	}
	if len(d.servers.Broker.URIs) > 0 {
		if d.broker, err = d.flags.openGiven(d.servers.Broker.For(d.profile, "", "")); err != nil {
			d.add(found("broker", "address", false, err.Error(), ""))
		}
	}
	if err == nil && d.allowed() {
		d.askBroker(ctx)
		d.askDatabase(ctx)
	} else {
		d.broker = nil // nor is anything asked later
	}
	d.faults()
	d.host(ctx)
	return nil
}

// allowed says whether every host may be touched, by the rule of a run; nothing is sent to one that may not.
func (d *diagnosis) allowed() bool {
	var hosts []string
	if d.broker != nil {
		messages, others := d.broker.Hosts()
		hosts = slices.Concat(messages, others)
	}
	if d.servers.Postgres != "" {
		database, err := postgres.Hosts(d.servers.Postgres)
		if err != nil {
			d.add(found("database", "address", false, err.Error(), "correct "+d.flags.place("postgres")))
			return false
		}
		hosts = append(hosts, database...)
	}
	err := experiment.CheckHosts(hosts, d.flags.allowHosts)
	if err != nil {
		d.add(found("servers", "hosts", false, err.Error(), ""))
	}
	return err == nil
}

func (d *diagnosis) askBroker(ctx context.Context) {
	if d.broker == nil {
		return
	}
	for _, c := range d.broker.Check(ctx) {
		d.add(found("broker", c.Name, c.OK, c.Detail, c.Fix).optional(!c.Optional))
	}
}

func (d *diagnosis) askDatabase(ctx context.Context) {
	if d.servers.Postgres == "" || !d.profile.NeedsDatabase() {
		return
	}
	var err error
	d.db, err = postgres.Open(ctx, postgres.Config{
		URI: d.servers.Postgres, MaxConns: experiment.DatabaseConnections(d.profile), ApplicationName: "spillway doctor",
	})
	if err != nil {
		d.add(found("database", "answers", false, err.Error(), ""))
		return
	}
	for _, c := range d.db.Doctor(ctx) {
		d.add(found("database", c.Name, c.OK, c.Detail, c.Fix))
	}
}

// faults lists which can be had; one that the profile has is needed.
func (d *diagnosis) faults() {
	for _, kind := range profile.FaultKinds() {
		planned := slices.ContainsFunc(d.profile.Faults, func(f profile.Fault) bool { return f.Kind == kind.Name })
		switch err := d.faultAvailable(kind); {
		case err != nil:
			d.add(found("faults", kind.Name, false, err.Error(), "").optional(planned))
		case kind.Service != "" && d.servers.Control == nil:
			d.add(check{"faults", kind.Name, checkNote, "not tried, since no server was started", ""})
		default:
			d.add(found("faults", kind.Name, true, kind.Doc, ""))
		}
	}
}

var (
	errNoServersOfOurOwn = errors.New("spillway cannot start servers on this machine")
	errNoCluster         = errors.New("it takes a cluster, and containers have a single node: use --source root or host")
	errSmallStack        = errors.New("it takes a cluster: take the stack that is up down, and start one")
)

func (d *diagnosis) faultAvailable(kind profile.FaultKind) error {
	given := map[string]bool{"": false, stack.PostgreSQL: d.flags.postgres != "", stack.RabbitMQ: len(d.flags.uris) > 0}[kind.Service]
	obstacle := injector.Unsupported(d.profile, profile.Fault{Kind: kind.Name})
	switch {
	case obstacle != "":
		return fault.Unavailable(obstacle)
	case kind.Name == profile.FaultCloseConnections && !d.canClose():
		return fault.Unavailable(injector.NoWayToClose)
	case kind.Service == "":
		return nil
	case given:
		return fault.Unavailable(injector.GivenByAddress(d.serviceOf(kind)))
	case d.servers.Control == nil && d.source == nil: // a run would start its own
		return errNoServersOfOurOwn
	case d.noFaults != nil:
		return d.noFaults
	default:
		return d.clusterAvailable(kind.Nodes)
	}
}

// canClose reports whether a run could have the broker close its connections. One that is not up yet will be ours.
func (d *diagnosis) canClose() bool {
	if d.broker == nil || d.servers.Control != nil && len(d.flags.uris) == 0 {
		return true
	}
	return d.broker.Attach("").Closer(nil, nil) != nil
}

// serviceOf returns the server that a fault breaks.
func (d *diagnosis) serviceOf(kind profile.FaultKind) string {
	if kind.Service == stack.RabbitMQ {
		return d.profile.Broker
	}
	return kind.Service
}

// clusterAvailable says whether the stack that is up, or else the one that a run would start, has so many nodes.
func (d *diagnosis) clusterAvailable(nodes int) error {
	switch attached := d.servers.Control != nil && d.started == nil; {
	case nodes <= 1:
		return nil
	case !attached && !d.source.Clusters():
		return errNoCluster
	case attached && len(d.servers.Control.Addresses().NodesOf(d.profile.Broker)) < nodes:
		return fmt.Errorf("%w with `%s`", errSmallStack, stack.StartCluster(d.profile.Broker, nodes))
	default:
		return nil
	}
}
