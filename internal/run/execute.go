package run

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/sys/walltime"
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
//   - aliveCtx ends on an interrupt, when a server or an instance dies, or when the system refuses the profile.
//   - offerCtx ends with aliveCtx or when --max-time expires, and stops the load.
//   - sendCtx ends when the run abandons its unconfirmed messages.
func (r *run) execute(ctx context.Context) error {
	hardStopCtx, hardStop := context.WithCancel(context.WithoutCancel(ctx))
	defer hardStop()
	watchCtx, stopWatching := context.WithCancel(hardStopCtx)
	defer stopWatching()
	aliveCtx, cancelAlive := context.WithCancel(ctx)
	defer cancelAlive()
	offerCtx, cancel := offerContext(aliveCtx, r.opts.MaxTime)
	defer cancel()

	finishParts, err := r.startParts(ctx)
	if err != nil {
		return err
	}

	sendCtx, abandonUnconfirmed := context.WithCancel(hardStopCtx)
	defer abandonUnconfirmed()

	var workersGroup, loadGroup, background errgroup.Group
	background.Go(func() error { r.serverExits.follow(watchCtx, &r.servers, cancelAlive); return nil })
	background.Go(func() error { r.watchInstances(watchCtx, cancelAlive); return nil })
	workersGroup.Go(func() error { r.backlog.awaitRelease(); return r.serve(hardStopCtx) })
	loadGroup.Go(func() error { r.load.Run(sendCtx); return nil })
	r.startClock(offerCtx)

	if err := r.checkConnectionLimit(); err != nil {
		r.refused.Store(true)
		r.load.Stop()
		cancelAlive()
		background.Go(func() error { return err })
	}

	r.steps.Next(ctx, walltime.Load)
	background.Go(func() error { r.monitor.Run(watchCtx); return nil })
	finishPartialSave := r.saveWhenInterrupted(ctx)
	r.fillBacklog(offerCtx, sendCtx)
	r.load.Begin()

	background.Go(func() error {
		r.measured.follow(watchCtx, r.loadStart()-r.clock.Now(), r.load.Walked(), r.takeReading)
		return nil
	})

	background.Go(func() error { return r.stopWhenRefused(offerCtx, cancelAlive) })

	r.offer(offerCtx, sendCtx, abandonUnconfirmed, &loadGroup)
	r.cutShort = ctx.Err() != nil
	r.steps.Next(ctx, walltime.Drain)

	if !r.serverExits.anyExited() && !r.refused.Load() && r.drain(hardStopCtx) { // the queues cannot drain once a server has died
		r.redriveParked(aliveCtx, hardStopCtx)
	}

	if r.memory != nil { // a slow broker must answer the last reading while it still has its consumers
		r.memory.Finish(hardStopCtx)
	}
	r.backlog.stopWatching(hardStopCtx)
	r.system.Stopping(hardStopCtx, &r.Facts)
	r.Interrupted = ctx.Err() != nil // checked this late because an interrupt may also arrive during the drain
	r.cutShort = r.cutShort || (r.Interrupted && r.Profile.Redrive.Rate > 0)
	r.stopWorkers(hardStopCtx, hardStop, &workersGroup)
	finishParts()
	stopWatching()
	err = background.Wait()
	finishPartialSave()
	r.monitor.CloseFiles()
	return err
}

// serve runs the consumers that the run controls until they exit. A service that is already running
// has none, and still drains the queues.
func (r *run) serve(hardStopCtx context.Context) error {
	defer r.workersExited.Store(!r.Profile.Service.Configured())
	return r.consumers.Workers.Run(hardStopCtx)
}

// startParts starts the parts' background work. Call finish after the workers have stopped.
func (r *run) startParts(ctx context.Context) (finish func(), err error) {
	hardStopCtx, hardStop := context.WithCancel(context.WithoutCancel(ctx))
	for _, p := range r.parts {
		if err := p.Start(hardStopCtx); err != nil {
			hardStop()
			return nil, err
		}
	}

	return func() {
		defer hardStop()
		for _, p := range r.parts {
			p.Finish(hardStopCtx)
		}
	}, nil
}

// offerContext returns a context that is cancelled when the load must stop: on an interrupt, or
// when --max-time expires.
func offerContext(ctx context.Context, maxTime time.Duration) (context.Context, context.CancelFunc) {
	if maxTime == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, maxTime, errOutOfTime)
}

