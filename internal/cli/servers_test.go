package cli

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

// localBroker is a stack that has the address of a broker.
type localBroker struct{ stack.Control }

func (localBroker) Addresses() stack.Addresses {
	return stack.Addresses{AMQP: "amqp://ours:theirs@h", Management: "http://ours:theirs@h"}
}

// The environment holds a password that is meant for another broker.
func TestLocalServers_useTheirOwnLogin(t *testing.T) {
	t.Parallel()
	const postgres = "postgres://h/d"
	a := &app{getenv: func(name string) string { return map[string]string{"SPILLWAY_PASSWORD": "p"}[name] }}
	f := serverFlags{username: "u", credentialsFile: "c", postgres: postgres}
	s := must.Get(a.serverSpec(f, &profile.Profile{Broker: profile.BrokerRabbitMQ}))(t).WithLocal(&stack.Selection{Control: localBroker{}})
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
