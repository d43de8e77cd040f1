package monitor

import (
	"context"
	"sync"
	"time"

	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
)

// Intervals of sampling. Ages are promised within 100 ms; depths cost the broker a passive declare for each queue.
const (
	viewInterval  = 100 * time.Millisecond
	depthInterval = time.Second
)

// depthTimeout bounds one round of depths: a broker that is away must not hold up the next rounds.
const depthTimeout = 2 * time.Second

// depths is what the broker says lies ready in each queue.
type depths struct {
	At    time.Duration
	Ready map[string]int // by queue name
}

// listener hears what the probe sees. Calls of one method come one after the other.
type listener interface {
	Viewed(ledger.View)
	Measured(depths)
}

// probeConfig is what a probe needs.
type probeConfig struct {
	Base   *event.Clock
	View   func(now time.Duration) ledger.View
	Depths func(ctx context.Context) (map[string]int, error) // ready messages by queue; nil when nobody can say
	Listen listener
	Wall   func() time.Time // the wall clock, whose drift is watched; nil is the machine's
}

// probe samples one run.
type probe struct {
	cfg   probeConfig
	ages  *ages
	drift time.Duration // the furthest that the wall clock was ahead of the monotonic one, or behind it, which is negative. It belongs to the ages' goroutine
}

// newProbe returns a probe that begins when Run does.
func newProbe(cfg probeConfig) *probe {
	if cfg.Wall == nil {
		cfg.Wall = time.Now
	}
	return &probe{cfg: cfg, ages: &ages{tiers: map[string]*samples{}}}
}

// Run samples until ctx ends.
func (p *probe) Run(ctx context.Context) {
	var group sync.WaitGroup
	group.Go(func() { part.Every(ctx, viewInterval, p.view) })
	if p.cfg.Depths != nil {
		group.Go(func() { part.Every(ctx, depthInterval, func() { p.measure(ctx) }) })
	}
	group.Wait()
}

func (p *probe) view() {
	if drift := p.cfg.Base.Drift(p.cfg.Wall); drift.Abs() > p.drift.Abs() {
		p.drift = drift
	}
	v := p.cfg.View(p.cfg.Base.Now())
	p.ages.add(v)
	p.cfg.Listen.Viewed(v)
}

// measure asks for the depths. A broker that cannot answer leaves a gap; the links tell of its absence.
func (p *probe) measure(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, depthTimeout)
	defer cancel()
	ready, err := p.cfg.Depths(ctx)
	if err == nil {
		p.cfg.Listen.Measured(depths{At: p.cfg.Base.Now(), Ready: ready})
	}
}
