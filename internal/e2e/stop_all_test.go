//go:build linux && all

package e2e

import (
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestSearch_endsAnOverloadEarly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	overload := set("load.rate=300", "load.duration=30s", "load.warmup=1s", "workers.count=1", "workers.concurrency=8", "workers.service.mean=80ms")
	p := start(t, call{args: slices.Concat([]string{"search", "steady", "--verbose", "-o", dir}, busy, overload, fewQueues), env: sharedServers(t).env()})
	p.awaitOutput("run 2 of about ")
	p.signal(syscall.SIGINT)
	end := p.wait()
	r := must.Get(upgrade.ReadResult(filepath.Join(dir, "300", "01")))(t)
	if m := r.Messages; r.Run.Shortened == nil || m.Offered >= 300*31 || m.QueuedAtEnd == 0 || m.Lost != 0 || !strings.Contains(end.stdout, "early") {
		t.Errorf("shortened %+v with the account %+v, want a part of the load, and its backlog counted:\n%s", r.Run.Shortened, m, end.output())
	}
}

// The workers run in separate processes, which must also exit.
func TestStop_killLeavesNoServers(t *testing.T) {
	t.Parallel()
	env, flags := withoutStack(t)
	p := start(t, call{args: slices.Concat([]string{"run", "steady", "-r", "100", "-z", "5m", "--set", "workers.processes=2"}, fewQueues, flags), env: env})
	p.awaitOutput("s load ")
	workers, started := p.twoWorkers(), servers(t, p.cmd.Process.Pid)
	if slices.ContainsFunc(workers, func(c proc) bool {
		return strings.Contains(c.arguments, "amqp") || strings.Contains(c.arguments, "postgres")
	}) {
		t.Errorf("worker processes %v, want 2 without addresses", workers)
	}
	p.signal(syscall.SIGKILL)
	eventually(t, "the end of all servers", func() bool { return len(alive(t, started)) == 0 })

	t.Run("a second Ctrl-C aborts the next one at once and leaves nothing", func(t *testing.T) { abort(t, env, flags) })
}

// twoWorkers waits for a run's two worker processes, and returns them.
func (p *process) twoWorkers() (found []proc) {
	p.t.Helper()
	eventually(p.t, "two worker processes", func() bool {
		found = workerProcesses(p.t, p.cmd.Process.Pid)
		return len(found) == 2
	})
	return found
}

// abort runs a load whose drain lasts until the second signal: the backlog of 3 s takes the workers
// 10 minutes.
func abort(t *testing.T, env, flags []string) {
	t.Helper()
	dir := t.TempDir()
	slow := []string{"run", "steady", "-r", "200", "-z", "5m", "--set", "workers.rate_limit=1", "--set", "drain.timeout=" + endless, "-o", dir}
	p := start(t, call{args: slices.Concat(slow, fewQueues, flags), env: env})
	p.await(regexp.MustCompile(`s load .* applied [1-9]`))
	p.awaitSecond(3)
	started := servers(t, p.cmd.Process.Pid)
	p.signal(syscall.SIGINT)
	p.awaitOutput("press Ctrl-C again to abort")
	p.awaitOutput("s drain ")
	eventually(t, "what is known at the first one", func() bool { _, err := upgrade.ReadResult(dir); return err == nil })
	p.signal(syscall.SIGINT)
	if end := p.wait(); end.code != 130 {
		t.Errorf("exit %d, want 130\n%s", end.code, end.output())
	}
	eventually(t, "the end of all servers", func() bool { return len(alive(t, started)) == 0 })
	known := must.Get(upgrade.ReadResult(dir))(t) // saved before the drain, in case the run is killed
	// After a drain the queues would have been read.
	if m := known.Messages; known.Verdict != result.Interrupted || !known.Interrupted() || m.Offered < 100 || m.Applied == 0 || m.Lost != 0 || m.NotAudited == 0 {
		t.Errorf("saved: %s, account %+v; want what was known of an interrupted run", known.Verdict, m)
	}
}

// The workers run in separate processes, which must shut down gracefully.
func TestStop_hangupDrainsAuditsAndSaves(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) { // under nohup; a child inherits an ignored signal, but not a handler
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	s := sharedServers(t)
	dir := t.TempDir()
	p := start(t, call{args: inProcesses("-z", "5m", "-o", dir), env: s.env()})
	p.awaitValidSample()
	workers := p.twoWorkers()
	p.out.close()
	p.err.close()
	p.signal(syscall.SIGHUP)
	p.signal(syscall.SIGHUP) // of the shell and of the kernel
	r := readRun(t, p.wait(), dir, 130)
	r.noErrors(t)
	if left := alive(t, workers); !r.Interrupted() || len(left) != 0 {
		t.Errorf("interrupted: %v; of the workers %v are left %v", r.Interrupted(), workers, left)
	}
	m := r.Messages
	if m.Offered == 0 || m.Offered > r.dueAt(200) || m.Applied != m.Offered || m.Confirmed != m.Offered || m.Lost+m.QueuedAtEnd+m.Shed != 0 {
		t.Errorf("account %+v, want all that was offered until the signal applied", m)
	}
	s.checkCleanedUp(t, r.Run.ID)
}

func TestSearch_printsPartialAnswerOnInterrupt(t *testing.T) {
	t.Parallel()
	s, _ := sharedServers(t).blockSecondRun(t)
	args := slices.Concat([]string{"search", "steady", "--slo", "messages.parked==0"}, busy, set("load.rate=20", "load.duration=12s"), fewQueues)
	p := start(t, call{args: args, env: s.env()})
	p.awaitOutput("run 2 of about ")
	p.signal(syscall.SIGINT)
	end := p.wait()
	// On a busy machine messages may wait longer and longer even at this rate.
	if answer := regexp.MustCompile(`(?s)sustained.*Incomplete +stopped at .*Confidence +1 run: .*Continue the search`); end.code != 130 || !answer.MatchString(end.stdout) {
		t.Errorf("exit %d, want 130 and %v in\n%s", end.code, answer, end.output())
	}
}

func TestStop_interruptHealsFaultAndDrains(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env()
	dir := t.TempDir()
	p := start(t, call{args: append(outage("outage"), "-z", "5m", "--set", "faults.0.for=4m", "-o", dir), env: env})
	p.await(regexp.MustCompile(`(?s)fault: postgres\.stop started.* retry [1-9]`)) // some failed
	p.signal(syscall.SIGINT)
	r := readRun(t, p.wait(), dir, 130)
	r.noErrors(t)
	m := r.Messages
	if m.Offered == 0 || m.Offered > r.dueAt(100) || m.Applied != m.Offered || m.Lost+m.QueuedAtEnd+m.Parked != 0 || m.RetriesScheduled == 0 {
		t.Errorf("account %+v, want what was offered until the signal applied, after retries", m)
	}
	if len(r.Faults) != 1 || r.Faults[0].EndSeconds-r.Faults[0].StartSeconds >= 4*60 {
		t.Errorf("faults %+v, want one that was healed before its time", r.Faults)
	}
	stackServers(t, env).connect(t) // the database is up again
}
