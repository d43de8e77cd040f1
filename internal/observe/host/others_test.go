package host

import "testing"

func TestOthersSince_excludesOwnProcesses(t *testing.T) {
	t.Parallel()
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
