package host

import (
	"os"
	"os/exec"
	"testing"

	"spillway/internal/testutil/must"
)

func TestParseProcess_anyName(t *testing.T) {
	t.Parallel()
	const rest = " S 7 1 1 0 -1 4194560 100 200 0 0 1 20 300 4000 20 0 1 0 50 1000 100"
	for line, want := range map[string]process{
		"12 (sh)" + rest:           {7, 4321},
		"12 (a) R 9 (b c))" + rest: {7, 4321},
		"12 (sh) S 7":              {},
		"":                         {},
	} {
		if got, ok := parseProcess(line); got != want || ok != (want != process{}) {
			t.Errorf("%q is read as %+v, %v; want %+v", line, got, ok, want)
		}
	}
}

func TestOthersSince_excludesOwnProcesses(t *testing.T) {
	t.Parallel()
	// 10 is spillway with its descendants 11 and 12, 20 is a supervisor with its server 21, and 30
	// is unrelated.
	all := map[int]process{1: {0, 1}, 10: {1, 20}, 11: {10, 300}, 12: {11, 4000}, 20: {1, 50000}, 21: {20, 600000}, 30: {1, 7000000}}
	if got := treeTicks(all, []int{10, 20}); got != 654320 {
		t.Errorf("the run's processes took %d, want 654320", got)
	}
	before := totals{machine: cpuTimes{total: 1000, busy: 500, known: true}, runTicks: 100}
	now := totals{machine: cpuTimes{total: 2000, busy: 1400, known: true}, runTicks: 300}
	if got := now.othersSince(&before); got == nil || *got != 0.7 {
		t.Errorf("others took %v, want 900 - 200 of 1000", got)
	}
	now.runTicks = 0
	if got := now.othersSince(&before); got != nil {
		t.Errorf("others took %v, want nil where the run's processes are not known", *got)
	}
}

func TestReadProcesses_findsParents(t *testing.T) {
	t.Parallel()
	child := exec.CommandContext(t.Context(), "cat")
	input, err := child.StdinPipe() // cat runs until this is closed
	must.Do(t, err)
	must.Do(t, child.Start())
	all := readProcesses()
	if got := all[child.Process.Pid].parent; got != os.Getpid() {
		t.Errorf("the parent of a child is %d, want %d", got, os.Getpid())
	}
	_ = input.Close()
	_ = child.Wait()
}
