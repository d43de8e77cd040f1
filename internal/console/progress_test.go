package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/run"
)

func TestProgress_oneLinePerStepInPipe(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	p := NewPanel(PanelOptions{Out: &out})
	for i := range 2 {
		p.BeginStep(fmt.Sprintf("run %d of 2: a\x1b[2J", i+1), i, 2, time.Duration(2-i)*40*time.Second)
		p.Log(lifecycle.Routine, "provision: a virtual host")
		p.Log(lifecycle.FaultChange, "fault: postgres.stop begins at 1.0s")
		p.Log(lifecycle.Routine, "backlog: 500 confirmed, starting the consumers")
		p.Log(lifecycle.Routine, "drain: skipped, because the load phase already decided the result")
		p.Log(lifecycle.Notice, "warning: the same in each run")
		p.Log(lifecycle.Notice, "note: so is this")
		p.Show(run.Progress{Phase: "load"})
	}
	p.Log(lifecycle.Notice, "backlog: the service is not ready again")
	p.Close()
	lines := strings.Split(out.String(), "\n")
	if len(lines) != 6 || !strings.HasSuffix(lines[0], " (about 1m20s left in total)") || lines[1] != "warning: the same in each run" || lines[2] != "note: so is this" ||
		!strings.HasSuffix(lines[3], " (about 40s left in total)") || lines[4] != "backlog: the service is not ready again" || strings.Contains(out.String(), "\x1b") {
		t.Errorf("output:\n%q", lines)
	}
}

func TestProgress_drainTimeoutIsShownUnlessBacklogIsExpected(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	p := NewPanel(PanelOptions{Out: &out})
	p.BeginStep("run 1 of 2", 0, 2, -1)
	p.Log(lifecycle.DrainTimeout, "drain: timed out after 1s")
	p.ExpectBacklog()
	p.Log(lifecycle.DrainTimeout, "drain: timed out after 2s")
	p.Close()
	if got, want := out.String(), "run 1 of 2\ndrain: timed out after 1s\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestProgressBar(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		done, total   int
		left, elapsed time.Duration
		columns       int
		want          string
	}{
		{1, 4, time.Minute, 0, 60, "[===         ] 25%  1m0s left  step"},
		{1, 4, time.Minute, 10 * time.Second, 60, "[====        ] 37%  50s left  step"},
		{1, 4, time.Minute, time.Hour, 60, "[======      ] 50%  step"},
		{1, 4, -1, time.Second, 39, "25%  step"},
		{5, 4, 0, 0, 40, "[======= ] 99%  step"},
		{0, 0, time.Second, 0, 20, " 0%  1s left  step"},
	} {
		s := progressStep{text: "step", done: c.done, total: c.total, timeLeft: c.left}
		if got := s.barText(s.started.Add(c.elapsed), c.columns); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
	if got := truncateToColumns("注文a", 3); got != "注" {
		t.Errorf("wide characters are cut to %q", got)
	}
}
