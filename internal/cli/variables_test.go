package cli

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/input/textfile"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

func TestEnvironment_commandVariableReplacesSharedOne(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ variable, value, command, flag, want string }{
		{"SPILLWAY_OUT", "report.md", "report", "out", ""},
		{"SPILLWAY_REPORT_OUT", "report.md", "report", "out", "report.md"},
		{"SPILLWAY_FROM", "testdata", "plan", "from", "[]"},
		{"SPILLWAY_PLAN_FROM", "testdata", "plan", "from", "[testdata]"},
		{"SPILLWAY_JSON", "drills.json", "drill", "json", ""},
		{"SPILLWAY_DRILL_JSON", "drills.json", "drill", "json", "drills.json"},
		{"SPILLWAY_MARKDOWN", "drills.md", "drill", "markdown", ""},
		{"SPILLWAY_DRILL_MARKDOWN", "drills.md", "drill", "markdown", "drills.md"},
	} {
		env := map[string]string{tt.variable: tt.value}
		a := &app{getenv: func(name string) string { return env[name] }}
		cmd, _, err := a.newRoot().Find([]string{tt.command})
		must.Do(t, err)

		must.Do(t, applyEnvironment(cmd, a.getenv))
		if got := cmd.Flags().Lookup(tt.flag).Value.String(); got != tt.want {
			t.Errorf("with %s, %s --%s = %q, want %q", tt.variable, tt.command, tt.flag, got, tt.want)
		}
	}
}

func TestLabelFlag(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]map[string]string{
		`a=1,b=2`:            {"a": "1", "b": "2"},
		`"a=1,2",team=x`:     {"a": "1,2", "team": "x"},
		`"a=1,b=2"`:          {"a": "1,b=2"},
		`note=a, b`:          {"note": "a, b"},
		`note=a, b=c`:        {"note": "a, b=c"},
		`sizes=1,2,3`:        {"sizes": "1,2,3"},
		`note=say "hi"`:      {"note": `say "hi"`},
		`url=http://h/?a=b`:  {"url": "http://h/?a=b"},
		"note=one\nline=two": {"note": "one\nline=two"},
	} {
		var got labelFlag
		if err := got.Set(text); err != nil || !maps.Equal(got, want) {
			t.Errorf("--label %s = %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestEnvironment_warnsOfIgnoredInstanceVariables(t *testing.T) {
	t.Parallel()
	baseline := filepath.Join("testdata", "releases", "9b83f011", "baseline")
	for _, args := range [][]string{
		{"gate", "--baseline", baseline}, {"drill", "--random", "1"},
	} {
		env := map[string]string{"SPILLWAY_LOAD_INSTANCES": "2", "SPILLWAY_WORK_INSTANCES": "0"}
		if args[0] == "drill" {
			env = map[string]string{"SPILLWAY_WORK_INSTANCES": "2"}
		}
		var stderr strings.Builder
		a := &app{stdout: t.Output(), stderr: &stderr, getenv: func(name string) string { return env[name] }, files: traffic.Files{}}
		root := a.newRoot()
		root.SetArgs(append(args, "--uri", "invalid", "--quiet", "-o", t.TempDir()))
		_ = root.ExecuteContext(canceled(t)) // the invalid address ends it before any server is started
		if got := stderr.String(); strings.Count(got, "_INSTANCES is ignored") != 1 {
			t.Errorf("%s: standard error %q, want one warning", args[0], got)
		}
	}
}

func TestBrokerLogin(t *testing.T) {
	t.Parallel()
	both := map[string]string{"SPILLWAY_USERNAME": "name", "SPILLWAY_PASSWORD": "word"}
	for name, tt := range map[string]struct {
		env        map[string]string
		args, want string
		warns      bool
	}{
		"--uri wins":             {both, "--uri amqp://v:q@h", ":", true},
		"over a password alone":  {map[string]string{"SPILLWAY_PASSWORD": "word"}, "--uri amqp://v:q@h", ":", true},
		"over a user name alone": {map[string]string{"SPILLWAY_USERNAME": "name"}, "--uri amqp://v:q@h", ":", true},
		"both have one login":    {both, "--uri amqp://name:word@h", ":", false},
		"--uri has no login":     {both, "--uri amqp://h", "name:word", false},
	} {
		a, f := parseServerFlags(t, tt.env, strings.Fields(tt.args)...)
		var stderr strings.Builder
		a.stderr = &stderr
		s := must.Get(a.externalServers(*f, &profile.Profile{Broker: profile.BrokerRabbitMQ}))(t)
		got, warned := s.Broker.Username+":"+s.Broker.Password, strings.Contains(stderr.String(), "remove the login from --uri")
		if got != tt.want || warned != tt.warns {
			t.Errorf("%s: login %q, warning %q, want %q, %t", name, got, &stderr, tt.want, tt.warns)
		}
	}
}

func TestPasswordFile_sizeLimit(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "password")
	writeTestFile(t, path, "word")
	must.Do(t, os.Truncate(path, 3<<30))
	if _, err := new(app).brokerPassword(&serverFlags{passwordFile: path}); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("error = %v, want %v", err, textfile.ErrTooLarge)
	}
}

func canceled(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}
