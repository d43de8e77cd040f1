//go:build linux && servers && all

package e2e

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/stack"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

// The stack is not one of the pool, since it stays broken.
func TestDeadServer_isNamedByEveryCommand(t *testing.T) {
	t.Parallel()
	takeSlot(t, true)
	s := must.Get(startOwnStack(plainPool.services))(t)
	t.Cleanup(func() { must.Do(t, s.stop()) })
	var state stack.State
	must.Do(t, json.Unmarshal([]byte(spillway(t, call{args: []string{"stack", "status", "--json"}, env: s.env()}).stdout), &state))
	broker := state.Services[slices.IndexFunc(state.Services, func(s stack.Status) bool { return s.Service == stack.RabbitMQ })]

	dir := filepath.Join(t.TempDir(), "out")
	p := start(t, call{args: short("-z", endless, "-o", dir), env: s.env()})
	p.awaitValidSample()
	must.Do(t, syscall.Kill(child.Descendants(broker.PID)[0], syscall.SIGKILL))
	const died = "rabbitmq exited unexpectedly: exit status 137"
	if r := readRun(t, p.wait(), dir, result.ExitInvalid); !strings.HasPrefix(describe.Problems(r.Result)[0].What, died) {
		t.Errorf("the first problem is not the server:\n%s", r.output())
	}

	for _, args := range [][]string{{"stack", "status"}, {"stack", "up", "--detach"}, short(), {"search", "steady"}} {
		end := spillway(t, call{args: args, env: s.env(), dir: t.TempDir()})
		if end.code != result.ExitEnvironment || !strings.Contains(end.stderr, died) || !strings.Contains(end.stderr, "spillway stack down") {
			t.Errorf("%v: exit %d, want 6, the server and the remedy\n%s", args, end.code, end.output())
		}
	}
}
