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
	"spillway/internal/broker/open"
	"spillway/internal/broker/topology"
	"spillway/internal/experiment"
	"spillway/internal/input/textfile"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/stack"
)

// serverFlags say where the servers are. Secrets come from the environment or from files, so that none stands in the
// process list.
type serverFlags struct {
	uris           []string
	management     []string
	postgres       string
	username       string
	passwordFile   string
	credentials    string
	preferEnvLogin bool
	tls            admin.TLS
	allowHosts     []string
	source         string
	root           string

	flags *pflag.FlagSet // of the verb, which know where their values came from; nil in tests
	own   string         // the variable that uris came from, where it is one for a single broker; else ""
}

func (f *serverFlags) register(flags *pflag.FlagSet, getenv func(string) string) {
	f.registerGiven(flags)
	flags.StringArrayVar(&f.management, "management", nil, "management API address, repeatable for the nodes of a cluster (default: port 15672 of the brokers' hosts)")
	flags.StringVar(&f.source, "source", "", sourceUsage)
	flags.StringVar(&f.root, "root", getenv("SPILLWAY_STACK_ROOT"), rootUsage)
}

// registerGiven is for verbs that need servers which are there.
func (f *serverFlags) registerGiven(flags *pflag.FlagSet) {
	f.flags = flags
	flags.StringArrayVar(&f.uris, "uri", nil, "address of RabbitMQ (amqp://, amqps://), NATS (nats://, tls://), Kafka (kafka://, kafka+tls://) or Amazon SQS (sqs+https://, sqs+http://), repeatable for the nodes of a cluster; default: spillway starts its own")
	flags.StringVar(&f.postgres, "postgres", "", "PostgreSQL address; its password from $PGPASSWORD or a password file; default: spillway starts its own")
	flags.StringVar(&f.username, "username", "", "broker user, in place of the one in --uri")
	flags.StringVar(&f.passwordFile, "password-file", "", "file with the broker password ($SPILLWAY_PASSWORD holds the password itself)")
	flags.BoolVar(&f.preferEnvLogin, "prefer-env-login", false, "use $SPILLWAY_USERNAME and $SPILLWAY_PASSWORD even if --uri has a login")
	flags.StringVar(&f.credentials, "credentials", "", ".creds file or nkey seed of a NATS user, or with an AWS key and its session token (JSON), in place of user and password")
	flags.StringVar(&f.tls.CAFile, "tls-ca", "", "certificate authority of the broker (PEM file)")
	flags.StringVar(&f.tls.CertFile, "tls-cert", "", "client certificate for the broker (PEM file)")
	flags.StringVar(&f.tls.KeyFile, "tls-key", "", "its key (PEM file)")
	flags.StringVar(&f.tls.ServerName, "tls-server-name", "", "name that the broker's certificate must carry")
	flags.StringArrayVar(&f.allowHosts, "allow-host", nil, "a host that is not this machine and may be loaded, repeatable")
}

// variable returns the one that a flag's value came from; "" for one that was typed, or not given.
func (f *serverFlags) variable(flag string) string {
	if f == nil || f.flags == nil || f.flags.Lookup(flag) == nil {
		return ""
	}
	if flag == "uri" && f.own != "" {
		return f.own
	}
	return variableFrom(f.flags.Lookup(flag))
}

// typed reports whether a flag stands on the command line.
func (f *serverFlags) typed(flag string) bool {
	return f != nil && f.flags != nil && f.flags.Changed(flag) && f.variable(flag) == ""
}

// overruled reports whether the value of a flag is from the environment, and one of the settings that were typed says the same thing.
func (f *serverFlags) overruled(flag string, sets []string, path string) bool {
	return f.variable(flag) != "" && f.typed("set") && slices.ContainsFunc(sets, func(set string) bool { return strings.HasPrefix(set, path) })
}

// place names where a value came from, for an error.
func (f *serverFlags) place(flag string) string {
	if variable := f.variable(flag); variable != "" {
		return "$" + variable
	}
	return "--" + flag
}

// servers returns the addresses to use, starting what was not given, and a function that stops what was started.
func (a *app) servers(ctx context.Context, f serverFlags, p *profile.Profile, log io.Writer) (experiment.Servers, func() error, error) {
	nothing := func() error { return nil }
	f, err := a.forBroker(f, p.Broker)
	if err != nil {
		return experiment.Servers{}, nothing, err
	}
	given, err := a.given(f, p)
	if err != nil {
		return given, nothing, err
	}
	if err := checkGiven(given, f); err != nil {
		return given, nothing, err
	}
	if err := f.checkInUse(p); err != nil {
		return given, nothing, err
	}
	needed := f.missing(p)
	if len(needed) == 0 {
		given.Persistent = true
		return given, nothing, nil
	}
	chosen, err := stack.Choose(ctx, stack.Options{
		Services: needed, Nodes: p.Topology.Nodes, Source: stack.Source(f.source), Root: f.root, Progress: log,
	})
	if err != nil {
		return given, nothing, environmentError(err)
	}
	describe(log, chosen)
	complete(&given, chosen, f)
	return given, func() error { return closeStack(chosen) }, nil
}

// checkInUse wants the addresses of the servers that a service works on which runs already.
func (f *serverFlags) checkInUse(p *profile.Profile) error {
	switch {
	case !p.InUse():
		return nil
	case len(f.uris) == 0:
		return usageError(fmt.Errorf("%w: the profile measures a service that runs already: give the broker that has %s with --uri", errFlag, profile.Printable(p.Service.Queue)))
	case f.postgres == "" && p.NeedsDatabase():
		return usageError(fmt.Errorf("%w: service.done.sql asks the database of the service: give its address with --postgres; a user who may only read is enough", errFlag))
	default:
		return nil
	}
}

