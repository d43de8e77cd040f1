package cli

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/doctor"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestDoctor_rejectsRemoteHostWithoutConnecting(t *testing.T) {
	t.Parallel()
	server := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer server.Close()
	_, port, err := net.SplitHostPort(server.Addr().String())
	must.Do(t, err)
	at := "u:secret@0.0.0.0:" + port + "/" // reaches this machine, but the host rule treats it as remote
	code, out, _ := runCommand(t, "", "doctor", "--json", "--uri", "amqp://"+at, "--management", "http://"+at, "--postgres", "postgres://"+at+"d")
	if code != result.ExitEnvironment || strings.Contains(out, "secret") {
		t.Errorf("exit %d with %s", code, out)
	}
	var report struct{ Checks []doctor.Check }
	must.Do(t, json.Unmarshal([]byte(out), &report))
	refused := false
	for _, c := range report.Checks {
		switch {
		case c.Name == "hosts" && c.Condition == doctor.Missing && strings.Contains(c.Detail, "--allow-host 0.0.0.0"):
			refused = true
		case c.Area == "broker" || c.Area == "database":
			t.Errorf("asked: %+v", c)
		}
	}
	if !refused {
		t.Errorf("no word of the host in %+v", report.Checks)
	}
	own := must.Get(net.Dial("tcp", server.Addr().String()))(t)
	defer own.Close()
	first := must.Get(server.Accept())(t)
	defer first.Close()
	if first.RemoteAddr().String() != own.LocalAddr().String() {
		t.Error("the host was asked")
	}
}

// closedAddress returns an address that refuses connections: its port is bound, but not listening.
func closedAddress(t *testing.T) string {
	t.Helper()
	socket := must.Get(syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0))(t)
	syscall.CloseOnExec(socket)
	t.Cleanup(func() { _ = syscall.Close(socket) })
	must.Do(t, syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	at := must.Get(syscall.Getsockname(socket))(t)
	return fmt.Sprintf("127.0.0.1:%d", at.(*syscall.SockaddrInet4).Port)
}

func TestDoctor_reportsUnavailableFaults(t *testing.T) {
	t.Parallel()
	at := closedAddress(t)
	doctor := []string{"doctor", "--uri", "amqp://" + at + "/", "--management", "http://" + at, "--postgres", "postgres://" + at + "/d"}
	_, out, _ := runCommand(t, "", append(doctor, "--profile", "outage")...)
	for _, want := range []string{"note     faults: postgres.stop", "replaces postgres.stop", "ok       faults: workers.fail", "missing  broker: broker", "missing  database: answers"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
	_, out, _ = runCommand(t, "", doctor...)
	if !strings.Contains(out, "note     faults: postgres.freeze") {
		t.Errorf("a fault that the profile does not have is needed:\n%s", out)
	}
}

func TestDoctor_checksBrokerOfURI(t *testing.T) {
	t.Parallel()
	at := closedAddress(t)
	code, out, _ := runCommand(t, "", "doctor", "--uri", "nats://"+at, "--postgres", "postgres://"+closedAddress(t)+"/d")
	if want := "missing  broker: answers"; code != result.ExitEnvironment || !strings.Contains(out, want) || !strings.Contains(out, "nats://"+at) {
		t.Errorf("exit %d, want %d with %q\n%s", code, result.ExitEnvironment, want, out)
	}
}

func TestDoctor_reportsNoClusterWithContainers(t *testing.T) {
	path := t.TempDir()
	t.Setenv("PATH", path)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	must.Do(t, os.WriteFile(filepath.Join(path, "docker"), []byte("#!/bin/sh\n"), 0o755)) // a working container engine
	code, out, _ := runCommand(t, "", "doctor", "--source", "compose")
	output := strings.Join(strings.Fields(out), " ")
	for _, want := range []string{
		"note faults: broker.kill not checked", "note faults: broker.node-kill needs a cluster",
		"note faults: broker.leader-loss needs a cluster", "note faults: broker.partition needs a cluster",
	} {
		if code != result.ExitPass || !strings.Contains(output, want) {
			t.Errorf("exit %d, and %q is not in\n%s", code, want, out)
		}
	}
}
