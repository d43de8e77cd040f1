package cli

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
	"spillway/profiles"
)

func TestLogin_isNotSentToAnotherBroker(t *testing.T) {
	t.Parallel()
	variables := map[string]string{"SPILLWAY_JETSTREAM": "nats://own:secret@127.0.0.1:4222", "SPILLWAY_PASSWORD": "of-rabbitmq"}
	a := &app{getenv: func(name string) string { return variables[name] }}
	f := must.Get(addressesForBroker(serverFlags{username: "of-rabbitmq"}, profile.BrokerJetStream, a.getenv))(t)
	external, err := a.externalServers(f, &profile.Profile{Broker: profile.BrokerJetStream})
	if at := external.Broker; err != nil || len(at.URIs) != 1 || at.Username != "" || at.Password != "" {
		t.Errorf("%v: a user %q with a password of %d bytes is told to NATS", err, at.Username, len(at.Password))
	}
}

func TestDoctor_reportsInvalidAddress(t *testing.T) {
	t.Parallel()
	code, out, _ := runCommand(t, "", "doctor", "--uri", "amqp://"+closedAddress(t), "--management", "localhost:15672", "--postgres", "postgres://"+closedAddress(t)+"/d")
	if code != result.ExitEnvironment || !strings.Contains(out, "--management") {
		t.Errorf("exit %d, want %d and a line about --management in\n%s", code, result.ExitEnvironment, out)
	}
}

func TestBroker_defaultsToURIScheme(t *testing.T) {
	t.Parallel()
	source := must.Get(profiles.Get("steady"))(t)
	named := filepath.Join(t.TempDir(), "named.yaml")
	must.Do(t, os.WriteFile(named, append(source.Data, "\nbroker: rabbitmq\n"...), 0o644))
	rabbit, nats := "amqp://guest@"+closedAddress(t), "nats://"+closedAddress(t)
	const other = "SPILLWAY_JETSTREAM"
	for name, row := range map[string]struct {
		profile, uri string
		variables    map[string]string
		sets         []string
		code         int
		want         string // in the output: the unreachable address, or why no connection was tried
	}{
		"that of --uri":              {"steady", nats, nil, nil, result.ExitEnvironment, nats},
		"the same with TLS":          {"steady", "tls" + nats[4:], nil, nil, result.ExitEnvironment, "tls" + nats[4:]},
		"that of the variable":       {"steady", "", map[string]string{"SPILLWAY_URI": nats}, nil, result.ExitEnvironment, nats},
		"of two stacks, the usual":   {"steady", "", map[string]string{"SPILLWAY_URI": rabbit, other: nats}, nil, result.ExitEnvironment, rabbit},
		"of two stacks, the named":   {"steady", "", map[string]string{"SPILLWAY_URI": rabbit, other: nats}, []string{"--broker", "jetstream"}, result.ExitEnvironment, nats},
		"the only one of a stack":    {"steady", "", map[string]string{other: nats}, []string{"--set", "broker=jetstream"}, result.ExitEnvironment, nats},
		"another than the profile's": {named, nats, nil, nil, result.ExitUsage, "--uri is an address of jetstream, but the broker is rabbitmq"},
		"another than that of a set": {"steady", nats, nil, []string{"--set", "broker=rabbitmq"}, result.ExitUsage, "but the broker is rabbitmq"},
		"typed, beside a variable":   {"steady", rabbit, map[string]string{other: nats}, []string{"--broker", "jetstream"}, result.ExitUsage, "but the broker is jetstream"},
		"typed, beside a broker":     {"steady", nats, map[string]string{"SPILLWAY_BROKER": "rabbitmq"}, nil, result.ExitEnvironment, nats},
		"typed, of another scheme":   {"steady", "sqs+http://" + closedAddress(t), nil, []string{"--broker", "kafka"}, result.ExitUsage, "--uri is an address of sqs, but the broker is kafka"},
		"typed, and of none":         {"steady", "http://" + closedAddress(t), nil, []string{"--broker", "sqs"}, result.ExitUsage, "invalid SQS address"},
	} {
		args := append([]string{row.profile}, row.sets...)
		if row.uri != "" {
			args = append(args, "--uri", row.uri)
		}
		if err := runIn(t, row.variables, args...); exit.Code(err) != row.code || !strings.Contains(fmt.Sprint(err), row.want) {
			t.Errorf("%s: exit %d with %v, want %d with %q", name, exit.Code(err), err, row.code, row.want)
		}
	}
}

// runIn calls "run" in an environment that also names a database. The command must fail before the
// run starts.
func runIn(t *testing.T, variables map[string]string, args ...string) error {
	t.Helper()
	all := map[string]string{"SPILLWAY_POSTGRES": "postgres://" + closedAddress(t) + "/d"}
	maps.Copy(all, variables)
	return callIn(t, all, append([]string{"run", "-o", filepath.Join(t.TempDir(), "run")}, args...)...)
}

