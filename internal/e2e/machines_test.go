//go:build linux && all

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

	"spillway/internal/testutil/programtest"
)

// leadAddress is this machine's address on the veth links.
const leadAddress = "10.99.0.1"

// machine simulates a remote host: a network namespace behind a veth pair, with its monotonic clock
// shifted by some days.
type machine struct {
	namespace string // network namespace
	veth      string // this machine's end of the pair
	days      int
}

func newMachine(t *testing.T, days int) machine {
	t.Helper()
	m := machine{fmt.Sprintf("spillway-%d-%d", os.Getpid(), days), fmt.Sprintf("spw%d-%d", os.Getpid()%1e6, days), days}
	address := fmt.Sprintf("10.99.0.%d", days+1)
	t.Cleanup(func() { _ = exec.Command("ip", "netns", "delete", m.namespace).Run() }) // also deletes the veth pair
	for _, line := range []string{
		"netns add " + m.namespace,
		"link add " + m.veth + " type veth peer name wire netns " + m.namespace,
		"address add " + leadAddress + " peer " + address + " dev " + m.veth,
		"link set " + m.veth + " up",
		"-n " + m.namespace + " address add " + address + " peer " + leadAddress + " dev wire",
		"-n " + m.namespace + " link set wire up",
	} {
		ip(t, line)
	}
	return m
}

func ip(t *testing.T, line string) {
	t.Helper()
	if text, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v: %s", line, err, text)
	}
}

// join starts an instance on m. It also reaches the broker and the database over the veth link.
func (m machine) join(x *instanceRun, s shared, role string) *process {
	x.t.Helper()
	return start(x.t, call{
		binary: "ip", env: append(s.env(), sharedSecret, "SPILLWAY_ALLOW_HOST="+leadAddress), args: []string{
			"netns", "exec", m.namespace, "unshare", "--time", "--monotonic", fmt.Sprint(86400 * m.days), "--fork", "--kill-child",
			suite.binary, "join", x.leadAddr, "--role", role, "--name", fmt.Sprintf("%s-%d", role, m.days),
		},
	})
}

// overVeth returns the servers as other machines reach them.
func (s shared) overVeth(t *testing.T) shared {
	t.Helper()
	for _, uri := range []*string{&s.uri, &s.postgres} {
		*uri = newProxyAt(t, net.JoinHostPort(leadAddress, "0"), *uri, nil).uri
	}
	return s
}

func TestMachines_skewedClocksMatchSingleProcess(t *testing.T) {
	programtest.Study(t, "machines")
	t.Parallel()
	s := sharedServers(t)
	one := runProfile(t, call{args: fiveInstanceArgs(), env: s.env()}, 0)
	var machines []machine
	for i := range 5 {
		machines = append(machines, newMachine(t, i+1))
	}
	x := startLead(t, s, 3, 2, append(fiveInstanceArgs(), "--listen", leadAddress+":0")...)
	far := s.overVeth(t)
	for i, role := range []string{"load", "load", "load", "work", "work"} {
		x.members = append(x.members, machines[i].join(x, far, role))
	}
	x.checkMatches(s, one, time.Millisecond)
}

func TestMachines_partitionEndsRunWithoutLoss(t *testing.T) {
	programtest.Study(t, "machines")
	t.Parallel()
	s := sharedServers(t)
	cutOff, other := newMachine(t, 6), newMachine(t, 7)
	x := startLead(t, s, 1, 1, slices.Concat(short(), []string{"--listen", leadAddress + ":0", "-r", "50", "-z", endless})...)
	far := s.overVeth(t)
	loader, worker := cutOff.join(x, far, "load"), other.join(x, far, "work")
	x.lead.awaitSecond(1)
	ip(t, "link set "+cutOff.veth+" down")
	r := readRun(t, x.lead.wait(), x.dir, 5)
	if message := r.finding(t, "instance-gone"); !strings.HasPrefix(message, "load-6 was lost at ") {
		t.Errorf("finding %q", message)
	}
	if m := r.Messages; m.Applied == 0 || m.Lost != 0 || m.DuplicateEffects != 0 || m.Offered > r.dueAt(50) {
		t.Errorf("account %+v, want what was offered until then, and none of it lost", m)
	}
	if end := loader.wait(); end.code != 6 {
		t.Errorf("the machine without a wire ended with exit %d, want 6:\n%s", end.code, end.output())
	}
	if end := worker.wait(); end.code != 0 {
		t.Errorf("the other one ended with exit %d:\n%s", end.code, end.output())
	}
	s.discard(t, r.Run.ID)
}
