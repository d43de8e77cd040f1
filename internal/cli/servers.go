package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/broker/topology"
	"spillway/internal/experiment"
	"spillway/internal/experiment/drillrun"
	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/run/serverset"
	"spillway/internal/stack"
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
	tls             admin.TLS
	allowHosts      []string
	source          string
	root            string

	flags       *pflag.FlagSet // records where each value came from; nil in tests
	uriVariable string         // the per-broker variable that uris came from, or ""
}

func (f *serverFlags) addFlags(flags *pflag.FlagSet, getenv func(string) string) {
	f.addExternalFlags(flags)
	flags.StringArrayVar(&f.management, "management", nil,
		"`URL` of RabbitMQ's management API; repeat for the nodes of a cluster (default: port 15672 on the broker's hosts)")
	flags.StringVar(&f.source, "source", "", sourceUsage)
	flags.StringVar(&f.root, "root", getenv("SPILLWAY_STACK_ROOT"), rootUsage)
}

// addExternalFlags registers the flags for existing servers only.
func (f *serverFlags) addExternalFlags(flags *pflag.FlagSet) {
	f.flags = flags
	flags.StringArrayVar(&f.uris, "uri", nil,
		"broker `URI`: RabbitMQ (amqp://, amqps://), NATS (nats://, tls://), Kafka (kafka://, kafka+tls://) or Amazon SQS (sqs+https://, sqs+http://); "+
			"repeat for the nodes of a cluster (default: a local broker)")
	flags.StringVar(&f.postgres, "postgres", "", "PostgreSQL `URI`; the password may come from $PGPASSWORD or a password file (default: a local server)")
	flags.StringVar(&f.username, "username", "", "broker user `name`, overriding the one in --uri")
	flags.StringVar(&f.passwordFile, "password-file", "", "`file` with the broker password; alternatively set $SPILLWAY_PASSWORD")
	flags.StringVar(&f.credentialsFile, "credentials", "",
		"`file` with NATS credentials (.creds or nkey seed), or an AWS key and session token as JSON; replaces user name and password")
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
	if f == nil || f.flags == nil {
		return false
	}
	return f.flags.Changed(flag) && f.sourceVariable(flag) == ""
}

// overriddenBySet reports whether a flag comes from the environment while a --set on the command line
// starts with path. The --set then takes precedence, and the caller must ignore the flag.
func (f *serverFlags) overriddenBySet(flag string, sets []string, path string) bool {
	return f.sourceVariable(flag) != "" && f.onCommandLine("set") && slices.ContainsFunc(sets, func(set string) bool { return strings.HasPrefix(set, path) })
}

// originOf names the flag or variable that a value came from, for error messages.
func (f *serverFlags) originOf(flag string) string {
	if variable := f.sourceVariable(flag); variable != "" {
		return "$" + variable
	}
	return "--" + flag
}

// acquireServers returns the server addresses, starting local servers for those that are missing, and a
// function that stops what was started.
func (a *app) acquireServers(ctx context.Context, f serverFlags, p *profile.Profile, log io.Writer) (run.Servers, func() error, error) {
	spec, err := a.serverSpec(f, p)
	if err != nil {
		return run.Servers{}, func() error { return nil }, err
	}

	servers, stop, err := spec.Acquire(ctx, p, log)
	servers.Flags = f.explicitFlags()
	return servers, stop, err
}

// serversFrom returns acquireServers for one set of flags.
func (a *app) serversFrom(f serverFlags) experiment.AcquireFunc {
	return func(ctx context.Context, p *profile.Profile, log io.Writer) (run.Servers, func() error, error) {
		return a.acquireServers(ctx, f, p, log)
	}
}

// serverAccess returns how the drills of a command reach their servers.
func (a *app) serverAccess(f serverFlags) drillrun.ServerAccess {
	acquireSilently := func(ctx context.Context, p *profile.Profile, log io.Writer) (run.Servers, func() error, error) {
		silent := &app{stderr: io.Discard, getenv: a.getenv} // one for each call, since lanes start concurrently
		return silent.acquireServers(ctx, f, p, log)
	}
	return drillrun.ServerAccess{Acquire: a.serversFrom(f), AcquireSilently: acquireSilently, AllowHosts: f.allowHosts, Flags: f.explicitFlags()}
}

// explicitFlags returns the server flags of the command line, each after a space.
func (f *serverFlags) explicitFlags() string {
	var b strings.Builder
	for _, flag := range []struct {
		name   string
		values []string
	}{
		{"uri", f.uris}, {"management", f.management}, {"postgres", []string{f.postgres}}, {"username", []string{f.username}},
		{"password-file", []string{f.passwordFile}}, {"tls-ca", []string{f.tls.CAFile}}, {"tls-cert", []string{f.tls.CertFile}},
		{"tls-key", []string{f.tls.KeyFile}}, {"tls-server-name", []string{f.tls.ServerName}}, {"allow-host", f.allowHosts},
		{"credentials", []string{f.credentialsFile}}, {"source", []string{f.source}}, {"root", []string{f.root}},
	} {
		for _, value := range flag.values {
			if f.onCommandLine(flag.name) {
				b.WriteString(" --" + flag.name + " " + profile.ShellWord(value))
			}
		}
	}
	return b.String()
}

// serverSpec returns what the flags and the environment say about the servers of a profile.
func (a *app) serverSpec(f serverFlags, p *profile.Profile) (*serverset.Spec, error) {
	f, err := addressesForBroker(f, p.Broker, a.getenv)
	if err != nil {
		return nil, err
	}
	external, err := a.externalServers(f, p)
	if err != nil {
		return nil, err
	}
	return &serverset.Spec{
		External: external, AllowHosts: f.allowHosts, Source: stack.Source(f.source), Root: f.root, Origin: f.originOf, TLSOrigins: f.tlsOrigins(),
	}, nil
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
		return s, exit.InvalidUsagef("%s: local servers have no TLS; give your broker's address with --uri", f.tlsOrigins())
	}
	if len(f.uris) == 0 { // any login is for an external broker, not for the local one
		return s, nil
	}
	s.Broker = drivers.Address{
		Broker: p.Broker, URIs: f.uris, Username: username, Password: password, Credentials: credentialsFile, TLS: f.tls, AllowHosts: f.allowHosts,
	}
	if p.Topology.Management != topology.ManagementNone {
		s.Broker.Management = f.managementURLs(a.getenv)
		s.Broker = s.Broker.WithManagement()
	}
	return s, nil
}

// maxPasswordBytes limits a password file. It allows for tokens such as JWTs.
const maxPasswordBytes = 64 << 10

// brokerPassword returns the broker's password from --password-file, or else from the environment.
func (a *app) brokerPassword(f *serverFlags) (string, error) {
	file := f.passwordFile
	if file == "" {
		return a.getenv("SPILLWAY_PASSWORD"), nil
	}
	data, err := textfile.ReadFile(file, maxPasswordBytes)
	if errors.Is(err, textfile.ErrTooLarge) {
		err = fmt.Errorf("%s %w; want only the password", file, err)
	}
	if err != nil {
		return "", exit.Usage(fmt.Errorf("%s: %w", f.originOf("password-file"), err))
	}
	password, err := parsePassword(data)
	if err != nil {
		return "", exit.Usage(fmt.Errorf("%s: %s %w", f.originOf("password-file"), file, err))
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
	text := textfile.Bytes(data)
	if err := textfile.Check(text); err != nil {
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
