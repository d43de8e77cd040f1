package cli

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

// fullStack is a stack with all services.
type fullStack struct{ stack.Control }

func (fullStack) Versions() map[string]string {
	return map[string]string{stack.RabbitMQ: "4.3.6", stack.PostgreSQL: "18.6", stack.Prometheus: "3.5.3"}
}

func (fullStack) Addresses() stack.Addresses {
	return stack.Addresses{AMQP: "amqp://ours:theirs@h", Management: "http://ours:theirs@h"}
}

// A run must not inject faults into a server that it does not use.
func TestHideUnusedServers(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		flags serverFlags
		want  []string
	}{
		"none given":       {serverFlags{}, []string{stack.PostgreSQL, stack.Prometheus, stack.RabbitMQ}},
		"a broker given":   {serverFlags{uris: []string{"amqp://h"}}, []string{stack.PostgreSQL, stack.Prometheus}},
		"a database given": {serverFlags{postgres: "postgres://h"}, []string{stack.Prometheus, stack.RabbitMQ}},
	} {
		if got := slices.Sorted(maps.Keys(hideUnusedServers(fullStack{}, row.flags).Versions())); !slices.Equal(got, row.want) {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}

// The environment holds a password that is meant for another broker.
func TestLocalServers_useTheirOwnLogin(t *testing.T) {
	t.Parallel()
	const postgres = "postgres://h/d"
	a, f := &app{getenv: func(string) string { return "p" }}, serverFlags{username: "u", credentialsFile: "c", postgres: postgres}
	s := must.Get(a.externalServers(f, &profile.Profile{Broker: profile.BrokerRabbitMQ}))(t)
	addLocalServers(&s, &stack.Selection{Control: fullStack{}}, f)
	if b := &s.Broker; b.Username+b.Password+b.Credentials != "" || !slices.Equal(b.URIs, []string{"amqp://ours:theirs@h"}) {
		t.Errorf("it is reached by %+v", b)
	}
}

func TestAddress_reservedCharacterIsExplainedButNotPrinted(t *testing.T) {
	t.Parallel()
	at := porttest.Closed(t)
	for _, c := range []string{"/", "?", "#", "%"} {
		for _, start := range []string{"12", "se", "p@s"} {
			for flag, scheme := range map[string]string{"--uri": "amqp", "--management": "http", "--postgres": "postgres"} {
				args := []string{"run", "steady", flag, scheme + "://user:" + start + c + "cret@" + at + "/v"}
				if flag == "--management" {
					args = append(args, "--uri", "amqp://"+at)
				}
				code, out, errs := runCommand(t, "", args...)
				if output := out + errs; code != result.ExitUsage || strings.Contains(output, "cret") || strings.Contains(output, start+c) || !strings.Contains(output, "%2F") {
					t.Errorf("%v: exit %d with %q; want %d and how to encode it", args, code, output, result.ExitUsage)
				}
			}
		}
	}
}

// Not parallel, because it sets environment variables.
func TestLocalServers_ignorePostgresVariables(t *testing.T) {
	t.Setenv("PGSERVICE", "theirs")
	unsetPostgresVariables()
	if value, there := os.LookupEnv("PGSERVICE"); there {
		t.Errorf("PGSERVICE is still %q", value)
	}
}

func TestPasswordFile_acceptsEveryEncoding(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		file, want string
		err        error
	}{
		"a line":                    {"a b\n", "a b", nil},
		"without its end":           {"a b", "a b", nil},
		"Windows":                   {"\xef\xbb\xbfa b\r\n", "a b", nil},
		"PowerShell":                {"\xff\xfea\x00 \x00b\x00\r\x00\n\x00", "a b", nil},
		"a last line of blanks":     {"a b\n  \n", "a b", nil},
		"blanks behind it":          {"a b  \n", "", errPasswordBlanks},
		"blanks in front of it":     {"\ta b", "", errPasswordBlanks},
		"something else below it":   {"a b\nuser\n", "", errPasswordLines},
		"an empty line above it":    {"\na b\n", "", errPasswordLines},
		"nothing, as it always was": {"", "", nil},
	} {
		if got, err := parsePassword([]byte(row.file)); got != row.want || !errors.Is(err, row.err) {
			t.Errorf("%s: %q, error %v, want %q, error %v", name, got, err, row.want, row.err)
		}
	}
}
