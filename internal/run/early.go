package run

import (
	"context"
	"time"

	"spillway/internal/broker"
)

// This file ends a load before its schedule does, once the run has its evidence.

// duringLoad returns a context that ends with the offered load.
func (r *run) duringLoad(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() { <-r.load.Walked(); cancel() }()
	return ctx, cancel
}

// laterMessages is how many more messages than were offered until the end of the faults show that consumers work again.
const laterMessages = 10

// awaitRecovery waits, for as long as the load lasts, until the system shows that it works again.
func (r *run) awaitRecovery(ctx context.Context) {
	ctx, cancel := r.duringLoad(ctx)
	defer cancel()
	if r.consumers.Recovered != nil {
		r.consumers.Recovered(ctx)
	}
	for enough := r.ledger.Counts().Offered + laterMessages; r.opts.CatchUp && r.ledger.Counts().Applied < enough; {
		if !broker.Wait(ctx, drainPollShort) {
			return
		}
	}
}

// shortenPoll is half the interval between the rows of the time series.
const shortenPoll = 500 * time.Millisecond

// shortenWhenDecided stops the load when Options.Shorten has a reason.
func (r *run) shortenWhenDecided(ctx context.Context) {
	ctx, cancel := r.duringLoad(ctx)
	defer cancel()
	for r.opts.Shorten != nil && broker.Wait(ctx, shortenPoll) {
		if why := r.opts.Shorten(r.dir); why != nil && ctx.Err() == nil {
			r.shortened.Store(why)
			r.load.Stop()
			return
		}
	}
}
