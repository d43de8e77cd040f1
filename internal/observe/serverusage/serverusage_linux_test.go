package serverusage

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

// busyServer is a shell below another, as a server is below its supervisor. It computes when it is told to.
type busyServer struct {
	supervisor int
	orders     io.Writer
	replies    *bufio.Reader
}

func startBusyServer(t *testing.T) *busyServer {
	t.Helper()
	const script = `echo ready; while read n; do while [ $n -gt 0 ]; do n=$((n-1)); done; echo done; done`
	cmd := exec.Command("sh", "-c", `sh -c "$0"; true`, script)
	orders := must.Get(cmd.StdinPipe())(t)
	replies := bufio.NewReader(must.Get(cmd.StdoutPipe())(t))
	must.Do(t, cmd.Start())
	t.Cleanup(func() { must.Do(t, errors.Join(orders.Close(), cmd.Wait())) })
	must.Get(replies.ReadString('\n'))(t)
	return &busyServer{cmd.Process.Pid, orders, replies}
}

// compute returns the CPU time of the server so far.
func (s *busyServer) compute(t *testing.T) time.Duration {
	t.Helper()
	must.Get(fmt.Fprintln(s.orders, 50_000))(t)
	must.Get(s.replies.ReadString('\n'))(t)
	return child.CPUTime(child.Descendants(s.supervisor)[0])
}

func report(m *Meter) *result.Utilization {
	res := &result.Result{Utilization: &result.Utilization{}, Rates: result.Rates{Confirmed: new(100.0)}}
	m.Report(nil, res, nil)
	return res.Utilization
}

func TestMeter_sumsNodesAcrossARestart(t *testing.T) {
	t.Parallel()
	first, second, restarted := startBusyServer(t), startBusyServer(t), startBusyServer(t)
	pids := map[string]int{"a": first.supervisor, "b": second.supervisor}
	now := time.Duration(0)
	m := New(Config{
		Broker: []string{"a", "b"}, Now: func() time.Duration { return now },
		Supervisors: func(context.Context) (map[string]int, error) { return pids, nil },
	})

	before := first.compute(t) + second.compute(t)
	m.Measure(t.Context(), now)
	used := first.compute(t) + second.compute(t) - before
	m.read(t.Context())
	pids["b"] = restarted.supervisor
	used += restarted.compute(t)
	now = 2 * time.Second
	m.Measure(t.Context(), now)

	u := report(m)
	if got, want := *u.BrokerCPUCores, used.Seconds()/2; got < 0.99*want || got > 1.05*want {
		t.Errorf("%v cores, want %v", got, want)
	}
	if got, want := *u.BrokerCPUSecondsPerMessage, *u.BrokerCPUCores/100; got != want {
		t.Errorf("%v s per message, want %v", got, want)
	}
	if one := float64(child.Resident(child.Descendants(first.supervisor))); *u.BrokerResidentPeakBytes < one || *u.BrokerResidentPeakBytes > 1.5*one {
		t.Errorf("peak of %v bytes, want that of one node, about %v", *u.BrokerResidentPeakBytes, one)
	}
	if u.DatabaseCPUCores != nil {
		t.Errorf("%v cores without a database", *u.DatabaseCPUCores)
	}
}

func TestMeter_reportsNothingThatIsNotTheRunsOwn(t *testing.T) {
	t.Parallel()
	pids := map[string]int{"a": startBusyServer(t).supervisor}
	var why error
	m := New(Config{
		Broker: []string{"a"}, Now: func() time.Duration { return 0 },
		Supervisors: func(context.Context) (map[string]int, error) { return pids, why },
	})

	m.Measure(t.Context(), 0)
	why = errors.New("another run shared them")
	m.read(t.Context())
	why = nil
	m.Measure(t.Context(), 0)

	if u := report(m); u.BrokerCPUCores != nil || u.BrokerResidentPeakBytes != nil || !strings.Contains(strings.Join(u.Unknown, ""), "another run") {
		t.Errorf("%+v", u)
	}
}