func callIn(t *testing.T, variables map[string]string, args ...string) error {
	t.Helper()
	var output strings.Builder
	a := &app{stdout: &output, stderr: &output, getenv: func(name string) string { return variables[name] }, files: traffic.Files{}}
	root := a.newRoot()
	root.SetArgs(args)
	return root.ExecuteContext(t.Context())
}

// Each variable is invalid. The expected error comes from a later check, which shows that the
// variable was ignored.
func TestSetFlag_overridesFlagVariable(t *testing.T) {
	t.Parallel()
	for variable, row := range map[string]struct {
		value, want string
		args        []string
	}{
		"SPILLWAY_REPEAT": {"1000", "the budget is too small", []string{"sweep", "tune-prefetch", "--budget", "20s", "--set", "sweep.repeat=2"}},
		"SPILLWAY_VARY": {"load.rat=[1,2]", "the budget is too small", []string{"sweep", "steady", "--budget", "20s",
			"--set", "sweep.vary=[{key: load.rate, values: [100, 200]}]"}},
		"SPILLWAY_RATES": {"-5", "has no rate to vary", []string{"search", "steady", "--for", "outage", "--set", "load.rate=30", "--set", "load.mode=closed"}},
		"SPILLWAY_FAULT": {"pigeon", "--rates -5", []string{"search", "steady", "--for", "outage", "--rates", "30,-5", "--set", "faults=[{kind: postgres.stop, from: 1s, for: 1s}]"}},
	} {
		if err := callIn(t, map[string]string{variable: row.value}, row.args...); exit.Code(err) != result.ExitUsage || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: %v, want %q", variable, err, row.want)
		}
	}
}

func TestSetFlag_overridesLabelVariable(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{Labels: map[string]string{"a": "typed"}}
	for set, want := range map[string]string{"labels.a=typed": "b=2", "labels={a: typed}": "b=2", "load.rate=5": "a=1,b=2"} {
		_, f := parseServerFlags(t, map[string]string{"SPILLWAY_LABEL": "a=1,b=2"}, "--set", set)
		run := runFlags{servers: *f, sets: []string{set}, export: exportFlags{labels: map[string]string{"a": "1", "b": "2"}}}
		if got := labelFlag(run.labelOverrides(p)); got.String() != want {
			t.Errorf("--set %s: labels %s, want %s", set, got.String(), want)
		}
	}
}

// parseServerFlags parses a command line in an environment.
func parseServerFlags(t *testing.T, variables map[string]string, args ...string) (*app, *serverFlags) {
	t.Helper()
	a, f := &app{getenv: func(name string) string { return variables[name] }}, &serverFlags{}
	cmd := &cobra.Command{Use: "run", RunE: func(cmd *cobra.Command, _ []string) error { return applyEnvironment(cmd, a.getenv) }}
	f.addFlags(cmd.Flags(), a.getenv)
	cmd.Flags().String("broker", "", "")
	cmd.Flags().StringArray("set", nil, "")
	cmd.Flags().Var(new(labelFlag), "label", "")
	cmd.SetArgs(args)
	must.Do(t, cmd.Execute())
	return a, f
}

