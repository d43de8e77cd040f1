package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/broker/topology"
	"spillway/internal/input/textfile"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/run"
	"spillway/internal/stack"
	"spillway/internal/target"
	"spillway/internal/target/userservice"
)

// serverFlags locate the servers. Secrets come from the environment or from files, which keeps them
// out of the process list.
type serverFlags struct {
	uris            []string
	management      []string
	postgres        string
	username        string
	passwordFile    string
	credentialsFile string
	preferEnvLogin  bool
	tls             admin.TLS
	allowHosts      []string
	source          string
	root            string

	flags       *pflag.FlagSet // records where each value came from; nil in tests
	uriVariable string         // the per-broker variable that uris came from, or ""
}

func (f *serverFlags) register(flags *pflag.FlagSet, getenv func(string) string) {
	f.registerExternal(flags)
	flags.StringArrayVar(&f.management, "management", nil, "`URL` of RabbitMQ's management API; repeat for the nodes of a cluster (default: port 15672 on the broker's hosts)")
	flags.StringVar(&f.source, "source", "", sourceUsage)
	flags.StringVar(&f.root, "root", getenv("SPILLWAY_STACK_ROOT"), rootUsage)
}

// registerExternal registers the flags for existing servers only.
func (f *serverFlags) registerExternal(flags *pflag.FlagSet) {
	f.flags = flags
	flags.StringArrayVar(&f.uris, "uri", nil, "broker `URI`: RabbitMQ (amqp://, amqps://), NATS (nats://, tls://), Kafka (kafka://, kafka+tls://) or Amazon SQS (sqs+https://, sqs+http://); repeat for the nodes of a cluster (default: a local broker)")
	flags.StringVar(&f.postgres, "postgres", "", "PostgreSQL `URI`; the password may come from $PGPASSWORD or a password file (default: a local server)")
	flags.StringVar(&f.username, "username", "", "broker user `name`, overriding the one in --uri")
	flags.StringVar(&f.passwordFile, "password-file", "", "`file` with the broker password; alternatively set $SPILLWAY_PASSWORD")
	flags.BoolVar(&f.preferEnvLogin, "prefer-env-login", false, "use $SPILLWAY_USERNAME and $SPILLWAY_PASSWORD even if --uri has a login")
	flags.StringVar(&f.credentialsFile, "credentials", "", "`file` with NATS credentials (.creds or nkey seed), or an AWS key and session token as JSON; replaces user name and password")
	flags.StringVar(&f.tls.CAFile, "tls-ca", "", "PEM `file` with the broker's CA certificate")
	flags.StringVar(&f.tls.CertFile, "tls-cert", "", "PEM `file` with the client certificate for the broker")
	flags.StringVar(&f.tls.KeyFile, "tls-key", "", "PEM `file` with the key of the client certificate")
	flags.StringVar(&f.tls.ServerName, "tls-server-name", "", "host `name` to verify the broker's certificate against")
	flags.StringArrayVar(&f.allowHosts, "allow-host", nil, "allow connections and load to this remote `host`; repeatable")
}

// sourceVariable returns the environment variable that set a flag, or "" if none did.
func (f *serverFlags) sourceVariable(flag string) string {
	if f == nil || f.flags == nil || f.flags.Lookup(flag) == nil {
		return ""
	}
	if flag == "uri" && f.uriVariable != "" {
		return f.uriVariable
	}
	return sourceVariable(f.flags.Lookup(flag))
}

// onCommandLine reports whether a flag is on the command line.
func (f *serverFlags) onCommandLine(flag string) bool {
	return f != nil && f.flags != nil && f.flags.Changed(flag) && f.sourceVariable(flag) == ""
}

// overriddenBySet reports whether a flag comes from the environment while a --set on the command line
// starts with path. The --set then takes precedence, and the caller must ignore the flag.
func (f *serverFlags) overriddenBySet(flag string, sets []string, path string) bool {
	return f.sourceVariable(flag) != "" && f.onCommandLine("set") && slices.ContainsFunc(sets, func(set string) bool { return strings.HasPrefix(set, path) })
}

