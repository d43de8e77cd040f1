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

// phase is a part of the run's time, as offsets on its clock.
func phase(name string, start, end time.Duration) result.Phase {
	return result.Phase{Name: name, StartSeconds: start.Seconds(), EndSeconds: end.Seconds()}
}

// stopTimeout bounds the orderly stop of the workers after the drain: what they hold is finished, then acks are flushed.
const stopTimeout = 10 * time.Second

var errOutOfTime = errors.New("--max-time is over")

// carryOut runs workers, load and faults to the end of the drain. Ending ctx stops the offering only; the hard stop comes
// by the bounds.
func (r *run) carryOut(ctx context.Context) error {
	hard, hardStop := context.WithCancel(context.WithoutCancel(ctx))
	defer hardStop()
	watching, stopWatching := context.WithCancel(hard)
	defer stopWatching()
	alive, died := context.WithCancel(ctx)
	defer died()
	gentle, cancel := r.gentle(alive)
	defer cancel()

	finishParts, err := r.startParts(ctx)
	if err != nil {
		return err
	}

	sending, giveUp := context.WithCancel(hard)
	defer giveUp()
	var serving, loading, aside errgroup.Group
	aside.Go(func() error { r.serverExits.follow(watching, &r.servers, died); return nil })
	aside.Go(func() error { r.followInstances(watching, died); return nil })
	serving.Go(func() error { r.backlog.awaitRelease(); return r.system().serve(hard, r) })
	loading.Go(func() error { r.load.Run(sending); return nil })
	r.begin(gentle)
	aside.Go(func() error { r.monitor.Run(watching); return nil })
	finishEarly := r.saveWhenInterrupted(ctx)
	r.fillBacklog(gentle, sending)
	r.load.Begin()
	aside.Go(func() error {
		r.measured.follow(watching, r.loadStart()-r.base.Now(), r.load.Walked(), r.read)
		return nil
	})

	r.offer(gentle, sending, giveUp, &loading)
	if !r.serverExits.any() && r.drain(hard) { // what a dead server holds does not drain
		r.redriveParked(alive, hard)
	}
	r.backlog.stopWatching(hard)
	r.awaitAcks(hard)
	r.Interrupted = ctx.Err() != nil // in the drain, too, which goes on: it is bounded anyway
	r.stopWorkers(hardStop, &serving)
	finishParts()
	stopWatching()
	err = aside.Wait()
	finishEarly()
	r.monitor.CloseFiles()
	return err
}

// startParts starts what goes on beside the load. finish is called when the workers have stopped.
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

// gentle returns a context that ends when the offering has to: at an interruption, or when the time is up.
func (r *run) gentle(ctx context.Context) (context.Context, context.CancelFunc) {
	if r.o.MaxTime == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, r.o.MaxTime, errOutOfTime)
}

// offer goes along with the load, which has begun, and carries out the faults beside it. It returns when every message has its last outcome and every
// fault is healed. The end of sending gives messages up that have none.
func (r *run) offer(gentle, sending context.Context, giveUp context.CancelFunc, loading *errgroup.Group) {
	stop := context.AfterFunc(gentle, r.load.Stop)
	defer stop()
	var breaking, bounding errgroup.Group
	breaking.Go(func() error { r.faults.Run(gentle); return nil })

	loadStart := r.loadStart()
	r.monitor.Enter(part.PhaseWarmup)
	entering := time.AfterFunc(loadStart-r.base.Now(), func() { r.monitor.Enter(part.PhaseLoad) })
	defer entering.Stop()

	bounding.Go(func() error { r.boundConfirms(gentle, sending, giveUp); return nil })
	_ = loading.Wait()
	giveUp()
	_ = bounding.Wait()
	_ = breaking.Wait()

	r.phases = append(r.phases, r.loadPhases(loadStart, r.OfferedUntil)...)
}

// boundConfirms gives the producer the drain's time, after the schedule's end or a stop, to bring its messages to their
// last outcome: a broker that is away must not hold the run for ever. A time that is up after the schedule has cut nothing short.
func (r *run) boundConfirms(gentle, sending context.Context, giveUp context.CancelFunc) {
	<-r.load.Walked() // however the load ends
	r.OutOfTime = errors.Is(context.Cause(gentle), errOutOfTime)
	r.OfferedUntil = r.base.Now()
	r.monitor.Enter(part.PhaseDrain)
	if r.serverExits.any() || broker.Wait(sending, r.o.Profile.Drain.Timeout) {
		giveUp()
	}
}

// loadStart returns when the measured load starts on the run's clock: after the warm-up, or after the backlog is published.
func (r *run) loadStart() time.Duration {
	if r.backlog != nil {
		return time.Duration(r.backlog.start.Load())
	}
	return part.LeadTime + r.o.Profile.Load.Warmup
}

// loadPhases splits the offering into warm-up and load. Publishing a backlog counts as warm-up.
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

// stopWorkers ends the workers: in order within the bound, then by force.
func (r *run) stopWorkers(hardStop context.CancelFunc, serving *errgroup.Group) {
	r.workers.Stop()
	timer := time.AfterFunc(stopTimeout, hardStop)
	defer timer.Stop()
	if err := serving.Wait(); err != nil {
		r.say("workers: %v", err)
	}
}