func TestBroker_commandLineOverridesEnvironment(t *testing.T) {
	t.Parallel()
	variables := map[string]string{"SPILLWAY_BROKER": "jetstream", "SPILLWAY_URI": "nats://h"}
	for name, row := range map[string]struct {
		args, sets []string
		want       string // "" leaves it to the settings
	}{
		"nothing typed": {nil, []string{"load.rate=5"}, "jetstream"},
		"--broker":      {[]string{"--broker", "kafka"}, []string{"broker=rabbitmq"}, "kafka"},
		"--set":         {nil, []string{"broker=rabbitmq"}, ""},
		"--uri":         {[]string{"--uri", "amqp://h"}, nil, "rabbitmq"},
	} {
		_, f := parseServerFlags(t, variables, row.args...)
		if got := f.resolveBroker(f.flags.Lookup("broker").Value.String(), row.sets); got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

func TestLogin_commandLineOverridesEnvironment(t *testing.T) {
	t.Parallel()
	const there = "amqp://u:p@h"
	file := filepath.Join(t.TempDir(), "password")
	must.Do(t, os.WriteFile(file, []byte("other\n"), 0o600))
	for args, want := range map[string][3]string{
		"":                                {"name", "word", "file"}, // over those in $SPILLWAY_URI
		"--uri amqp://h":                  {"name", "word", "file"},
		"--uri amqp://v@h":                {"", "word", ""},
		"--uri amqp://v:q@h":              {"", "", ""},
		"--uri amqp://v:q@h --username w": {"w", "word", ""},
		"--credentials other":             {"name", "word", "other"},
	} {
		a, f := parseServerFlags(t, map[string]string{
			"SPILLWAY_URI": there, "SPILLWAY_USERNAME": "name", "SPILLWAY_PASSWORD": "word", "SPILLWAY_CREDENTIALS": "file",
		}, strings.Fields(args)...)
		username, password, credentials, err := a.loginByPrecedence(f)
		if got := [3]string{username, password, credentials}; err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", args, got, err, want)
		}
	}
}

func TestManagementVariable_appliesOnlyToItsBroker(t *testing.T) {
	t.Parallel()
	const there, api = "amqp://h", "http://h:1"
	for _, row := range []struct{ uri, args, want string }{
		{there, "", api},
		{there, "--uri " + there, api},
		{there, "--uri amqp://me@h:5672/orders", api}, // the same server
		{there, "--uri amqp://h:1", "http://h:15672"},
		{there, "--uri amqp://other", "http://other:15672"},
		{there, "--uri amqp://other --management http://other:2", "http://other:2"},
		{"", "--uri amqp://other", api}, // set without $SPILLWAY_URI, so it is meant for this broker
	} {
		a, f := parseServerFlags(t, map[string]string{"SPILLWAY_URI": row.uri, "SPILLWAY_MANAGEMENT": api}, strings.Fields(row.args)...)
		s, err := a.externalServers(*f, &profile.Profile{Broker: profile.BrokerRabbitMQ})
		if got := strings.Join(s.Broker.Management, " "); err != nil || got != row.want {
			t.Errorf("$SPILLWAY_URI %q, %q: %q, %v; want %q", row.uri, row.args, got, err, row.want)
		}
	}
}

func TestAddressesForBroker_ignoresURIVariableOfAnotherBroker(t *testing.T) {
	t.Parallel()
	const rabbit = "amqp://h"
	a, f := parseServerFlags(t, map[string]string{"SPILLWAY_URI": rabbit})
	if got, err := addressesForBroker(*f, profile.BrokerJetStream, a.getenv); err != nil || len(got.uris) > 0 {
		t.Errorf("%v, %v; want no address, so that the run starts a server", got.uris, err)
	}
	a, f = parseServerFlags(t, nil, "--uri", rabbit)
	if _, err := addressesForBroker(*f, profile.BrokerJetStream, a.getenv); exit.Code(err) != result.ExitUsage {
		t.Errorf("the same typed: %v", err)
	}
}

func TestServerFlags_errorNamesOriginOfValue(t *testing.T) {
	t.Parallel()
	none, bad := "/none/at/all", "no-address"
	rabbit, nats := "amqp://"+closedAddress(t), "nats://"+closedAddress(t)
	for variable, row := range map[string]struct {
		value string
		args  []string
	}{
		"SPILLWAY_URI":           {bad, nil},
		"SPILLWAY_JETSTREAM":     {bad, []string{"--broker", "jetstream"}},
		"SPILLWAY_MANAGEMENT":    {bad, []string{"--uri", rabbit}},
		"SPILLWAY_POSTGRES":      {"postgres://h:port/", []string{"--uri", rabbit}},
		"SPILLWAY_PASSWORD_FILE": {none, []string{"--uri", rabbit}},
		"SPILLWAY_CREDENTIALS":   {none, []string{"--uri", nats}},
		"SPILLWAY_TLS_CA":        {none, []string{"--uri", "amqps" + rabbit[4:]}},
	} {
		args := append([]string{"steady"}, row.args...)
		if err := runIn(t, map[string]string{variable: row.value}, args...); exit.Code(err) != result.ExitUsage || !strings.HasPrefix(err.Error(), "$"+variable+": ") {
			t.Errorf("%s: %v", variable, err)
		}
		flag := "--" + strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(variable, variablePrefix), "_", "-"))
		if flag == "--jetstream" {
			continue // there is none
		}
		if err := runIn(t, nil, append(args, flag, row.value)...); exit.Code(err) != result.ExitUsage || !strings.HasPrefix(err.Error(), flag+": ") {
			t.Errorf("%s: %v", flag, err)
		}
	}
}

func TestDrill_brokerDefaultsToURIScheme(t *testing.T) {
	t.Parallel()
	nats := "nats://" + closedAddress(t)
	for set, want := range map[string]string{"load.rate=10": "skipped", "broker=rabbitmq": "but the broker is rabbitmq"} {
		_, out, errs := runCommand(t, "", "drill", "consumer-timeout", "--uri", nats, "--postgres", "postgres://"+closedAddress(t)+"/d", "--set", set, "-o", t.TempDir())
		if !strings.Contains(out+errs, want) {
			t.Errorf("--set %s: %q is not in\n%s\n%s", set, want, out, errs)
		}
	}
}
