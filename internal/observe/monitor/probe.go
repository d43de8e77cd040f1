package monitor

import (
	"context"
	"sync"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
)

// Sampling intervals. Ages are documented to be accurate within 100 ms. Depths are polled less
// often, because each queue costs the broker a request.
const (
	viewInterval  = 100 * time.Millisecond
	depthInterval = time.Second
)

// depthTimeout bounds one poll of the depths, so that an unreachable broker does not delay later
// polls.
const depthTimeout = 2 * time.Second

// depths is one poll of the ready messages in each queue.
type depths struct {
	At    time.Duration
	Ready map[string]int // by queue name
}

// listener receives the probe's samples. Each method is called from its own goroutine, so the two
// may run concurrently.
type listener interface {
	ObserveView(ledger.View)
	ObserveDepths(depths)
}

// probeConfig configures a probe.
type probeConfig struct {
	Base     *event.Clock
	View     func(now time.Duration) ledger.View
	Depths   func(ctx context.Context) (map[string]int, error) // ready messages by queue; may be nil
	Listener listener
	Wall     func() time.Time // wall clock to check for drift; nil is time.Now
}

// probe samples one run.
type probe struct {
	cfg   probeConfig
	ages  *ages
	drift time.Duration // largest signed drift of the wall clock; owned by the sampling goroutine
}

// newProbe returns a probe. Run starts it.
func newProbe(cfg probeConfig) *probe {
	if cfg.Wall == nil {
		cfg.Wall = time.Now
	}
	return &probe{cfg: cfg, ages: &ages{tiers: map[string]*samples{}}}
}

// Run samples until ctx is done.
func (p *probe) Run(ctx context.Context) {
	var group sync.WaitGroup
	group.Go(func() { lifecycle.Every(ctx, viewInterval, p.sampleAges) })
	if p.cfg.Depths != nil {
		group.Go(func() { lifecycle.Every(ctx, depthInterval, func() { p.pollDepths(ctx) }) })
	}
	group.Wait()
}

func (p *probe) sampleAges() {
	if drift := p.cfg.Base.Drift(p.cfg.Wall); drift.Abs() > p.drift.Abs() {
		p.drift = drift
	}
	v := p.cfg.View(p.cfg.Base.Now())
	p.ages.add(v)
	p.cfg.Listener.ObserveView(v)
}

// pollDepths polls the queue depths. A failed poll is skipped silently, because the clients'
// connection events already report an unreachable broker.
func (p *probe) pollDepths(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, depthTimeout)
	defer cancel()
	ready, err := p.cfg.Depths(ctx)
	if err == nil {
		p.cfg.Listener.ObserveDepths(depths{At: p.cfg.Base.Now(), Ready: ready})
	}
}
