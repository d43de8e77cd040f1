//go:build linux && servers

package e2e

import (
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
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
		"confirm": r.Latency.Confirm, "acceptance": r.Latency.Acceptance,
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
	if words := "  3 load instances and 2 work instances\n"; !strings.Contains(r.stdout, words) {
		t.Errorf("the summary lacks %q:\n%s", words, r.stdout)
	}
	want, got := one.Messages, r.Messages
	if got.Offered != want.Offered || got.Confirmed != want.Confirmed || got.Applied != want.Applied || got.Refused != want.Refused || got.Delivered != want.Delivered ||
		got.RetriesScheduled != want.RetriesScheduled || !maps.Equal(got.RetriesPerMessage, want.RetriesPerMessage) {
		t.Errorf("account %+v, want that of one process: %+v", got, want)
	}
	if n := samples(r); !maps.Equal(n, samples(one)) || len(n) != 7 {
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

func TestInstances_agreeOnClasses(t *testing.T) {
	t.Parallel()
	x := startWithInstances(t, sharedServers(t), 2, 1, failingMix("load.publishers=2")...)
	readRun(t, x.lead.wait(), x.dir, 0).checkMixedClasses(t)
}
