package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// namedEnv is an environment whose variable NAME has {{instance}}.
func namedEnv(t *testing.T) []string {
	t.Helper()
	return must.Get(Environment(&profile.UserService{Env: map[string]string{"NAME": "w{{ instance }}"}}, &Servers{}))(t)
}

func awaitLog(t *testing.T, dir, label, want string) {
	t.Helper()
	eventually(t, want+" in the log of "+label, func() bool {
		text, _ := os.ReadFile(logPath(dir, label)) // a missing log counts as empty
		return strings.Contains(string(text), want)
	})
}

func TestStart_numbersProcesses(t *testing.T) {
	t.Parallel()
	cfg := program(t, `echo "<{{instance}} $NAME>"; `+healthyScript)
	cfg.Env = namedEnv(t)
	cfg.Count = 2
	cfg.Also = map[string][]string{"relay": cfg.Command, "api": cfg.Command}
	begin(t, cfg)

	for label, want := range map[string]string{"1": "<1 w1>", "2": "<2 w2>", "api": "<3 w3>", "relay": "<4 w4>"} {
		awaitLog(t, cfg.Dir, label, want)
	}

	_, _ = StartCompanions(t.Context(), &cfg, map[string][]string{"cache": {"/bin/sh", "-c", `echo "<{{instance}} $NAME>"`}}) // it exits
	awaitLog(t, cfg.Dir, "companion.cache", "<5 w5>")
}

func TestStart_numbersContainers(t *testing.T) {
	t.Parallel()
	client := filepath.Join(t.TempDir(), "docker")
	must.Do(t, os.Symlink("/bin/sh", client)) // its option -c takes a value, like Docker's
	cfg := program(t, "")
	cfg.Command = []string{client, "-c", `[ "$0" = run ] || exit 0; echo "$* with $NAME"; ` + "echo ready; exec sleep 1000", "run", "--name", "shop{{instance}}", "shop"}
	cfg.Env = namedEnv(t)
	cfg.Variables = []string{"NAME"}
	cfg.Count = 2
	begin(t, cfg)

	awaitLog(t, cfg.Dir, "2", "--env NAME --name shop2 shop with w2")
}

func TestOtherCommands_haveInstanceZero(t *testing.T) {
	t.Parallel()
	cfg := Config{Env: namedEnv(t), Dir: t.TempDir()}
	command := []string{"/bin/sh", "-c", `echo "<{{instance}} $NAME>"`}

	must.Do(t, Setup{Command: command, Env: cfg.Env, Dir: cfg.Dir, Timeout: time.Minute}.Run(t.Context()))
	awaitLog(t, cfg.Dir, "setup", "<0 w0>")

	done := Command{Args: command, Service: &cfg, Timeout: time.Minute}
	if output := string(must.Get(done.run(t.Context()))(t)); output != "<0 w0>\n" {
		t.Errorf("service.done.command printed %q", output)
	}
}

func TestCheckTemplates_refusesInstanceInFile(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{Service: profile.UserService{
		Env: map[string]string{"NAME": "{{instance}}"}, Templates: map[string]string{"a.yml": "name: {{instance}}", "b.yml": "{{amqp}}"},
	}}
	var paths []string
	CheckTemplates(p, func(path, _ string) { paths = append(paths, path) })
	if len(paths) != 1 || paths[0] != "service.files.a.yml" {
		t.Errorf("problems at %q", paths)
	}
}
