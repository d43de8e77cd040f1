//go:build linux

package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

// leadAddress is that of this machine on the wires to others.
const leadAddress = "10.99.0.1"

// machine is another one as far as a test can have it: a network of its own at the end of a wire, and clocks that began some days earlier.
type machine struct {
	space string // its network namespace
	wire  string // the end that this machine has
	days  int
}

func newMachine(t *testing.T, days int) machine {
	t.Helper()
	m := machine{fmt.Sprintf("spillway-%d-%d", os.Getpid(), days), fmt.Sprintf("spw%d-%d", os.Getpid()%1e6, days), days}
	address := fmt.Sprintf("10.99.0.%d", days+1)
	t.Cleanup(func() { _ = exec.Command("ip", "netns", "delete", m.space).Run() }) // and with it the wire
	for _, line := range []string{
		"netns add " + m.space,
		"link add " + m.wire + " type veth peer name wire netns " + m.space,
		"address add " + leadAddress + " peer " + address + " dev " + m.wire,
		"link set " + m.wire + " up",
		"-n " + m.space + " address add " + address + " peer " + leadAddress + " dev wire",
		"-n " + m.space + " link set wire up",
	} {
		ip(t, line)
	}
	return m
}

func ip(t *testing.T, line string) {
	t.Helper()
	if said, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v: %s", line, err, said)
	}
}

// join starts an instance there, which reaches broker and database over the wire, too.
func (m machine) join(x *several, s shared, role string) *process {
	x.t.Helper()
	return start(x.t, call{
		binary: "ip", env: append(s.env(), sharedSecret, "SPILLWAY_ALLOW_HOST="+leadAddress), args: []string{
			"netns", "exec", m.space, "unshare", "--time", "--monotonic", fmt.Sprint(86400 * m.days), "--fork", "--kill-child",
			suite.binary, "join", x.at, "--role", role, "--name", fmt.Sprintf("%s-%d", role, m.days),
		},
	})
}

// onTheWire returns the servers as other machines reach them.
func (s shared) onTheWire(t *testing.T) shared {
	t.Helper()
	for _, uri := range []*string{&s.uri, &s.postgres} {
		*uri = newProxyAt(t, net.JoinHostPort(leadAddress, "0"), *uri, nil).uri
	}
	return s
}

// changesTheNetwork leaves a test out unless it is asked for.
func changesTheNetwork(t *testing.T) {
	t.Helper()
	if os.Getenv("NIGHTLY") == "" {
		t.Skip("make machines-nightly runs it")
	}
}

func TestMachinesWithOtherClocksGiveTheAccountOfOne(t *testing.T) {
	t.Parallel()
	changesTheNetwork(t)
	s := sharedServers(t)
	one := runProfile(t, call{args: forFive(), env: s.env()}, 0)
	var machines []machine
	for i := range 5 {
		machines = append(machines, newMachine(t, i+1))
	}
	x := startLead(t, s, 3, 2, append(forFive(), "--listen", leadAddress+":0")...)
	far := s.onTheWire(t)
	for i, role := range []string{"load", "load", "load", "work", "work"} {
		x.members = append(x.members, machines[i].join(x, far, role))
	}
	x.endAs(s, one, time.Millisecond)
}

func TestMachinesThatAreCutOffEndTheRunAndLoseNothing(t *testing.T) {
	t.Parallel()
	changesTheNetwork(t)
	s := sharedServers(t)
	cutOff, other := newMachine(t, 6), newMachine(t, 7)
	x := startLead(t, s, 1, 1, slices.Concat(short(), []string{"--listen", leadAddress + ":0", "-r", "50", "-z", endless})...)
	far := s.onTheWire(t)
	loader, worker := cutOff.join(x, far, "load"), other.join(x, far, "work")
	x.lead.awaitSecond(1)
	ip(t, "link set "+cutOff.wire+" down")
	r := readRun(t, x.lead.wait(), x.dir, 5)
	if message := r.finding(t, "instance-gone"); !strings.HasPrefix(message, "load-6 was lost at ") {
		t.Errorf("finding %q", message)
	}
	if m := r.Messages; m.Applied == 0 || m.Lost != 0 || m.DuplicateEffects != 0 || m.Offered > r.dueAt(50) {
		t.Errorf("account %+v, want what was offered until then, and none of it lost", m)
	}
	if end := loader.wait(); end.code != 6 {
		t.Errorf("the machine without a wire ended with exit %d, want 6:\n%s", end.code, end.said())
	}
	if end := worker.wait(); end.code != 0 {
		t.Errorf("the other one ended with exit %d:\n%s", end.code, end.said())
	}
	s.discard(t, r.Run.ID)
}
