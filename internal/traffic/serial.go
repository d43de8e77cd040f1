package traffic

import (
	"context"

	"spillway/internal/event"
	"spillway/internal/observe/latency"
	"spillway/loadgen"
	"spillway/loadgen/publish"
)

// serialSink keeps a single message in flight. Unlike any other sink it blocks the generator, so that the load
// ends with its last message. The schedule then only limits the rate.
type serialSink struct {
	loadgen.Sink

	clock *event.Clock
	await func(ctx context.Context, seq int64) bool
	ctx   context.Context // ends when the load is stopped
	stop  func()          // stops the load
}

// Offer publishes a message, and waits until the service has finished it.
func (s *serialSink) Offer(a publish.Arrival) {
	if s.ctx.Err() != nil {
		return
	}
	a.Scheduled = max(a.Scheduled, s.clock.Now())
	s.Sink.Offer(a)
	if !s.await(s.ctx, a.Seq) {
		s.stop()
	}
}

// makeSerial changes the configuration of a generator with one sink, so that it follows Config.AwaitFinished.
func (ld *Load) makeSerial(cfg *loadgen.Config) {
	ctx, cancel := context.WithCancel(context.Background())
	ld.stopWaiting = cancel
	cfg.Sinks[0] = &serialSink{Sink: cfg.Sinks[0], clock: ld.cfg.Base, await: ld.cfg.AwaitFinished, ctx: ctx, stop: ld.Stop}
	cfg.Lag = latency.NewRecorder("serial_lag") // the waits are not the generator's lag
}
