// Package host tells what this process took from the machine over a run, and how long it waited for it: a measurement is
// worth nothing when it was this process that was the bottleneck.
//
// A busy machine alone is no reason for distrust: load, workers and servers often share one, and keep its processors full. So
// the limits (bounds.go) are several times above what busy runs showed. The price: below them, latencies may still hold
// some waiting of this process's own.
package host

import (
	"context"
	"sync"
	"time"

	"spillway/internal/experiment/part"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// Usage is the part of a run that tells so.
type Usage struct {
	part.None

	// Children returns the processor time of the processes that work for the run; nil without any.
	Children func() time.Duration

	// Heads are the processes that, with all that they start, are the run's: this one, and those that hold its servers. They are nil
	// when somebody else holds these, who cannot be told from strangers.
	Heads []int

	began totals

	mu   sync.Mutex // guards load
	load []reading
}

// reading is one look at an end of the measured load.
type reading struct {
	at time.Duration
	totals
}

// Begin is called before anything else of a run.
func Begin() *Usage {
	forgetPeak()
	return &Usage{began: readTotals()}
}

// Measure implements part.Part.
func (u *Usage) Measure(_ context.Context, at time.Duration) {
	now := reading{at, readTotals()}
	if u.Heads != nil {
		now.ours = ticksBelow(readProcesses(), u.Heads)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.load = append(u.load, now)
}

// overLoad returns how this process fared over the measured load; false when the run did not get to its end.
func (u *Usage) overLoad() (p pressure, ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.load) < 2 || u.load[1].at <= u.load[0].at {
		return pressure{}, false
	}
	return u.load[1].since(&u.load[0].totals, u.load[1].at-u.load[0].at), true
}

// CPU returns the processor time of this process since Begin.
func (u *Usage) CPU() time.Duration { return cpuTime() - u.began.cpu }

// Report implements part.Part.
func (u *Usage) Report(o *part.Outcome, res *result.Result, f *verdict.Findings) {
	now, p := readTotals(), &res.Process
	cpu := now.cpu - u.began.cpu
	if u.Children != nil {
		cpu += u.Children()
	}
	p.CPUSeconds, p.MaxRSSBytes, p.GCPauseMaxSeconds = result.Seconds(cpu), maxRSS(), result.Seconds(quantile(&now.pauses, 1))
	if offered := float64(o.Account.Offered); offered > 0 {
		p.CPUMicrosecondsPerMessage = result.Number(float64(cpu.Microseconds()) / offered)
		if u.Children == nil {
			p.AllocationsPerMessage = result.Number(float64(now.allocations-u.began.allocations) / offered)
		}
	}
	if fared, ok := u.overLoad(); ok {
		fared.report(p)
		for _, why := range fared.reasons(o.ClosedLoad) {
			f.Machine(why.code, "%s", why.message)
		}
	}
}
