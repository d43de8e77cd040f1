//go:build linux && servers

package e2e

import (
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

var (
	abortedRun   = regexp.MustCompile(`spillway: run (\S+) was aborted, and left`)
	cleanCommand = regexp.MustCompile(`(?m)^  spillway (doctor --clean .*)`)
)

// abortDuringDrain interrupts a command twice, and returns the id of the run that it names. The backlog takes the
// workers minutes.
func abortDuringDrain(t *testing.T, s shared, args ...string) (end exitResult, runID string) {
	t.Helper()
	slow := set("load.rate=200", "load.warmup=0s", "load.duration=5m", "workers.rate_limit=1", "drain.timeout="+endless)
	p := start(t, s.call(slices.Concat(args, slow, fewQueues)...))
	p.await(regexp.MustCompile(`s load .* applied [1-9]`))
	p.signal(syscall.SIGINT)
	p.awaitOutput("s drain ")
	p.signal(syscall.SIGINT)

	end = p.wait()
	named := abortedRun.FindStringSubmatch(end.stderr)
	if end.code != 130 || named == nil {
		t.Fatalf("exit %d, want 130 and what is left\n%s", end.code, end.output())
	}
	return end, named[1]
}

func TestAbort_namesTheCommandThatRemovesWhatIsLeft(t *testing.T) {
	t.Parallel()
	for _, isolation := range []string{"vhost", "prefix"} {
		t.Run(isolation, func(t *testing.T) {
			t.Parallel()
			s, vhost := sharedServers(t).vhost(t)
			end, id := abortDuringDrain(t, s, "run", "steady", "--set", "topology.isolation="+isolation)
			command := cleanCommand.FindStringSubmatch(end.stderr)
			if command == nil || len(s.schemas(t, "spillway_"+id)) != 1 {
				t.Fatalf("want the schema left, and a command in\n%s", end.stderr)
			}

			wantExit(t, spillway(t, s.call(strings.Fields(command[1])...)), 0, "none of run "+id)
			s.checkCleanedUp(t, id)
			if left := s.queues(t, vhost); len(left) > 0 {
				t.Errorf("queues are left: %v", left)
			}
		})
	}
}
