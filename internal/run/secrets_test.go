package run

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/broker/redrive"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

func TestRedrive_refusesMaskedEffect(t *testing.T) {
	t.Parallel()
	p := Parking{Profile: profileWith(t, plainLoad+`effect: {kind: http, url: "http://localhost/?token=hunter2"}`).Redacted()}
	if _, _, err := p.Redrive(t.Context(), redrive.Options{}, true); err == nil || !strings.Contains(err.Error(), "effect.url has xxxxx") {
		t.Errorf("got %v, want a refusal that names effect.url", err)
	}
}

// leakyStack is a stack whose log contains a password.
type leakyStack struct{ stack.Control }

func (leakyStack) CopyLogs(dir string, _ map[string]string) error {
	return errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "postgres.log"), []byte("hunter2\n"), 0o644))
}

func TestRun_masksSecrets(t *testing.T) {
	t.Parallel()
	var progress strings.Builder
	log := func(_ lifecycle.LineKind, line string) { progress.WriteString(line) }
	o := &Options{Profile: profileWith(t, plainLoad), Dir: t.TempDir(), Log: log, Servers: Servers{Control: leakyStack{}}}
	o.Servers.Broker.Password = "hunter2"
	r := &run{servers: servers{opts: o}, outputDir: outputDir{dir: o.Dir}}
	_, r.secrets = collectSecrets(t.Context(), o)
	r.Env = envOf(o)
	r.Logf("hunter2")
	must.Do(t, r.saveResult(&result.Result{Findings: []result.Finding{{What: "hunter2"}}}))
	r.copyServerLogs()
	read := func(name string) string { return string(must.Get(os.ReadFile(filepath.Join(r.dir, name)))(t)) }
	for where, text := range map[string]string{
		"the progress": progress.String(), "the result": read(result.FileResult), "the log": read(filepath.Join(result.DirStackLogs, "postgres.log")),
	} {
		if strings.Contains(text, "hunter2") || !strings.Contains(text, "xxxxx") {
			t.Errorf("the password is not masked in %s", where)
		}
	}
}

func profileWith(t *testing.T, keys string) *profile.Profile {
	t.Helper()
	return must.Get(profile.Parse(profile.Source{Data: []byte("name: a\n" + keys)}, nil))(t)
}

const plainLoad = "load: {rate: 10, duration: 10s}\n"
