package process

import (
	"context"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/completion"
	"spillway/internal/result"
	"spillway/internal/sys/child"
	"spillway/internal/validate"
)

// Resources is the part of a run that samples the CPU time and the memory of the service's
// processes. It reports them only if one of those processes was connected to the run's servers.
// Otherwise they are a launcher, such as the client of `docker run`, and the service is elsewhere.
type Resources struct {
	lifecycle.None

	cfg      ResourcesConfig
	sampling lifecycle.Background

	mu        sync.Mutex // guards all below; held during a sample, to keep their order
	samples   []sample
	load      []time.Duration // when the measured load started and ended
	peak      int64
	connected bool
	polled    struct{ consumers, generation int } // the latest result of cfg.Consumers
}

// ResourcesConfig configures Resources.
type ResourcesConfig struct {
	Service *Service
	Base    *event.Clock
	Ports   []int // see Servers.Ports
	// Consumers counts the consumers of the work queue, which show when all of several instances
	// have started. It may be nil.
	Consumers func(ctx context.Context) (int, error)
}

// NewResources returns a Resources. Sampling begins with Start.
func NewResources(cfg ResourcesConfig) *Resources { return &Resources{cfg: cfg} }

// The pause between two samples is sampleInterval, or longer where sampling would otherwise take
// more than 2 % of a CPU, or a run of days would keep more than some thousand samples.
const (
	sampleInterval   = 200 * time.Millisecond
	samplePauseRatio = 50
	samplesPerRun    = 1000
)

// Start implements lifecycle.Part.
func (r *Resources) Start(hardStopCtx context.Context) error {
	r.sampling.Start(hardStopCtx, func(ctx context.Context) {
		var polling sync.WaitGroup
		defer polling.Wait()
		if r.cfg.Consumers != nil {
			polling.Go(func() { lifecycle.Every(ctx, time.Second, func() { r.pollConsumers(ctx) }) })
		}
		for pause := sampleInterval; broker.Wait(ctx, pause); {
			cost := cpuTimeOf(func() { r.Sample() })
			pause = max(sampleInterval, samplePauseRatio*cost, r.cfg.Base.Now()/samplesPerRun)
		}
	})
	return nil
}

// cpuTimeOf returns the CPU time that f takes. The elapsed time would be far longer on a busy machine.
func cpuTimeOf(f func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before) // without this clock, both stay zero
	f()
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after)
	return time.Duration(after.Nano() - before.Nano())
}

func (r *Resources) pollConsumers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, completion.PollTimeout)
	defer cancel()
	_, generation := r.cfg.Service.running()
	if consumers, err := r.cfg.Consumers(ctx); err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.polled.consumers = consumers
		r.polled.generation = generation
	}
}

// Sample takes a sample, and returns its time. Call it before the service stops, for the exact peak.
func (r *Resources) Sample() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	var usage child.Usage
	processes, generation := r.cfg.Service.running()
	for _, p := range processes {
		usage = usage.Plus(p.Usage())
		r.connected = r.connected || p.ConnectedTo(r.cfg.Ports)
	}
	r.peak = max(r.peak, usage.Memory(), usage.HighWater)
	s := sample{at: r.cfg.Base.Now(), generation: generation, cpu: usage.CPU, memory: usage.Memory()}
	if r.polled.generation == generation {
		s.consumers = r.polled.consumers
	}
	for len(r.samples) > 0 && r.samples[len(r.samples)-1].at > s.at { // the clock is set back when the load starts
		r.samples = r.samples[:len(r.samples)-1]
	}
	if _, after := r.cfg.Service.running(); after == generation && usage.Memory() > 0 { // else a process is missing from the sums
		r.samples = append(r.samples, s)
	}
	return s.at
}

// Measure implements lifecycle.Part.
func (r *Resources) Measure(context.Context, time.Duration) {
	at := r.Sample()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.load = append(r.load, at)
}

// Finish implements lifecycle.Part.
func (r *Resources) Finish(context.Context) { r.sampling.Stop() }

// Report implements lifecycle.Part. res.Service must be set.
func (r *Resources) Report(facts *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.connected || r.peak == 0 {
		return
	}
	s := res.Service
	s.MemoryPeakBytes = new(float64(r.peak))
	if facts.History == nil || len(r.load) < 2 {
		return
	}
	countFinished(r.samples, facts.History)
	steady := steadyIntervals(r.samples, r.load[0])
	s.CPUSecondsPerMessage = cpuPerMessage(steady)
	s.CPUCores = cpuCores(steady, r.load[1])
	s.MemoryGrowthBytesPerMessage = memoryGrowth(steady)
}

// Close implements lifecycle.Part.
func (r *Resources) Close() { r.sampling.Stop() }