// offer runs the faults concurrently with the load, which has already started. It returns when
// every publish has a final outcome and every fault is healed. abandonUnconfirmed cancels sendCtx.
func (r *run) offer(offerCtx, sendCtx context.Context, abandonUnconfirmed context.CancelFunc, loadGroup *errgroup.Group) {
	stop := context.AfterFunc(offerCtx, r.load.Stop)
	defer stop()
	var faultsGroup, confirmLimitGroup errgroup.Group
	faultsGroup.Go(func() error {
		r.faults.Run(offerCtx)
		if r.opts.UntilHealed {
			r.awaitRecovery(offerCtx)
			r.load.Stop()
		}
		return nil
	})

	faultsGroup.Go(func() error { r.shortenWhenDecided(offerCtx); return nil })

	loadStart := r.loadStart()
	r.monitor.EnterPhase(lifecycle.PhaseWarmup)
	loadPhaseTimer := time.AfterFunc(loadStart-r.clock.Now(), func() { r.monitor.EnterPhase(lifecycle.PhaseLoad) })
	defer loadPhaseTimer.Stop()

	confirmLimitGroup.Go(func() error { r.limitConfirmWait(offerCtx, sendCtx, abandonUnconfirmed); return nil })
	_ = loadGroup.Wait()
	abandonUnconfirmed()
	_ = confirmLimitGroup.Wait()
	_ = faultsGroup.Wait()

	r.phases = append(r.phases, loadPhases(loadStart, r.OfferedUntil)...)
}

// minConfirmWait keeps a short drain.timeout from shedding the last messages on a slow machine.
const minConfirmWait = time.Second

// limitConfirmWait gives the publishers drain.timeout, from the end of the load, to get a final
// outcome for every message. An unreachable broker thus cannot block the run forever. --max-time
// counts as exceeded only if it expired before the schedule ended.
func (r *run) limitConfirmWait(offerCtx, sendCtx context.Context, abandonUnconfirmed context.CancelFunc) {
	<-r.load.Walked() // the channel is also closed when the load is stopped early
	r.OutOfTime = errors.Is(context.Cause(offerCtx), errOutOfTime)
	r.OfferedUntil = r.clock.Now()
	r.monitor.EnterPhase(lifecycle.PhaseDrain)
	if r.serverExits.anyExited() || broker.Wait(sendCtx, max(r.Profile.Drain.Timeout, minConfirmWait)) {
		abandonUnconfirmed()
	}
}

// loadStart returns when the measured load starts on the run's clock: after the warm-up, or after
// the backlog is published.
func (r *run) loadStart() time.Duration {
	if r.backlog != nil {
		return time.Duration(r.backlog.start.Load())
	}
	return lifecycle.LeadTime + r.Profile.Load.Warmup
}

// loadPhases splits the offered load into the warm-up and load phases. Publishing a backlog counts
// as warm-up.
func loadPhases(loadStart, end time.Duration) []result.Phase {
	switch {
	case end <= loadStart:
		return []result.Phase{phase(lifecycle.PhaseWarmup, lifecycle.LeadTime, end)}
	case loadStart == lifecycle.LeadTime:
		return []result.Phase{phase(lifecycle.PhaseLoad, loadStart, end)}
	default:
		return []result.Phase{phase(lifecycle.PhaseWarmup, lifecycle.LeadTime, loadStart), phase(lifecycle.PhaseLoad, loadStart, end)}
	}
}

// stopWorkers stops the workers gracefully, and aborts them after their grace period, by default stopTimeout.
func (r *run) stopWorkers(hardStopCtx context.Context, hardStop context.CancelFunc, workersGroup *errgroup.Group) {
	r.consumers.Workers.Stop()
	awaitGrace := r.consumers.AwaitGrace
	if awaitGrace == nil {
		awaitGrace = func(ctx context.Context) bool { return broker.Wait(ctx, stopTimeout) }
	}

	var timer lifecycle.Background
	timer.Start(hardStopCtx, func(ctx context.Context) {
		if awaitGrace(ctx) {
			hardStop()
		}
	})
	defer timer.Stop()

	if err := workersGroup.Wait(); err != nil {
		r.Logf("workers: %v", err)
	}
}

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
	enough := r.ledger.Counts().Offered + laterMessages
	broker.Until(ctx, drainPollShort, func() bool { return !r.opts.CatchUp || r.ledger.Counts().Applied >= enough })
}

// stopWhenRefused calls stop, and returns the reason, if the system refuses the profile during the load.
func (r *run) stopWhenRefused(ctx context.Context, stop context.CancelFunc) error {
	if r.consumers.Refusal == nil {
		return nil
	}

	ctx, cancel := r.duringLoad(ctx)
	defer cancel()

	err := r.consumers.Refusal(ctx)
	if err != nil {
		r.refused.Store(true)
		stop()
	}
	return err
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