// checkGiven finds what is wrong with the addresses as they are written, before anything is started or dialled.
func checkGiven(given experiment.Servers, f serverFlags) error {
	if err := checkSource(f.source); err != nil {
		return usageError(err)
	}
	var hosts []string
	if len(given.Broker.URIs) > 0 {
		broker, err := f.openGiven(given.Broker)
		if err != nil {
			return err
		}
		defer broker.Close()
		messages, others := broker.Hosts()
		hosts = slices.Concat(messages, others)
	}
	if given.Postgres != "" {
		database, err := postgres.Hosts(given.Postgres)
		if err != nil {
			return usageError(fmt.Errorf("%s: %w", f.place("postgres"), err))
		}
		hosts = append(hosts, database...)
	}
	if err := experiment.CheckHosts(hosts, f.allowHosts); err != nil {
		return environmentError(err)
	}
	return nil
}

// missing lists the services that the profile needs and that were not given by address. Prometheus comes, for the run's
// metrics, when none was given.
func (f *serverFlags) missing(p *profile.Profile) []string {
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

// given turns the flags into addresses, as far as they go. Servers of our own have their logins in theirs.
func (a *app) given(f serverFlags, p *profile.Profile) (experiment.Servers, error) {
	username, password, credentials, err := a.brokerLogin(&f)
	if err != nil {
		return experiment.Servers{}, err
	}
	s := experiment.Servers{Broker: open.Address{Broker: p.Broker}, Postgres: f.postgres}
	if len(f.uris) == 0 && slices.ContainsFunc([]string{"tls-ca", "tls-cert", "tls-key", "tls-server-name"}, f.typed) {
		return s, usageError(fmt.Errorf("%w: %s: spillway's own servers have no TLS; give your broker's address with --uri", errFlag, f.tlsPlaces()))
	}
	if len(f.uris) == 0 { // then name and password are for a broker that is not used
		return s, nil
	}
	s.Broker = open.Address{Broker: p.Broker, URIs: f.uris, Username: username, Password: password, Credentials: credentials, TLS: f.tls, AllowHosts: f.allowHosts}
	if p.Topology.Management != topology.ManagementNone {
		s.Broker.Management = a.managementOf(&f)
		s.Broker = s.Broker.WithManagement()
	}
	return s, nil
}

// complete fills in what the stack provides.
func complete(s *experiment.Servers, chosen *stack.Selection, f serverFlags) {
	at := chosen.Addresses()
	s.Control, s.TargetsDir = hideGivenServers(chosen.Control, f), at.TargetsDir
	s.Persistent = chosen.Attached || len(f.uris) > 0 || f.postgres != ""
	if len(f.uris) == 0 {
		s.Broker.URIs, s.Broker.Management = at.Of(s.Broker.Broker)
	}
	if f.postgres == "" {
		s.Postgres = at.Postgres
		forgetVariables()
	}
}

// forgetVariables takes PostgreSQL's own variables away from this process and from what it starts. They are meant for a server of somebody
// else's, and the driver would apply them to ours: PGSERVICE, PGSSLROOTCERT and others keep it from connecting.
func forgetVariables() {
	for _, line := range os.Environ() {
		if name, _, _ := strings.Cut(line, "="); strings.HasPrefix(name, "PG") {
			_ = os.Unsetenv(name) // fails only for names that cannot be
		}
	}
}

// hideGivenServers hides the services of a stack that the run does not use, since their addresses were given: a fault must not stop another
// server than the one in use.
func hideGivenServers(control stack.Control, f serverFlags) stack.Control {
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

// hiddenService is a stack that does not know one of its services.
type hiddenService struct {
	stack.Control
	service string
}

func (w hiddenService) Versions() map[string]string {
	known := maps.Clone(w.Control.Versions())
	delete(known, w.service)
	return known
}

func describe(log io.Writer, chosen *stack.Selection) {
	versions := chosen.Versions()
	for _, service := range slices.Sorted(maps.Keys(versions)) {
		fmt.Fprintf(log, "%s %s\n", service, versions[service])
	}
}

// stackCloseTimeout bounds the orderly stop of our own servers; the stack forces what is left.
const stackCloseTimeout = 30 * time.Second

func closeStack(chosen *stack.Selection) error {
	ctx, cancel := context.WithTimeout(context.Background(), stackCloseTimeout)
	defer cancel()
	return chosen.Close(ctx)
}

// maxPasswordBytes limits a password file. It leaves room for tokens such as JWTs.
const maxPasswordBytes = 64 << 10

// password returns the broker's password: from a file, or from the environment without one.
func (a *app) password(f *serverFlags) (string, error) {
	file := f.passwordFile
	if file == "" {
		return a.getenv("SPILLWAY_PASSWORD"), nil
	}
	data, err := textfile.ReadFile(file, maxPasswordBytes)
	if errors.Is(err, textfile.ErrTooLarge) {
		err = fmt.Errorf("%s %w; want the password alone", file, err)
	}
	if err != nil {
		return "", usageError(fmt.Errorf("%s: %w", f.place("password-file"), err))
	}
	password, err := passwordIn(data)
	if err != nil {
		return "", usageError(fmt.Errorf("%s: %s %w", f.place("password-file"), file, err))
	}
	return password, nil
}

var (
	errPasswordLines  = errors.New("has more than one line; want the password alone")
	errPasswordBlanks = errors.New("has blanks around the password; take them out, or set $SPILLWAY_PASSWORD if they belong to it")
)

// passwordIn returns the password that a file holds. Lines without content below it do not matter. Blanks beside it are hardly ever meant,
// and a broker only says that the login is wrong.
func passwordIn(data []byte) (string, error) {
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
