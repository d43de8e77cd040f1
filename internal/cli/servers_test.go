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

// up is a stack with all services.
type up struct{ stack.Control }

func (up) Versions() map[string]string {
	return map[string]string{stack.RabbitMQ: "4.3.6", stack.PostgreSQL: "18.6", stack.Prometheus: "3.5.3"}
}

func (up) Addresses() stack.Addresses {
	return stack.Addresses{AMQP: "amqp://ours:theirs@h", Management: "http://ours:theirs@h"}
}

// What a run does not use is not its to break.
func TestAServerOfAStackIsHiddenWhereAnotherWasGiven(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		flags serverFlags
		want  []string
	}{
		"none given":       {serverFlags{}, []string{stack.PostgreSQL, stack.Prometheus, stack.RabbitMQ}},
		"a broker given":   {serverFlags{uris: []string{"amqp://h"}}, []string{stack.PostgreSQL, stack.Prometheus}},
		"a database given": {serverFlags{postgres: "postgres://h"}, []string{stack.Prometheus, stack.RabbitMQ}},
	} {
		if got := slices.Sorted(maps.Keys(hideGivenServers(up{}, row.flags).Versions())); !slices.Equal(got, row.want) {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}

// TestServersOfOurOwnAreReachedByTheirOwnLogin has a password in the environment, as it stands there for another broker.
func TestServersOfOurOwnAreReachedByTheirOwnLogin(t *testing.T) {
	t.Parallel()
	const postgres = "postgres://h/d"
	a, f := &app{getenv: func(string) string { return "p" }}, serverFlags{username: "u", credentials: "c", postgres: postgres}
	s := must.Get(a.given(f, &profile.Profile{Broker: profile.BrokerRabbitMQ}))(t)
	complete(&s, &stack.Selection{Control: up{}}, f)
	if b := &s.Broker; b.Username+b.Password+b.Credentials != "" || !slices.Equal(b.URIs, []string{"amqp://ours:theirs@h"}) {
		t.Errorf("it is reached by %+v", b)
	}
}

func TestAnAddressWithAReservedCharacterIsExplainedAndNotShown(t *testing.T) {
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
				if said := out + errs; code != result.ExitUsage || strings.Contains(said, "cret") || strings.Contains(said, start+c) || !strings.Contains(said, "%2F") {
					t.Errorf("%v: exit %d with %q; want %d and how to encode it", args, code, said, result.ExitUsage)
				}
			}
		}
	}
}

// TestVariablesOfOtherProjectsAreNotForServersOfOurOwn is not parallel, since it sets them.
func TestVariablesOfOtherProjectsAreNotForServersOfOurOwn(t *testing.T) {
	t.Setenv("PGSERVICE", "theirs")
	forgetVariables()
	if value, there := os.LookupEnv("PGSERVICE"); there {
		t.Errorf("PGSERVICE is still %q", value)
	}
}

func TestAPasswordIsTheSameHoweverItsFileWasSaved(t *testing.T) {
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
		if got, err := passwordIn([]byte(row.file)); got != row.want || !errors.Is(err, row.err) {
			t.Errorf("%s: %q, error %v, want %q, error %v", name, got, err, row.want, row.err)
		}
	}
}
