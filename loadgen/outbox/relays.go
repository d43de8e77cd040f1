package outbox

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
)

// Relays supervises several relays on one table, and replaces any that is killed.
type Relays struct {
	cfg        RelayConfig
	n          int
	kills      atomic.Int64
	stoppedCtx context.Context // cancelled by Stop
	stop       context.CancelFunc
}

// NewRelays returns n relays that share a configuration, with their index appended to its Name. Run
// starts them.
func NewRelays(cfg RelayConfig, n int) *Relays {
	r := &Relays{cfg: cfg, n: n}
	r.stoppedCtx, r.stop = context.WithCancel(context.Background())
	return r
}

// Stop lets the relays finish their current batches, after which Run returns. It may be called at
// any time, and more than once.
func (r *Relays) Stop() { r.stop() }

// Kills returns how many relays died.
func (r *Relays) Kills() int64 { return r.kills.Load() }

// Run relays until Stop is called or ctx is done (a hard stop). It returns nil.
func (r *Relays) Run(ctx context.Context) error {
	var goroutines sync.WaitGroup
	for i := range r.n {
		cfg := r.cfg
		cfg.Name = fmt.Sprintf("%s-%d", cfg.Name, i)
		goroutines.Go(func() {
			for errors.Is(newRelay(r.stoppedCtx, cfg).Run(ctx), errKilled) {
				r.kills.Add(1)
			}
		})
	}

	goroutines.Wait()
	return nil
}

// Drain polls every drainPoll, or every drainWaitFactor times the duration of its query if that is
// longer, so that counting a large backlog does not slow the relays.
const (
	drainPoll       = 20 * time.Millisecond
	drainWaitFactor = 20
)

// Drain waits until the only unsent rows are those whose last publish was returned as unroutable,
// since those may never succeed. It returns false if ctx is done first. It queries the table rather
// than the relays, so it sees rows that they skipped, and an unresponsive database does not count
// as drained. The caller must have stopped writing rows.
func (r *Relays) Drain(ctx context.Context) bool {
	for {
		started := time.Now()
		if drained, err := r.drained(ctx); err == nil && drained {
			return true
		}
		if !broker.Wait(ctx, max(drainPoll, drainWaitFactor*time.Since(started))) {
			return false
		}
	}
}

func (r *Relays) drained(ctx context.Context) (bool, error) {
	unroutable := r.cfg.RelayTracker.unroutableCount()
	var unsent int64
	query := `select count(*) from ` + r.cfg.Source.table + ` where sent_at is null`
	if err := r.cfg.Pool.QueryRow(ctx, query).Scan(&unsent); err != nil {
		return false, err
	}
	return unsent == unroutable && unroutable == r.cfg.RelayTracker.unroutableCount(), nil
}
