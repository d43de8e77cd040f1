//go:build linux

package e2e

import (
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"spillway/internal/result"
)

// sharedSecret is the token that authenticates instances.
var sharedSecret = "SPILLWAY_TOKEN=" + strings.Repeat("secret", 6)

// instanceRun is a run of several instances, all on this machine.
type instanceRun struct {
	t        *testing.T
	lead     *process
	dir      string
	leadAddr string
	env      []string // of lead and members
	members  []*process
}

// dayAhead returns a command prefix that shifts the monotonic clock by a day, using a time
// namespace. It returns nil without the permission to create one.
func dayAhead() []string {
	other := []string{"unshare", "--time", "--monotonic", "86400", "--fork", "--kill-child"}
	if exec.Command(other[0], append(other[1:], "true")...).Run() != nil {
		return nil
	}
	return other
}

// startLead starts a run that waits for the given numbers of instances.
func startLead(t *testing.T, s shared, loaders, workers int, args ...string) *instanceRun {
	t.Helper()
	x := &instanceRun{t: t, dir: filepath.Join(t.TempDir(), "out"), env: append(s.env(), sharedSecret)}
	args = append(args, "-o", x.dir, "--load-instances", fmt.Sprint(loaders), "--work-instances", fmt.Sprint(workers))
	x.lead = start(t, call{env: append(slices.Clip(x.env), "SPILLWAY_LISTEN=127.0.0.1:0"), args: args}) // a flag overrides the address
	x.leadAddr = x.lead.capture(`listening on (\S+) for`)
	return x
}

// join starts another instance.
func (x *instanceRun) join(role, name string, env ...string) *process {
	x.t.Helper()
	line := append(dayAhead(), suite.binary, "join", x.leadAddr, "--role", role, "--name", name)
	return start(x.t, call{binary: line[0], args: line[1:], env: append(x.env[:len(x.env):len(x.env)], env...)})
}

// startWithInstances starts a lead and its instances. Load instances come first in members.
func startWithInstances(t *testing.T, s shared, loaders, workers int, args ...string) *instanceRun {
	t.Helper()
	x := startLead(t, s, loaders, workers, args...)
	for i := range loaders + workers {
		role := "load"
		if i >= loaders {
			role = "work"
		}
		x.members = append(x.members, x.join(role, fmt.Sprintf("%s-%d", role, i)))
	}
	return x
}

// capture waits for output that matches a regexp, and returns the first submatch.
func (p *process) capture(words string) string {
	p.t.Helper()
	pattern := regexp.MustCompile(words)
	p.await(pattern)
	return pattern.FindStringSubmatch(p.out.String() + p.err.String())[1]
}

// samples returns the sample count of each histogram.
func samples(r run) map[string]int64 {
	all := map[string]int64{}
	for name, l := range map[string]*result.Latency{
		"confirm": r.Latency.Confirm, "acceptance": r.Latency.Acceptance, "acceptance_uncorrected": r.Latency.AcceptanceUncorrected,
		"sojourn": r.Latency.Sojourn, "sojourn_uncorrected": r.Latency.SojournUncorrected, "service": r.Latency.Service,
		"schedule_lag": r.Latency.ScheduleLag, "delay_error": r.Latency.DelayError,
	} {
		if l != nil {
			all[name] = l.Count
		}
	}
	return all
}

// fiveInstanceArgs returns a seeded run for three load instances and two work instances.
func fiveInstanceArgs() []string {
	return short(set("load.publishers=3", "workers.fail.transient=0.2", "workers.fail.refused=0.1")...)
}

func TestInstances_matchSingleProcess(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	one := runProfile(t, call{args: fiveInstanceArgs(), env: s.env()}, 0)
	startWithInstances(t, s, 3, 2, fiveInstanceArgs()...).checkMatches(s, one, 50*time.Millisecond)
}

