package bottleneck

import (
	"fmt"
	"math"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// workerRules explain waits between the queue and the commit, for the built-in workers. The first
// that applies wins. orRetries also blames the retries if they are what fills the rule's resource.
var workerRules = []rule[*workerRun]{
	orRetries(rateLimit),
	orRetries(rowLock),
	orRetries(databaseServer),
	orRetries(connectionPool),
	orRetries(serviceSlots),
	openBreaker,
	classRateLimit,
	hotPartition,
	slowWorker,
	serialShards,
	sleepingRetries,
	workersMaxUnacked,
	orRetries(smallBatches),
	orRetries(idleInRounds),
	withoutRounds(orRetries(prefetchTooLow)),
	prefetchHidesBacklog,
	orRetries(distantDatabase),
	orRetries(adaptiveLimit),
	orRetries(workersFewPartitions),
	orRetries(handlerConcurrency),
	awaitingAdmission,
	withoutRounds(prefetchTooHigh),
}

// rateLimit applies if handlers wait for the rate limit. That wait is measured together with those for the breaker and
// the adaptive limit. The rule therefore needs attempts to start about as fast as the rate limit allows, or a wait that
// the other two cannot explain.
func rateLimit(r *workerRun) *finding {
	limit := r.profile.Workers.RateLimit
	handlersWait := r.handlerAdmissionShare() >= significant || orZero(r.result.Stages.Admission) >= dominant*r.wait.consume
	atLimit := handlersWait && r.callRate() >= saturated*limit
	breakerShare := orZero(r.result.Signals.BreakerOpenSeconds) / r.loadSeconds
	onlyCause := !r.profile.Workers.Adaptive.Enabled && r.handlerAdmissionShare()-breakerShare >= significant
	explainsWait := atLimit || onlyCause
	if limit > 0 && explainsWait {
		a := r.sizeWorkers(r.serviceTime)
		a.text = "Raise the limit, unless a downstream needs it."
		if r.quotaRoom() <= limit {
			a = r.adviseAtQuota()
		}
		share := ""
		if r.util.Admission != nil {
			share = " " + percentText(r.handlerAdmissionShare()) + " of the time"
		}
		return &finding{
			names: []string{result.BottleneckRateLimit}, advice: a, causedByProfile: true, isChosen: true,
			evidence: fmt.Sprintf("The limit is %s attempts/s, and handlers wait for it%s%s.", numberText(limit), share, r.whileWaitingText()),
		}
	}
	return nil
}

// serviceSlots applies if the simulated downstream that the handlers call is at capacity.
func serviceSlots(r *workerRun) *finding {
	slots := r.profile.Workers.Service.Slots // the calls that it serves at once; 0 is unlimited
	call := r.callWork()                     // seconds
	if slots == 0 || r.callRate()*call < saturated*float64(slots) {
		return nil
	}
	a := r.sizeWorkers(call + r.databaseTime())
	a.text = "More handlers alone do not help: the downstream needs more capacity."
	a.raiseSetting("workers.service.slots", slots, r.targetAttempts()/r.perCall()*call)
	return &finding{
		names: []string{result.BottleneckConcurrency}, advice: a, causedByProfile: true,
		evidence: fmt.Sprintf("The downstream that the handlers call serves %d calls concurrently, which is %s calls/s.",
			slots, numberText(float64(slots)/call)),
	}
}

// openBreaker applies if the circuit breaker was open for a significant share of the load. That is a
// symptom of failures, not a limit in itself, so the finding names no bottleneck.
func openBreaker(r *workerRun) *finding {
	open := orZero(r.result.Signals.BreakerOpenSeconds)
	if open < significant*r.loadSeconds {
		return nil
	}
	return &finding{
		unsure: true, causedByProfile: true, evidence: fmt.Sprintf("The circuit breaker was open for %s.", formatSeconds(open)),
		advice: advice{text: "Fix the handler failures; see the run's errors."},
	}
}

// serialShards applies to any sharded run. Each shard is processed serially and so may be the limit. That is
// sure only if the busiest worker is saturated.
func serialShards(r *workerRun) *finding {
	if !r.profile.Sharded() {
		return nil
	}
	var a advice
	n := a.raiseSetting("order.shards", r.profile.Order.Shards, r.targetAttempts()*(r.serviceTime+r.roundTrip))
	a.raiseSetting("workers.count", r.profile.Workers.Count, float64(n))
	if standby := r.profile.Workers.Count - r.profile.Order.Shards; standby > 0 && r.backlogged {
		return &finding{
			names: []string{result.BottleneckSingleActive}, advice: a, causedByProfile: r.profile.SimulatedWork() >= dominant*r.serviceTime,
			evidence: fmt.Sprintf("Each of %d shards has a single active consumer, which works serially; %s on standby.", r.profile.Order.Shards, result.Plural(standby, "worker")),
		}
	}
	f := &finding{
		names: []string{result.BottleneckConcurrency}, unsure: true, advice: a,
		evidence: fmt.Sprintf("Each of %d shards is processed serially.", r.profile.Order.Shards),
	}
	if busy := r.busiestWorkerShare(); busy >= saturated {
		f.unsure = false
		f.causedByProfile = r.profile.SimulatedWork() >= dominant*r.serviceTime
		f.evidence += " The busiest worker is busy " + percentText(busy) + " of the time."
	}
	return f
}

// prefetchTooLow applies if handlers are idle while messages are ready, and the round trip from an
// ack to the next delivery explains it.
func prefetchTooLow(r *workerRun) *finding {
	w := &r.profile.Workers
	s := r.result.Stages
	slots := r.activeWorkers() * float64(w.Prefetch)
	cycle := slots / r.attemptRate // Little's law: from one delivery of a prefetch slot to its next
	// The stages sum a message's waits over its attempts, and 1-retriedShare converts that to one attempt. What remains
	// of the cycle is the transit, outside the worker: the ack travels to the broker, and the next delivery back.
	transit := cycle - r.serviceTime - (orZero(s.Prefetch)+orZero(s.Admission))*(1-r.retriedShare)
	expected := r.roundTripMean + w.AckInterval.Seconds()
	handlersStarve := r.handlerOccupiedShare() < saturated && r.meanReady >= 1
	transitExplainsIt := transit >= significant*cycle && transit <= 2*expected // a much longer gap is no round trip
	if w.Batch.Size > 0 && w.Prefetch < w.Batch.Size*w.Concurrency {           // too few batches are delivered to keep the handlers busy
		transitExplainsIt = true
	}
	if w.Ack != profile.AckAuto && handlersStarve && transitExplainsIt { // auto-ack ignores the prefetch
		f := &finding{
			names:           []string{result.BottleneckPrefetch},
			advice:          r.sizeWorkersWith(r.serviceTime, transit),
			causedByProfile: r.injectedDelay(profile.TargetBroker) >= dominant*transit,
			evidence: fmt.Sprintf("Handlers are idle %s of the time while %s messages are ready: the prefetch is %d, and the next delivery comes %s after a handler is done.",
				percentText(1-r.handlerOccupiedShare()), numberText(math.Round(r.meanReady)), w.Prefetch, formatSeconds(transit)),
		}
		return r.windowOrBroker(r.attemptRate*transit, f)
	}
	return nil
}

// prefetchHidesBacklog applies if the autoscaler (workers.scale), which counts ready messages, misses a backlog in the
// prefetch buffers.
func prefetchHidesBacklog(r *workerRun) *finding {
	w := &r.profile.Workers
	ready := finiteOrZero(r.meanReady)
	buffered := r.attemptRate * orZero(r.result.Stages.Prefetch)
	enough := 2 * w.Concurrency // per handler, one message in progress and one buffered
	shouldScaleUp := float64(w.Scale.Max) > r.activeWorkers() && r.handlersFull()
	backlogIsInBuffers := w.Prefetch > enough && buffered >= ready
	if shouldScaleUp && backlogIsInBuffers {
		a := r.lowerPrefetch(enough)
		// The scaler runs one worker per Scale.Depth ready messages. Even the whole backlog may start too few.
		if neededWorkers := r.targetAttempts() * r.serviceTime / float64(w.Concurrency); float64(w.Scale.Depth)*neededWorkers > ready+buffered {
			a.addSetting("workers.scale.depth", max(1, int((ready+buffered)/neededWorkers)))
		}
		return &finding{
			names: []string{result.BottleneckPrefetch}, advice: a, causedByProfile: r.profile.SimulatedWork() >= dominant*r.serviceTime,
			evidence: fmt.Sprintf("Prefetch hides the backlog from the scaler, which ran %s of %d workers: it sees %s ready messages, and not the %s in prefetch buffers.",
				numberText(r.activeWorkers()), w.Scale.Max, numberText(math.Round(ready)), numberText(math.Round(buffered))),
		}
	}
	return nil
}

// prefetchTooHigh applies if messages wait in one worker's buffer while another worker is idle: behind slow messages, or
// because the first workers to subscribe took the backlog.
func prefetchTooHigh(r *workerRun) *finding {
	w := &r.profile.Workers
	buffered := orZero(r.result.Stages.Prefetch)
	enough := r.enoughPrefetch()
	othersAreIdle := r.activeWorkers() > 1 && r.handlerOccupiedShare() < saturated
	waitIsInBuffer := buffered >= saturated*r.wait.consume && buffered >= dominant*r.work
	if !othersAreIdle || !waitIsInBuffer || w.Prefetch <= enough {
		return nil
	}

	// A burst fills all buffers, and leaves the handlers idle afterwards. Only a long wait shows that they were idle during it.
	const longWait, longWaitInAttempts = 0.5, 10
	wereIdleMeanwhile := r.isWhileWaiting && buffered >= max(longWait, longWaitInAttempts*r.serviceTime)
	anyWorkerMayTakeThem := !r.profile.IsConsumerGroup() && w.Ack != profile.AckAuto
	loadIsSteady := len(r.profile.Load.Shape) == 0 && r.profile.Load.TotalBacklog() == 0
	serviceTimesVary := w.Service.Distribution != "fixed" || len(r.profile.Load.Classes) > 1

	f := &finding{names: []string{result.BottleneckPrefetch}, advice: r.lowerPrefetch(enough), causedByProfile: r.profile.SimulatedWork() >= dominant*r.serviceTime}
	switch {
	case loadIsSteady && serviceTimesVary:
		f.evidence = fmt.Sprintf("The prefetch is too high: messages wait %s in a worker's buffer behind slow ones, while handlers are idle %s of the time.",
			formatSeconds(buffered), percentText(1-r.handlerOccupiedShare()))
	case wereIdleMeanwhile && anyWorkerMayTakeThem:
		f.evidence = fmt.Sprintf("The prefetch is too high: messages wait %s in the buffers of about %.0f of %s workers, while the others are idle.",
			formatSeconds(buffered), max(1, r.handlerOccupiedShare()*r.activeWorkers()), numberText(r.activeWorkers()))
	default:
		return nil
	}
	return f
}

// enoughPrefetch returns the prefetch that keeps the handlers busy during the round trip from an ack to the next delivery.
func (r *workerRun) enoughPrefetch() int {
	handlers := r.profile.Workers.Concurrency * max(1, r.profile.Workers.Batch.Size)
	return max(handlers, int(math.Round(finiteOrZero(float64(handlers)*(r.serviceTime+r.roundTrip)/r.serviceTime))))
}

// adaptiveLimit applies if the adaptive concurrency limit throttles handlers because its latency target is too tight:
// the mean attempt already takes half of it or more.
func adaptiveLimit(r *workerRun) *finding {
	w := &r.profile.Workers
	if w.Adaptive.Enabled && r.handlerAdmissionShare() >= significant && r.serviceTime >= dominant*w.Adaptive.Target.Seconds() {
		a := r.sizeWorkers(r.serviceTime)
		a.addSetting("workers.adaptive.target", profileDuration(2*max(r.result.Latency.Service.P99, w.Adaptive.Target.Seconds())))
		return &finding{
			names: []string{result.BottleneckConcurrency}, advice: a, causedByProfile: r.profile.SimulatedWork() >= dominant*r.serviceTime,
			evidence: fmt.Sprintf("The adaptive limit throttles handlers %s of the time: an attempt takes %s, and the target is %v.",
				percentText(r.handlerAdmissionShare()), formatSeconds(r.serviceTime), w.Adaptive.Target),
		}
	}
	return nil
}

// handlerConcurrency applies if all handlers are busy, and none of their dependencies is saturated.
func handlerConcurrency(r *workerRun) *finding {
	if !r.handlersFull() || r.batchesCanGrow() {
		return nil
	}
	f := &finding{
		names: []string{result.BottleneckConcurrency}, advice: r.sizeWorkers(r.serviceTime),
		causedByProfile: r.callWork()+r.databaseTrips()*r.injectedDelay(profile.TargetDatabase) >= dominant*r.serviceTime,
		evidence:        fmt.Sprintf("Handlers are busy %s of the time%s.", percentText(r.handlerBusyShare()), r.whileWaitingText()),
	}
	if r.serviceTime > 0 {
		f.evidence = joinSentences(f.evidence, r.capacitySentence())
	}
	if failing := orNaN(r.util.Retries); failing >= significant && r.whole == nil { // it is not measured for an item
		f.evidence += " Attempts that fail or time out take " + percentText(failing) + " of their time."
	}
	if b := &r.profile.Workers.Batch; b.Size > 0 && !r.batching().isSmall() && r.perCall()*b.PerMessage.Seconds() < dominant*r.serviceTime {
		f.advice.text = "A larger workers.batch.size helps too, if the dependency accepts it."
	}
	if r.statementTime()+r.poolTime() >= dominant*r.serviceTime {
		r.suspectDatabase(f)
	}
	return f
}

func (r *workerRun) capacitySentence() string {
	unit := "attempt"
	if r.profile.Workers.Batch.Size > 0 {
		unit = "call of " + numberText(r.perCall()) + " messages"
	}
	return fmt.Sprintf("With %s per worker, %s in total, and %s per %s, they complete about %s attempts/s.",
		result.Plural(r.profile.Workers.Concurrency, "handler"), numberText(r.totalHandlers()), formatSeconds(r.serviceTime), unit,
		numberText(r.totalHandlers()*r.perCall()/r.serviceTime))
}

// awaitingAdmission applies if the handlers are occupied, but partly by a wait that no other rule
// explains. More handlers might only wait longer, so the finding names no bottleneck.
func awaitingAdmission(r *workerRun) *finding {
	if r.handlerOccupiedShare() >= saturated && !r.batchesCanGrow() {
		return &finding{unsure: true, evidence: fmt.Sprintf("Handlers are busy %s of the time, and wait %s of it for a limit or the breaker%s.",
			percentText(r.handlerBusyShare()), percentText(r.handlerAdmissionShare()), r.whileWaitingText())}
	}
	return nil
}

// handlersFull reports whether there are too few handlers. Very slow handlers take much of the load
// phase to fill up, which lowers their mean utilization. For those it compares the demand (attempt
// rate x service time) with the number of handlers instead.
func (r *workerRun) handlersFull() bool {
	if r.handlerBusyShare() >= saturated {
		return true
	}
	areVerySlow := r.serviceTime >= significant*r.loadSeconds
	demand := r.offeredRate / r.perCall() * r.serviceTime / (1 - r.retriedShare)
	return r.handlerBusyShare() >= dominant && areVerySlow && demand >= r.totalHandlers()
}

// whileWaitingText returns a clause with the number of messages that wait for a handler, or "".
func (r *workerRun) whileWaitingText() string {
	if n := math.Round(finiteOrZero(r.meanReady) + r.attemptRate*orZero(r.result.Stages.Prefetch)); n >= 2 {
		return " while " + numberText(n) + " messages wait"
	}
	return ""
}