// origin names the flag or variable that a value came from, for error messages.
func (f *serverFlags) origin(flag string) string {
	if variable := f.sourceVariable(flag); variable != "" {
		return "$" + variable
	}
	return "--" + flag
}

// acquireServers returns the server addresses, starting local servers for those that are missing, and a
// function that stops what was started.
func (a *app) acquireServers(ctx context.Context, f serverFlags, p *profile.Profile, log io.Writer) (run.Servers, func() error, error) {
	stopNothing := func() error { return nil }
	f, err := a.forBroker(f, p.Broker)
	if err != nil {
		return run.Servers{}, stopNothing, err
	}
	external, err := a.externalServers(f, p)
	if err != nil {
		return external, stopNothing, err
	}
	if err := checkExternal(external, f); err != nil {
		return external, stopNothing, err
	}
	if err := f.checkRunningService(p); err != nil {
		return external, stopNothing, err
	}
	if err := userservice.CheckStandardPorts(p, len(f.uris) == 0, f.postgres == ""); err != nil {
		return external, stopNothing, environmentError(err)
	}
	needed := f.missingServers(p)
	if len(needed) == 0 {
		external.Persistent = true
		return external, stopNothing, nil
	}
	chosen, err := stack.Choose(ctx, stack.Options{
		Services: needed, Nodes: p.Topology.Nodes, Source: stack.Source(f.source), Root: f.root, Progress: log, NoDecoding: !p.Service.Configured(),
		OptionalPrometheus: true, ForService: p.Hosted(), NoLogin: p.Hosted() && !p.Service.UsesBrokerLogin(),
	})
	if err != nil {
		return external, stopNothing, environmentError(err)
	}
	printSelection(log, chosen)
	addLocalServers(&external, chosen, f)
	return external, func() error { return closeStack(chosen) }, nil
}

// checkRunningService requires the server addresses if the profile measures a service that is already
// running.
func (f *serverFlags) checkRunningService(p *profile.Profile) error {
	switch {
	case !p.ServiceAlreadyRunning():
		return nil
	case len(f.uris) == 0:
		return usageError(fmt.Errorf("%w: the profile measures a service that is already running; give the broker that has %s with --uri", errFlag, profile.Printable(p.Service.Queue)))
	case f.postgres == "" && p.NeedsDatabase():
		return usageError(fmt.Errorf("%w: service.done.sql queries the service's database; give its address with --postgres (read-only access is enough)", errFlag))
	default:
		return nil
	}
}

// checkExternal validates the addresses before anything is started or dialled.
func checkExternal(external run.Servers, f serverFlags) error {
	if err := checkSource(f.source); err != nil {
		return usageError(err)
	}
	var hosts []string
	if len(external.Broker.URIs) > 0 {
		broker, err := f.openBroker(external.Broker)
		if err != nil {
			return err
		}
		defer broker.Close()
		messages, others := broker.Hosts()
		hosts = slices.Concat(messages, others)
	}
	if external.Postgres != "" {
		database, err := postgres.Hosts(external.Postgres)
		if err != nil {
			return usageError(fmt.Errorf("%s: %w", f.origin("postgres"), err))
		}
		hosts = append(hosts, database...)
	}
	if err := target.CheckHosts(hosts, f.allowHosts); err != nil {
		return environmentError(err)
	}
	return nil
}

// missingServers lists the servers that the profile needs and that have no address. Prometheus is included
// only if all servers are local.
func (f *serverFlags) missingServers(p *profile.Profile) []string {
	var needed []string
	if len(f.uris) == 0 {
		needed = append(needed, p.Broker)
	}
	if f.postgres == "" && p.NeedsDatabase() {
		needed = append(needed, stack.PostgreSQL)
	}
	if len(f.uris) == 0 && f.postgres == "" {
		needed = append(needed, stack.Prometheus)
	}
	return needed
}

