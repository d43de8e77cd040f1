// Package serverset provides the servers of a run. It checks the addresses that the user has given, and
// starts or attaches local servers for the others. Its errors have an exit code.
package serverset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/userservice"
)

// Spec is what the user has said about the servers for one broker.
type Spec struct {
	External   run.Servers // the given addresses with their logins; a local server takes the place of a missing one
	AllowHosts []string
	Source     stack.Source // of local servers
	Root       string

	Origin     func(flag string) string // names the flag or variable that a value came from, for errors
	TLSOrigins string                   // names those that hold TLS settings; "" if there are none
}

// HasBroker reports whether the user has given the address of a broker.
func (s *Spec) HasBroker() bool { return len(s.External.Broker.URIs) > 0 }

// HasDatabase reports whether the user has given the address of a database.
func (s *Spec) HasDatabase() bool { return s.External.Postgres != "" }

// Acquire returns the server addresses, starting local servers for those that are missing, and a
// function that stops what was started.
func (s *Spec) Acquire(ctx context.Context, p *profile.Profile, log io.Writer) (run.Servers, func() error, error) {
	stopNothing := func() error { return nil }
	external := s.External
	if err := s.CheckExternal(); err != nil {
		return external, stopNothing, err
	}
	if err := CheckRunningService(p, s.External.Broker.URIs, s.External.Postgres); err != nil {
		return external, stopNothing, err
	}
	if err := userservice.CheckStandardPorts(p, !s.HasBroker(), !s.HasDatabase()); err != nil {
		return external, stopNothing, exit.Environment(err)
	}

	needed := s.Missing(p)
	if len(needed) == 0 {
		external.Persistent = true
		return external, stopNothing, nil
	}

	chosen, err := stack.Choose(ctx, stack.Options{
		Services: needed, Nodes: p.Topology.Nodes, Source: s.Source, Root: s.Root, Progress: log, NoDecoding: !p.Service.Configured(),
		OptionalPrometheus: true, ForService: p.Hosted(), NoLogin: p.Hosted() && !p.Service.UsesBrokerLogin(),
	})
	if err != nil {
		return external, stopNothing, exit.Environment(err)
	}

	printSelection(log, chosen)
	return s.WithLocal(chosen), func() error { return CloseStack(chosen) }, nil
}

// CheckRunningService requires the server addresses if the profile measures a service that is already
// running.
func CheckRunningService(p *profile.Profile, brokerURIs []string, postgresURI string) error {
	switch {
	case !p.ServiceAlreadyRunning():
		return nil
	case len(brokerURIs) == 0:
		return exit.InvalidUsagef("the profile measures a service that is already running; give the broker that has %s with --uri",
			profile.Printable(p.Service.Queue))
	case postgresURI == "" && p.NeedsDatabase():
		return exit.InvalidUsagef("service.done.sql queries the service's database; give its address with --postgres (read-only access is enough)")
	default:
		return nil
	}
}

// CheckExternal validates the addresses before anything is started or dialled.
func (s *Spec) CheckExternal() error {
	if err := CheckSource(string(s.Source)); err != nil {
		return exit.Usage(err)
	}

	var hosts []string
	if s.HasBroker() {
		broker, err := s.OpenBroker(s.External.Broker)
		if err != nil {
			return err
		}
		defer broker.Close()
		messages, others := broker.Hosts()
		hosts = slices.Concat(messages, others)
	}

	if s.HasDatabase() {
		database, err := postgres.Hosts(s.External.Postgres)
		if err != nil {
			return exit.Usage(fmt.Errorf("%s: %w", s.Origin("postgres"), err))
		}
		hosts = append(hosts, database...)
	}

	if err := sut.CheckHosts(hosts, s.AllowHosts); err != nil {
		return exit.Environment(err)
	}
	return nil
}

// CheckSource validates --source.
func CheckSource(source string) error {
	switch stack.Source(source) {
	case stack.SourceAuto, stack.SourceRoot, stack.SourceHost, stack.SourceCompose:
		return nil
	default:
		return fmt.Errorf("%w: --source %q: want root, host or compose", exit.ErrUsage, source)
	}
}

