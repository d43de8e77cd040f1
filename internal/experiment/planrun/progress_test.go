package planrun

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

func TestProgress_beginsAfterTwoSeconds(t *testing.T) {
	t.Parallel()
	for length, want := range map[time.Duration]string{
		time.Second:     "",
		8 * time.Second: "simulating a day (2s so far)\nsimulating a day (7s so far)\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			p := startProgress(&out)
			p.setStep("a day")
			time.Sleep(length)
			p.stop()
			if out.String() != want {
				t.Errorf("after %v: got %q, want %q", length, &out, want)
			}
		})
	}
}

func TestProbeStep_promisesNoTotalBeyondUsualRuns(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{Service: profile.UserService{Queue: "q"}, Load: profile.Load{Duration: 5 * time.Minute}}
	for runsDone, want := range map[int]struct {
		text string
		left time.Duration
	}{
		2: {"run 3: measuring it", 5*time.Minute + 40*time.Second},
		3: {"run 4: measuring it", 5*time.Minute + 5*time.Second},
		4: {"run 5: measuring it (about 5m5s; more runs may follow)", -1},
	} {
		if text, _, _, left := probeStep(p, &plan.Probe{Purpose: "it"}, runsDone); text != want.text || left != want.left {
			t.Errorf("after %d runs: %q with %v left, want %+v", runsDone, text, left, want)
		}
	}
}
