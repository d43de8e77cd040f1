package planrun

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// A simulation is silent for progressAfter, and then prints a line every progressEvery.
const (
	progressAfter = 2 * time.Second
	progressEvery = 5 * time.Second
)

// progress reports on a long simulation.
type progress struct {
	step     atomic.Pointer[string]
	done     chan struct{}
	printing sync.WaitGroup
}

// startProgress starts to report to w, which may be nil. The caller must call stop.
func startProgress(w io.Writer) *progress {
	p := &progress{done: make(chan struct{})}
	p.setStep("the load")
	if w != nil {
		p.printing.Go(func() { p.print(w) })
	}
	return p
}

func (p *progress) setStep(step string) { p.step.Store(&step) }

func (p *progress) print(w io.Writer) {
	started := time.Now()
	for wait := progressAfter; ; wait = progressEvery {
		select {
		case <-p.done:
			return
		case <-time.After(wait):
			fmt.Fprintf(w, "simulating %s (%s so far)\n", *p.step.Load(), time.Since(started).Round(time.Second))
		}
	}
}

func (p *progress) stop() {
	close(p.done)
	p.printing.Wait()
}

// probeStep returns the arguments of Panel.BeginStep for a probe with the profile p, after runsDone others. Each run
// decides whether another follows, so beyond the usual number only the time of this one is known.
func probeStep(p *profile.Profile, probe *plan.Probe, runsDone int) (text string, done, total int, timeLeft time.Duration) {
	const unknown = -1
	usualRuns := 1
	if p.Service.Configured() {
		usualRuns = 4
	}

	length := p.Load.Warmup + p.Load.Duration + runOverhead
	if probe.Saturates { // it ends when the rate is level
		length = plan.CheckDuration + runOverhead
	}

	text = fmt.Sprintf("run %d: measuring %s", runsDone+1, probe.Purpose)
	if runsDone >= usualRuns {
		return fmt.Sprintf("%s (about %v; more runs may follow)", text, length.Round(time.Second)), runsDone, runsDone + 1, unknown
	}
	laterRuns := usualRuns - runsDone - 1
	return text, runsDone, usualRuns, length + time.Duration(laterRuns)*(plan.CheckDuration+runOverhead)
}
