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

func TestEnvironment_sharedVariableIsFallback(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	existing, report, later := filepath.Join(dir, "step_summary"), filepath.Join(dir, "rep.md"), filepath.Join(dir, "next-run")
	writeTestFile(t, existing, "")
	for name, tt := range map[string]struct {
		env           map[string]string
		flag          string
		want, warning string
	}{
		"report to a new file":       {map[string]string{"SPILLWAY_OUT": report}, "report out", report, ""},
		"report to an existing file": {map[string]string{"SPILLWAY_OUT": existing}, "report out", existing, ""},
		"the directory of a run":     {map[string]string{"SPILLWAY_OUT": dir}, "report out", "", ""},
		"that of a later run":        {map[string]string{"SPILLWAY_OUT": later}, "report out", "", "set $SPILLWAY_REPORT_OUT"},
		"the own variable wins":      {map[string]string{"SPILLWAY_OUT": report, "SPILLWAY_REPORT_OUT": "own"}, "report out", "own", ""},
		"plan from a directory":      {map[string]string{"SPILLWAY_FROM": dir}, "plan from", "[" + dir + "]", ""},
		"the queue of redrive":       {map[string]string{"SPILLWAY_FROM": "orders.parked"}, "plan from", "[]", ""},
		"drill to a file":            {map[string]string{"SPILLWAY_JSON": "drills.json"}, "drill json", "drills.json", ""},
		"drill to standard output":   {map[string]string{"SPILLWAY_JSON": "-"}, "drill json", "-", ""},
		"the summary of gate":        {map[string]string{"SPILLWAY_MARKDOWN": "gate.md"}, "drill markdown", "", ""},
		"the summary of drill":       {map[string]string{"SPILLWAY_DRILL_MARKDOWN": "drills.md"}, "drill markdown", "drills.md", ""},
		"the boolean of search":      {map[string]string{"SPILLWAY_JSON": "1"}, "drill json", "", ""},
	} {
		var stderr strings.Builder
		a := &app{stderr: &stderr, getenv: func(name string) string { return tt.env[name] }}
		command, flag, _ := strings.Cut(tt.flag, " ")
		cmd, _, err := a.newRoot().Find([]string{command})
		must.Do(t, err)
		must.Do(t, a.applyEnvironment(cmd))
		if got := cmd.Flags().Lookup(flag).Value.String(); got != tt.want {
			t.Errorf("%s: --%s = %q, want %q", name, flag, got, tt.want)
		}
		if got := stderr.String(); !strings.Contains(got, tt.warning) || (tt.warning == "" && got != "") {
			t.Errorf("%s: standard error %q, want %q", name, got, tt.warning)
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
		"the environment wins":   {both, "--uri amqp://v:q@h --prefer-env-login", "name:word", false},
	} {
		a, f := parseServerFlags(t, tt.env, strings.Fields(tt.args)...)
		var stderr strings.Builder
		a.stderr = &stderr
		s := must.Get(a.externalServers(*f, &profile.Profile{Broker: profile.BrokerRabbitMQ}))(t)
		got, warned := s.Broker.Username+":"+s.Broker.Password, strings.Contains(stderr.String(), "--prefer-env-login")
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
