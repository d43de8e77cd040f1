package experiment

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/broker"
	"spillway/internal/experiment/part"
	"spillway/internal/result"
)

// phase builds a result.Phase from offsets on the run's clock.
func phase(name string, start, end time.Duration) result.Phase {
	return result.Phase{Name: name, StartSeconds: start.Seconds(), EndSeconds: end.Seconds()}
}

// stopTimeout bounds the graceful shutdown of the workers, in which they finish their deliveries
// and flush their acks.
const stopTimeout = 10 * time.Second

var errOutOfTime = errors.New("--max-time expired")

// execute runs the workers, the load and the faults until the drain ends. Cancelling ctx only stops
// the offered load; the later steps are bounded by their own timeouts.
//
// The steps use these contexts:
//
//   - hardStopCtx ignores an interrupt. Cancelling it aborts the workers.
//   - aliveCtx ends on an interrupt, or when a server or an instance dies.
//   - offerCtx ends with aliveCtx or when --max-time expires, and stops the load.
//   - sendCtx ends when the run abandons its unconfirmed messages.
func (r *run) execute(ctx context.Context) error {
	hard, hardStop := context.WithCancel(context.WithoutCancel(ctx))
	defer hardStop()
	watching, stopWatching := context.WithCancel(hard)
	defer stopWatching()
	alive, died := context.WithCancel(ctx)
	defer died()
	graceful, cancel := r.offerContext(alive)
	defer cancel()

	finishParts, err := r.startParts(ctx)
	if err != nil {
		return err
	}

	sending, giveUp := context.WithCancel(hard)
	defer giveUp()
	var serving, loading, background errgroup.Group
	background.Go(func() error { r.serverExits.follow(watching, &r.servers, died); return nil })
	background.Go(func() error { r.watchInstances(watching, died); return nil })
	serving.Go(func() error { r.backlog.awaitRelease(); return r.system().serve(hard, r) })
	loading.Go(func() error { r.load.Run(sending); return nil })
	r.startClock(graceful)
	background.Go(func() error { r.monitor.Run(watching); return nil })
	finishEarly := r.saveWhenInterrupted(ctx)
	r.fillBacklog(graceful, sending)
	r.load.Begin()
	background.Go(func() error {
		r.measured.follow(watching, r.loadStart()-r.base.Now(), r.load.Walked(), r.takeReading)
		return nil
	})

	r.offer(graceful, sending, giveUp, &loading)
	if !r.serverExits.any() && r.drain(hard) { // the queues cannot drain once a server has died
		r.redriveParked(alive, hard)
	}
	r.backlog.stopWatching(hard)
	r.awaitAcks(hard)
	r.Interrupted = ctx.Err() != nil // checked this late because an interrupt may also arrive during the drain
	r.stopWorkers(hardStop, &serving)
	finishParts()
	stopWatching()
	err = background.Wait()
	finishEarly()
	r.monitor.CloseFiles()
	return err
}

// startParts starts the parts' background work. Call finish after the workers have stopped.
func (r *run) startParts(ctx context.Context) (finish func(), err error) {
	hard, abort := context.WithCancel(context.WithoutCancel(ctx))
	for _, p := range r.parts {
		if err := p.Start(hard); err != nil {
			abort()
			return nil, err
		}
	}
	return func() {
		defer abort()
		for _, p := range r.parts {
			p.Finish(hard)
		}
	}, nil
}

// offerContext returns a context that is cancelled when the load must stop: on an interrupt, or
// when --max-time expires.
func (r *run) offerContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if r.o.MaxTime == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, r.o.MaxTime, errOutOfTime)
}

// offer runs the faults concurrently with the load, which has already started. It returns when
// every publish has a final outcome and every fault is healed. abandonUnconfirmed cancels sendCtx.
func (r *run) offer(graceful, sending context.Context, giveUp context.CancelFunc, loading *errgroup.Group) {
	stop := context.AfterFunc(graceful, r.load.Stop)
	defer stop()
	var breaking, bounding errgroup.Group
	breaking.Go(func() error { r.faults.Run(graceful); return nil })

	loadStart := r.loadStart()
	r.monitor.EnterPhase(part.PhaseWarmup)
	entering := time.AfterFunc(loadStart-r.base.Now(), func() { r.monitor.EnterPhase(part.PhaseLoad) })
	defer entering.Stop()

	bounding.Go(func() error { r.boundConfirms(graceful, sending, giveUp); return nil })
	_ = loading.Wait()
	giveUp()
	_ = bounding.Wait()
	_ = breaking.Wait()

	r.phases = append(r.phases, r.loadPhases(loadStart, r.OfferedUntil)...)
}

// boundConfirms gives the publishers drain.timeout, from the end of the load, to get a final
// outcome for every message. An unreachable broker thus cannot block the run forever. --max-time
// counts as exceeded only if it expired before the schedule ended.
func (r *run) boundConfirms(graceful, sending context.Context, giveUp context.CancelFunc) {
	<-r.load.Walked() // the channel is also closed when the load is stopped early
	r.OutOfTime = errors.Is(context.Cause(graceful), errOutOfTime)
	r.OfferedUntil = r.base.Now()
	r.monitor.EnterPhase(part.PhaseDrain)
	if r.serverExits.any() || broker.Wait(sending, r.o.Profile.Drain.Timeout) {
		giveUp()
	}
}

// loadStart returns when the measured load starts on the run's clock: after the warm-up, or after
// the backlog is published.
func (r *run) loadStart() time.Duration {
	if r.backlog != nil {
		return time.Duration(r.backlog.start.Load())
	}
	return part.LeadTime + r.o.Profile.Load.Warmup
}

// loadPhases splits the offered load into the warm-up and load phases. Publishing a backlog counts
// as warm-up.
func (r *run) loadPhases(loadStart, end time.Duration) []result.Phase {
	switch {
	case end <= loadStart:
		return []result.Phase{phase(part.PhaseWarmup, part.LeadTime, end)}
	case loadStart == part.LeadTime:
		return []result.Phase{phase(part.PhaseLoad, loadStart, end)}
	default:
		return []result.Phase{phase(part.PhaseWarmup, part.LeadTime, loadStart), phase(part.PhaseLoad, loadStart, end)}
	}
}

// stopWorkers stops the workers gracefully, and aborts them after stopTimeout.
func (r *run) stopWorkers(hardStop context.CancelFunc, serving *errgroup.Group) {
	r.workers.Stop()
	timer := time.AfterFunc(stopTimeout, hardStop)
	defer timer.Stop()
	if err := serving.Wait(); err != nil {
		r.logf("workers: %v", err)
	}
}
