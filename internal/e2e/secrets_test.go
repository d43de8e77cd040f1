//go:build linux && all

package e2e

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

func TestPasswords_absentFromAllOutputs(t *testing.T) {
	t.Parallel()
	admin := sharedServers(t)
	s, brokerPassword := admin.brokerUser(t, "administrator", allPermissions)
	role, databasePassword := admin.role(t)
	s.postgres = role.postgres
	admin.grantCreate(t, role)

	dir := filepath.Join(t.TempDir(), "out")
	// The threshold is missed, so that the output includes findings and kept resources.
	storage, signature := newStorage(t), brokerPassword // a secret that is searched for anyway
	p := start(t, call{args: short("-z", "5m", "--set", "thresholds=[messages.offered==1]", "-o", dir), env: append(s.env(),
		"SPILLWAY_UPLOAD="+storage.URL+"/run.tar.gz?Signature="+signature)})
	p.awaitValidSample()
	page := metricsPage(t, p)
	arguments := must.Get(os.ReadFile(filepath.Join("/proc", strconv.Itoa(p.cmd.Process.Pid), "cmdline")))(t)
	p.signal(syscall.SIGINT)
	r := readRun(t, p.wait(), dir, 3)
	outputs := allOutputs(t, r)
	for what, text := range outputs {
		for _, secret := range []string{brokerPassword, databasePassword} {
			if strings.Contains(text, secret) {
				t.Errorf("a password is in %s", what)
			}
		}
	}
	if strings.Contains(page+string(arguments), brokerPassword) || strings.Contains(page+string(arguments), databasePassword) {
		t.Error("a password is in the metrics or in the process list")
	}
	uploaded := storage.files(t)
	for name, text := range uploaded {
		if outputs[filepath.Join(dir, strings.TrimPrefix(name, r.Run.ID))] != text {
			t.Errorf("%s was uploaded, and is not in the folder", name)
		}
	}
	if want := len(outputs) - 2; len(uploaded) != want { // without the console output, and the record of checksums
		t.Errorf("%d files were uploaded, want %d", len(uploaded), want)
	}
	admin.discard(t, r.Run.ID)
}

func TestPasswords_fromFile(t *testing.T) {
	t.Parallel()
	admin := sharedServers(t)
	s, password := admin.brokerUser(t, "administrator", allPermissions)
	address := must.Get(url.Parse(s.uri))(t)
	name := address.User.Username()
	address.User = nil
	s.uri = address.String()
	file := filepath.Join(t.TempDir(), "password")
	must.Do(t, os.WriteFile(file, []byte(password+"\n"), 0o600))
	r := runProfile(t, call{args: short("--username", name, "--password-file", file), env: s.env()}, 0)
	for what, text := range allOutputs(t, r) {
		if strings.Contains(text, password) {
			t.Errorf("the password is in %s", what)
		}
	}
	admin.checkCleanedUp(t, r.Run.ID)
}

func TestPasswords_absentFromServerArguments(t *testing.T) {
	t.Parallel()
	own := takePrometheusStack(t)
	env := own.env()
	shown := spillway(t, call{args: []string{"stack", "status", "--json", "--show-secrets"}, env: env})
	passwords := map[string]bool{}
	for _, found := range regexp.MustCompile(`//[^:/"]+:([^@"]+)@`).FindAllStringSubmatch(shown.stdout, -1) {
		passwords[found[1]] = true
	}
	if len(passwords) == 0 {
		t.Fatalf("no passwords in %s", shown.output())
	}
	for _, p := range servers(t, own.cmd.Process.Pid) {
		for password := range passwords {
			if strings.Contains(p.arguments, password) {
				t.Errorf("%s %d has a password among its arguments", p.name, p.pid)
			}
		}
	}
	hidden := spillway(t, call{args: []string{"stack", "status"}, env: env})
	for password := range passwords {
		if strings.Contains(hidden.output(), password) {
			t.Error("stack status shows a password unasked")
		}
	}
}