// checkMatches waits for a run with three load instances and two work instances. Its result must
// match that of one process with the same seed, and each clock offset must be known to within
// clockError.
func (x *instanceRun) checkMatches(s shared, one run, clockError time.Duration) {
	t := x.t
	t.Helper()
	r := readRun(t, x.lead.wait(), x.dir, 0)
	r.noErrors(t)
	for _, m := range x.members {
		if end := m.wait(); end.code != 0 {
			t.Errorf("an instance ended with exit %d:\n%s", end.code, end.output())
		}
	}
	if words := "with 3 load instances and 2 work instances"; !strings.Contains(r.stdout, words) {
		t.Errorf("the summary lacks %q:\n%s", words, r.stdout)
	}
	want, got := one.Messages, r.Messages
	if got.Offered != want.Offered || got.Confirmed != want.Confirmed || got.Applied != want.Applied || got.Refused != want.Refused || got.Delivered != want.Delivered ||
		got.RetriesScheduled != want.RetriesScheduled || !maps.Equal(got.RetriesPerMessage, want.RetriesPerMessage) {
		t.Errorf("account %+v, want that of one process: %+v", got, want)
	}
	if n := samples(r); !maps.Equal(n, samples(one)) || len(n) != 8 {
		t.Errorf("the histograms have %v samples, want %v", n, samples(one))
	}
	if p := r.Latency.Sojourn; p.Min <= 0 || p.Max > r.Phases[len(r.Phases)-1].EndSeconds {
		t.Errorf("sojourn %+v: the clocks do not agree", p)
	}
	offered := int64(0)
	for _, i := range r.Run.Instances {
		offered += i.Offered
		if (i.Offered > 0) != (i.Role == "load") {
			t.Errorf("instance %+v", i)
		}
		if wrong := i.ClockErrorSeconds; wrong == nil || *wrong <= 0 || *wrong > clockError.Seconds() {
			t.Errorf("instance %+v, want a clock that is known to %v", i, clockError)
		}
	}
	if len(r.Run.Instances) != 5 || offered != shortOffers {
		t.Errorf("%d instances have offered %d, want 5 and %d", len(r.Run.Instances), offered, shortOffers)
	}
	s.checkCleanedUp(t, r.Run.ID)
}

func TestInstances_killedInstanceEndsRunWithoutLoss(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	x := startWithInstances(t, s, 1, 2, slices.Concat(short(), []string{"-r", "50", "-z", endless})...)
	x.lead.awaitSecond(1)
	late := x.join("work", "work-3") // as after a restart of its machine
	late.awaitOutput("the run started without this instance")
	x.members[2].signal(syscall.SIGKILL)
	r := readRun(t, x.lead.wait(), x.dir, 5)
	if message := r.finding(t, "instance-gone"); !strings.HasPrefix(message, "work-2 was lost at ") {
		t.Errorf("finding %q", message)
	}
	if m := r.Messages; m.Applied != m.Offered || m.Offered == 0 || m.Offered > r.dueAt(50) {
		t.Errorf("account %+v, want what was offered until then, and all of it applied", m)
	}
	for _, m := range slices.Concat(x.members[:2], []*process{late}) {
		if end := m.wait(); end.code != 0 {
			t.Errorf("an instance ended with exit %d:\n%s", end.code, end.output())
		}
	}
	s.discard(t, r.Run.ID)
}

func TestInstances_drainStopsWithoutWorkers(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	x := startWithInstances(t, s, 0, 1, slices.Concat(short(), []string{"-r", "50", "-z", endless}, set("workers.service.mean=5s"))...)
	x.lead.awaitSecond(1)
	x.members[0].signal(syscall.SIGKILL)
	r := readRun(t, x.lead.wait(), x.dir, 5)
	r.finding(t, "instance-gone")
	if !strings.Contains(r.stdout, "drain: all workers have exited") {
		t.Errorf("the lead waited for workers:\n%s", r.stdout)
	}
	if m := r.Messages; m.QueuedAtEnd == 0 || m.Lost != 0 || m.Applied+m.QueuedAtEnd != m.Offered {
		t.Errorf("account %+v, want the rest queued and none lost", m)
	}
	s.discard(t, r.Run.ID)
}

func TestLead_rejectsUnexpectedInstances(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	x := startLead(t, s, 1, 0, append(short(), "--join-timeout", endless)...)
	for want, one := range map[string]*process{
		"the peer has a different token": x.join("load", "a", "SPILLWAY_TOKEN="+strings.Repeat("guess!", 6)),
		"the run has no work instances":  x.join("work", "b"),
	} {
		if end := one.wait(); end.code != 6 || !strings.Contains(end.stderr, want) {
			t.Errorf("exit %d with %q, want 6 with %q", end.code, end.stderr, want)
		}
	}
	x.join("load", "c")
	r := readRun(t, x.lead.wait(), x.dir, 0)
	if all := r.Run.Instances; len(all) != 1 || all[0].Name != "c" {
		t.Errorf("instances %+v, want only c", all)
	}
	s.checkCleanedUp(t, r.Run.ID)
}

func TestLead_timesOutWithoutInstances(t *testing.T) {
	t.Parallel()
	long(t)
	skipSlot(t)
	s := sharedServers(t)
	x := startLead(t, s, 1, 0, append(short(), "--join-timeout", "1s")...)
	const want = "instances are missing: expected 1 load instance; joined within 1s: none"
	if end := x.lead.wait(); end.code != 6 || !strings.Contains(end.stderr, want) {
		t.Errorf("the lead ended with exit %d and %q, want 6 and %q", end.code, end.stderr, want)
	}
	s.checkCleanedUp(t, x.lead.capture(`run (\S+):`))
}
