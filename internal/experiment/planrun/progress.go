package planrun

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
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