// OpenBroker returns the broker at an address. Errors name the flag or variable at fault.
func (s *Spec) OpenBroker(a drivers.Address) (admin.Broker, error) {
	b, err := drivers.Broker(a)
	if err == nil {
		return b, nil
	}

	origin := s.Origin("uri")
	switch {
	case errors.Is(err, drivers.ErrManagement):
		origin = s.Origin("management")
	case errors.Is(err, drivers.ErrCredentials):
		origin = s.Origin("credentials")
	case errors.Is(err, admin.ErrBadTLS):
		origin = cmp.Or(s.TLSOrigins, origin)
	}
	return nil, exit.Usage(fmt.Errorf("%s: %w", origin, err))
}

// Missing lists the servers that the profile needs and that have no address. Prometheus is included
// only if all servers are local.
func (s *Spec) Missing(p *profile.Profile) []string {
	var needed []string
	if !s.HasBroker() {
		needed = append(needed, p.Broker)
	}
	if !s.HasDatabase() && p.NeedsDatabase() {
		needed = append(needed, stack.PostgreSQL)
	}
	if !s.HasBroker() && !s.HasDatabase() {
		needed = append(needed, stack.Prometheus)
	}

	return needed
}

// WithLocal returns the given addresses, with those of the stack in place of the missing ones.
func (s *Spec) WithLocal(chosen *stack.Selection) run.Servers {
	local := chosen.Addresses()
	servers := s.External
	servers.Control = s.hideUnusedServers(chosen.Control)
	servers.Prometheus = local.Prometheus
	servers.Shared, _ = chosen.Control.(*stack.Remote)
	servers.Persistent = chosen.Attached || s.HasBroker() || s.HasDatabase()

	if !s.HasBroker() {
		servers.Broker.URIs, servers.Broker.Management = local.BrokerURIs(servers.Broker.Broker)
		servers.Broker.Dedicated = !chosen.Attached
	}

	if !s.HasDatabase() {
		servers.Postgres = local.Postgres
		unsetPostgresVariables()
	}
	return servers
}

// unsetPostgresVariables removes the PG* variables from this process and its children. They are
// meant for another server, but the driver would apply them to the local one, where PGSERVICE,
// PGSSLROOTCERT and others make the connection fail.
func unsetPostgresVariables() {
	for _, line := range os.Environ() {
		if name, _, _ := strings.Cut(line, "="); strings.HasPrefix(name, "PG") {
			_ = os.Unsetenv(name) // fails only for invalid names
		}
	}
}

// hideUnusedServers hides the stack's servers that external addresses replace, so that a fault
// cannot stop a server that the run does not use.
func (s *Spec) hideUnusedServers(control stack.Control) stack.Control {
	if s.HasBroker() {
		for _, broker := range stack.Brokers() {
			control = hiddenService{control, broker}
		}
	}
	if s.HasDatabase() {
		control = hiddenService{control, stack.PostgreSQL}
	}
	return control
}

// hiddenService is a stack with one server hidden.
type hiddenService struct {
	stack.Control
	service string
}

func (h hiddenService) Versions() map[string]string {
	versions := maps.Clone(h.Control.Versions())
	delete(versions, h.service)
	return versions
}

func printSelection(log io.Writer, chosen *stack.Selection) {
	versions := chosen.Versions()
	for _, service := range slices.Sorted(maps.Keys(versions)) {
		fmt.Fprintf(log, "%s %s\n", service, versions[service])
	}
}

// stackCloseTimeout limits the graceful shutdown of local servers, after which the stack kills
// them.
const stackCloseTimeout = 30 * time.Second

// CloseStack stops the local servers that were started for a command.
func CloseStack(chosen *stack.Selection) error {
	ctx, cancel := context.WithTimeout(context.Background(), stackCloseTimeout)
	defer cancel()
	return chosen.Close(ctx)
}
