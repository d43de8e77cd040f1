package injector

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/result"
)

const (
	// aimTimeout is how long after its window a kill may still wait for work to hit. It covers the
	// 5 s between two automatic offset commits, and is below the time that a fault may overrun.
	aimTimeout = 7 * time.Second
	// statementTimeout is how long a kill waits for the service's next statement.
	statementTimeout = 500 * time.Millisecond
	// proofTimeout bounds each of a kill's questions: whether there is work in hand, and whether the
	// connections are closed.
	proofTimeout = 2 * time.Second
	proofPoll    = 2 * time.Millisecond
)

// kills is a fault that kills processes of the user's service, one at a time. A kill has hit if the
// process had work in hand, and its connections ended with it. Until one has, the fault waits for
// such a moment. The others, and one that waited in vain, are still sent.
type kills struct {
	fault.Repeated
	runner  *Runner
	targets Service

	aimUntil time.Time // these belong to the goroutine of the rounds
	offsets  offsetWatch
	// beforeStall is the number of messages in hand when the last stall began, or 0. What arrives
	// during a stall is unfinished too, but not in the handler's hands.
	beforeStall int

	inHand atomic.Int64
}

func (r *Runner) serviceKill(f profile.Fault) fault.Fault {
	k := &kills{runner: r, targets: r.Processes(f.Process)}
	k.Repeated = fault.Repeated{Name: f.Kind, Times: f.Times, For: f.For, Ping: r.service.Ready, Do: k.kill, Counters: k.counts}
	return k
}

func (k *kills) counts() []fault.Evidence {
	ended := k.runner.processesEnded()[0]
	ended.Informative = true
	return []fault.Evidence{ended, {Name: profile.CounterMessagesInHand, Value: float64(k.inHand.Load())}}
}

// kill makes one attempt, and reports whether it killed a process. With a proxy in front of the
// database, it first holds back the service's next statement, which then dies with the process. That
// stops a service that acks first exactly between its ack and its commit.
func (k *kills) kill(ctx context.Context) (bool, error) {
	r := k.runner
	if k.aimUntil.IsZero() {
		k.aimUntil = time.Now().Add(k.For + aimTimeout)
	}
	aiming := k.inHand.Load() == 0 && time.Now().Before(k.aimUntil) && !r.Observed().Lacks(result.SeeEffects)
	stall, due := k.due(ctx, aiming)
	if aiming && !due {
		return false, nil
	}
	gate := r.DatabaseLink.Stall()
	defer gate.Open()
	if gate != nil {
		eventually(ctx, statementTimeout, func() bool { return gate.Held() > 0 })
	}
	if stall > 0 && !k.outlastAutoCommit(ctx, stall) {
		return false, nil
	}
	var inHand int
	var held, disconnects int64
	aim := func() bool {
		inHand = k.countInHand(ctx)
		held = gate.Held()
		disconnects = r.disconnects.Load()
		return inHand > 0 || !aiming
	}
	killed := k.targets.Kill(ctx, aim)
	if !killed { // a fast service is idle most of the time, but not just after it was frozen
		killed = k.targets.Kill(ctx, aim)
	}
	if killed && k.awaitClosed(ctx, gate, held, disconnects) && due {
		k.inHand.Add(int64(min(inHand, cmp.Or(k.beforeStall, inHand))))
	}
	return killed, nil
}

// due reports whether the service has begun its work, and on Kafka whether its offsets can be ahead of
// that. They can just after a commit. A drill makes sure of it, by stalling the handler for the returned time.
func (k *kills) due(ctx context.Context, aiming bool) (stall time.Duration, due bool) {
	r := k.runner
	offsets, commits, err := r.service.Committed(ctx)
	if err != nil {
		return 0, false
	}
	moved := k.offsets.observe(offsets, time.Now())
	begun := r.Messages.Counts().Applied > 0 || r.Observed().Lacks(result.SeeEffects)
	if !commits || !r.UntilHit || r.DatabaseLink == nil {
		return 0, begun && (moved || !commits)
	}
	if !aiming {
		return 0, false
	}
	stall, known := k.offsets.stall(time.Now())
	return stall, begun && known
}

// outlastAutoCommit waits while the handler is stalled, and reports whether the kill may follow. It may not
// until a commit has been seen, since the service may commit more rarely than the stall allows for.
func (k *kills) outlastAutoCommit(ctx context.Context, stall time.Duration) bool {
	began := time.Now()
	k.beforeStall = max(1, k.countInHand(ctx))
	if !broker.Wait(ctx, stall-time.Since(began)) {
		return false
	}
	offsets, _, err := k.runner.service.Committed(ctx)
	if err != nil {
		return false
	}
	k.offsets.observe(offsets, time.Now())
	if !k.offsets.hasMoved() {
		k.offsets.stalled = true
		k.aimUntil = k.aimUntil.Add(time.Since(began))
	}
	return k.offsets.hasMoved()
}

// countInHand returns the number of messages that the service has in hand, or 0 if that is unknown.
func (k *kills) countInHand(ctx context.Context) int {
	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()
	inHand, _ := k.runner.service.InHand(ctx)
	return inHand
}

// awaitClosed reports whether the consumer's connections ended with the killed process, as far as the
// run's proxies can see. They do not if the command is only a client of the consumer, as with ssh.
func (k *kills) awaitClosed(ctx context.Context, gate *fault.Gate, held, disconnects int64) bool {
	r := k.runner
	if r.Producer != nil { // it may have no connection at the moment
		return true
	}
	single := r.Profile.Service.Processes() == 1 // otherwise the statements may be another process's
	timeout := proofTimeout
	if !single {
		timeout = statementTimeout
	}

	discardedAll := held == 0 || eventually(ctx, timeout, func() bool { return gate.Discarded() >= held })
	closed := discardedAll || gate.Discarded() > 0 || !single
	if r.Observed().Lacks(result.SeeEachDelivery) {
		return closed
	}
	return eventually(ctx, proofTimeout, func() bool { return r.disconnects.Load() > disconnects })
}

// eventually polls a condition, and reports whether it held within the timeout.
func eventually(ctx context.Context, timeout time.Duration, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for !condition() {
		if !broker.Wait(ctx, proofPoll) {
			return false
		}
	}
	return true
}