// externalServers converts the flags to addresses. Local servers are filled in later, with their
// own logins.
func (a *app) externalServers(f serverFlags, p *profile.Profile) (run.Servers, error) {
	username, password, credentialsFile, err := a.brokerLogin(&f)
	if err != nil {
		return run.Servers{}, err
	}
	s := run.Servers{Broker: drivers.Address{Broker: p.Broker}, Postgres: f.postgres}
	if len(f.uris) == 0 && slices.ContainsFunc([]string{"tls-ca", "tls-cert", "tls-key", "tls-server-name"}, f.onCommandLine) {
		return s, usageError(fmt.Errorf("%w: %s: local servers have no TLS; give your broker's address with --uri", errFlag, f.tlsOrigins()))
	}
	if len(f.uris) == 0 { // any login is for an external broker, not for the local one
		return s, nil
	}
	s.Broker = drivers.Address{Broker: p.Broker, URIs: f.uris, Username: username, Password: password, Credentials: credentialsFile, TLS: f.tls, AllowHosts: f.allowHosts}
	if p.Topology.Management != topology.ManagementNone {
		s.Broker.Management = a.managementOf(&f)
		s.Broker = s.Broker.WithManagement()
	}
	return s, nil
}

// addLocalServers fills in the addresses that the stack provides.
func addLocalServers(s *run.Servers, chosen *stack.Selection, f serverFlags) {
	local := chosen.Addresses()
	s.Control = hideUnusedServers(chosen.Control, f)
	s.TargetsDir = local.TargetsDir
	s.Shared, _ = chosen.Control.(*stack.Remote)
	s.Persistent = chosen.Attached || len(f.uris) > 0 || f.postgres != ""
	if len(f.uris) == 0 {
		s.Broker.URIs, s.Broker.Management = local.BrokerURIs(s.Broker.Broker)
		s.Broker.Dedicated = !chosen.Attached
	}
	if f.postgres == "" {
		s.Postgres = local.Postgres
		unsetPostgresVariables()
	}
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
func hideUnusedServers(control stack.Control, f serverFlags) stack.Control {
	if len(f.uris) > 0 {
		for _, broker := range stack.Brokers() {
			control = hiddenService{control, broker}
		}
	}
	if f.postgres != "" {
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

func closeStack(chosen *stack.Selection) error {
	ctx, cancel := context.WithTimeout(context.Background(), stackCloseTimeout)
	defer cancel()
	return chosen.Close(ctx)
}

// maxPasswordBytes limits a password file. It allows for tokens such as JWTs.
const maxPasswordBytes = 64 << 10

// password returns the broker's password from --password-file, or else from the environment.
func (a *app) password(f *serverFlags) (string, error) {
	file := f.passwordFile
	if file == "" {
		return a.getenv("SPILLWAY_PASSWORD"), nil
	}
	data, err := textfile.ReadFile(file, maxPasswordBytes)
	if errors.Is(err, textfile.ErrTooLarge) {
		err = fmt.Errorf("%s %w; want only the password", file, err)
	}
	if err != nil {
		return "", usageError(fmt.Errorf("%s: %w", f.origin("password-file"), err))
	}
	password, err := parsePassword(data)
	if err != nil {
		return "", usageError(fmt.Errorf("%s: %s %w", f.origin("password-file"), file, err))
	}
	return password, nil
}

var (
	errPasswordLines  = errors.New("has more than one line; want only the password")
	errPasswordBlanks = errors.New("has whitespace around the password; remove it, or set $SPILLWAY_PASSWORD if it is part of the password")
)

// parsePassword returns the password in a file, ignoring trailing blank lines. It rejects
// surrounding whitespace, which is rarely intended and which a broker would report only as a failed
// login.
func parsePassword(data []byte) (string, error) {
	text, err := textfile.Bytes(data)
	if err != nil {
		return "", err
	}
	password, rest, _ := strings.Cut(string(text), "\n")
	switch {
	case strings.TrimSpace(rest) != "":
		return "", errPasswordLines
	case strings.TrimSpace(password) != password:
		return "", errPasswordBlanks
	default:
		return password, nil
	}
}
