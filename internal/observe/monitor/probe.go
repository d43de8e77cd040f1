package monitor

import (
	"cmp"
	"context"
	"fmt"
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

// A poll of the depths has a timeout, so that an unreachable broker does not delay later polls for
// long. It grows for many queues on a distant broker, whose depths are then read less often.
const (
	minDepthTimeout = 2 * time.Second
	maxDepthTimeout = time.Minute
)

// depths is one poll of the ready messages in each queue.
type depths struct {
	At    time.Duration  // when the poll began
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

	// The polling goroutine owns these.
	depthTimeout time.Duration
	firstDepthAt time.Duration // when the first successful poll ended; 0 before that
	depthErr     error         // of the last failed poll before that
}

// newProbe returns a probe. Run starts it.
func newProbe(cfg probeConfig) *probe {
	if cfg.Wall == nil {
		cfg.Wall = time.Now
	}
	return &probe{cfg: cfg, ages: &ages{tiers: map[string]*samples{}}, depthTimeout: minDepthTimeout}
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

// pollDepths polls the queue depths. A failed poll leaves a gap; see Monitor.warnDepthUnread.
func (p *probe) pollDepths(ctx context.Context) {
	began := p.cfg.Base.Now()
	polling, cancel := context.WithTimeoutCause(ctx, p.depthTimeout, fmt.Errorf("no response within %v", p.depthTimeout))
	defer cancel()
	ready, err := p.cfg.Depths(polling)
	ended := p.cfg.Base.Now()
	p.depthTimeout = min(max(minDepthTimeout, 2*(ended-began)), maxDepthTimeout)

	if err == nil {
		p.firstDepthAt = cmp.Or(p.firstDepthAt, ended)
		p.cfg.Listener.ObserveDepths(depths{At: began, Ready: ready})
	} else if p.firstDepthAt == 0 && ctx.Err() == nil {
		p.depthErr = err
	}
}
