package bottleneck

import (
	"fmt"
	"math"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// workerRules explain waits between the queue and the commit, for the built-in workers. The first
// that applies wins.
var workerRules = []rule{
	orRetries(rateLimit),
	orRetries(rowLock),
	orRetries(databaseServer),
	orRetries(pool),
	orRetries(serviceSlots),
	breaker,
	shards,
	sleepingRetries,
	orRetries(prefetchTooLow),
	prefetchHidesBacklog,
	orRetries(distantDatabase),
	orRetries(adaptiveLimit),
	orRetries(concurrency),
	prefetchTooHigh,
}

// rateLimit applies if attempts start as fast as the limit allows, and handlers wait for it.
func rateLimit(m *run) *finding {
	limit := m.p.Workers.RateLimit
	if limit > 0 && m.attempts >= saturated*limit && (value(m.u.Admission) >= material || orZero(m.r.Stages.Admission) >= dominant*m.wait.consume) {
		a := m.size(m.service)
		a.text = "Raise the limit, unless a downstream needs it."
		return &finding{
			names: []string{result.BottleneckRateLimit}, advice: a, byProfile: true,
			evidence: fmt.Sprintf("The limit is %s attempts/s, and handlers wait for it %s of the time%s.", number(limit), percent(orZero(m.u.Admission)), m.whileWaiting()),
		}
	}
	return nil
}

// serviceSlots applies if the simulated downstream that the handlers call is at capacity.
func serviceSlots(m *run) *finding {
	slots, call := m.p.Workers.Service.Slots, simulatedWork(m.p)
	if slots == 0 || m.attempts*call < saturated*float64(slots) {
		return nil
	}
	a := m.size(call + m.databaseTime())
	a.text = "More handlers alone do not help: the downstream needs more capacity."
	a.raise("workers.service.slots", slots, m.targetAttempts()*call)
	return &finding{
		names: []string{result.BottleneckConcurrency}, advice: a, byProfile: true,
		evidence: fmt.Sprintf("The downstream that the handlers call serves %d calls concurrently, which is %s calls/s.", slots, number(float64(slots)/call)),
	}
}

// breaker applies if the circuit breaker was open for a significant share of the load. That is a
// symptom of failures, not a limit in itself, so the finding names no bottleneck.
func breaker(m *run) *finding {
	open := orZero(m.r.Signals.BreakerOpenSeconds)
	if open < material*m.seconds {
		return nil
	}
	return &finding{
		unsure: true, byProfile: true, evidence: fmt.Sprintf("The circuit breaker was open for %s.", formatSeconds(open)),
		advice: advice{text: "Fix the handler failures; see the run's errors."},
	}
}

// shards applies to any sharded run. Each shard is processed serially and so may be the limit, but
// its utilization is not measured, so the finding is unsure.
func shards(m *run) *finding {
	if !m.p.Sharded() {
		return nil
	}
	var a advice
	n := a.raise("order.shards", m.p.Order.Shards, m.targetAttempts()*(m.service+m.roundTrip))
	a.raise("workers.count", m.p.Workers.Count, float64(n))
	return &finding{
		names: []string{result.BottleneckConcurrency}, unsure: true, advice: a,
		evidence: fmt.Sprintf("Each of %d shards is processed serially; the load of a single shard is not measured.", m.p.Order.Shards),
	}
}

// prefetchTooLow applies if handlers are idle while messages are ready, and the round trip from an
// ack to the next delivery explains it.
func prefetchTooLow(m *run) *finding {
	w, s := &m.p.Workers, m.r.Stages
	slots := m.workers() * float64(w.Prefetch)
	cycle := slots / m.attempts // Little's law: from one delivery of a prefetch slot to its next
	transit := cycle - m.service - (orZero(s.Prefetch)+orZero(s.Admission))*(1-m.retried)
	expected := m.roundTripMean + w.AckInterval.Seconds()
	if w.Ack != profile.AckAuto && m.busy() < saturated && m.ready >= 1 && transit >= material*cycle && transit <= 2*expected {
		f := &finding{
			names: []string{result.BottleneckPrefetch}, advice: m.sizeWith(m.service, transit), byProfile: m.delay(profile.TargetBroker) >= dominant*transit,
			evidence: fmt.Sprintf("Handlers are idle %s of the time while %s messages are ready: the prefetch is %d, and the next delivery comes %s after a handler is done.",
				percent(1-m.busy()), number(math.Round(m.ready)), w.Prefetch, formatSeconds(transit)),
		}
		return m.windowOrBroker(m.attempts*transit, f)
	}
	return nil
}

// prefetchHidesBacklog applies if the scaler, which counts ready messages, misses a backlog in the
// prefetch buffers.
func prefetchHidesBacklog(m *run) *finding {
	w := &m.p.Workers
	ready, buffered := finite(m.ready), m.attempts*orZero(m.r.Stages.Prefetch)
	enough := 2 * w.Concurrency // per handler, one message in progress and one buffered
	if float64(w.Scale.Max) > m.workers() && m.handlersFull() && w.Prefetch > enough && buffered >= ready {
		a := m.lowerPrefetch(enough)
		if need := m.targetAttempts() * m.service / float64(w.Concurrency); float64(w.Scale.Depth)*need > ready+buffered {
			a.put("workers.scale.depth", max(1, int((ready+buffered)/need)))
		}
		return &finding{
			names: []string{result.BottleneckPrefetch}, advice: a, byProfile: simulatedWork(m.p) >= dominant*m.service,
			evidence: fmt.Sprintf("Prefetch hides the backlog from the scaler, which ran %s of %d workers: it sees %s ready messages, and not the %s in prefetch buffers.",
				number(m.workers()), w.Scale.Max, number(math.Round(ready)), number(math.Round(buffered))),
		}
	}
	return nil
}

// prefetchTooHigh applies if service times vary, and messages wait in one worker's buffer while
// another worker is idle.
func prefetchTooHigh(m *run) *finding {
	w, buffered := &m.p.Workers, orZero(m.r.Stages.Prefetch)
	uneven := w.Service.Distribution != "fixed" && len(m.p.Load.Shape) == 0 && m.p.Load.Backlog == 0
	enough := max(w.Concurrency, int(math.Round(finite(float64(w.Concurrency)*(m.service+m.roundTrip)/m.service))))
	if uneven && m.workers() > 1 && m.busy() < saturated && buffered >= saturated*m.wait.consume && buffered >= dominant*m.work && w.Prefetch > enough {
		return &finding{
			names: []string{result.BottleneckPrefetch}, advice: m.lowerPrefetch(enough), byProfile: simulatedWork(m.p) >= dominant*m.service,
			evidence: fmt.Sprintf("The prefetch is too high: messages wait %s in a worker's buffer behind slow ones, while handlers are idle %s of the time.",
				formatSeconds(buffered), percent(1-m.busy())),
		}
	}
	return nil
}

// adaptiveLimit applies if the adaptive limit throttles handlers because calls exceed its target
// even without contention.
func adaptiveLimit(m *run) *finding {
	w := &m.p.Workers
	if w.Adaptive.Enabled && value(m.u.Admission) >= material && m.service >= dominant*w.Adaptive.Target.Seconds() {
		a := m.size(m.service)
		a.put("workers.adaptive.target", duration(2*max(m.r.Latency.Service.P99, w.Adaptive.Target.Seconds())))
		return &finding{
			names: []string{result.BottleneckConcurrency}, advice: a, byProfile: simulatedWork(m.p) >= dominant*m.service,
			evidence: fmt.Sprintf("The adaptive limit throttles handlers %s of the time: an attempt takes %s, and the target is %v.",
				percent(*m.u.Admission), formatSeconds(m.service), w.Adaptive.Target),
		}
	}
	return nil
}

// concurrency applies if all handlers are busy, and none of their dependencies is saturated.
func concurrency(m *run) *finding {
	if !m.handlersFull() {
		return nil
	}
	f := &finding{
		names: []string{result.BottleneckConcurrency}, advice: m.size(m.service),
		byProfile: simulatedWork(m.p)+m.databaseTrips()*m.delay(profile.TargetDatabase) >= dominant*m.service,
		evidence:  fmt.Sprintf("Handlers are busy %s of the time%s.", percent(m.busy()), m.whileWaiting()),
	}
	if m.service > 0 {
		f.evidence += fmt.Sprintf(" With a total concurrency of %s across all workers and %s per attempt, they complete at most %s attempts/s.", number(m.handlers()), formatSeconds(m.service), number(m.handlers()/m.service))
	}
	if orZero(m.u.Database)+orZero(m.u.PoolWait) >= dominant {
		m.doubtDatabase(f)
	}
	return f
}

// handlersFull reports whether there are too few handlers. Very slow handlers take much of the load
// phase to fill up, which lowers their mean utilization. For those it compares the demand (attempt
// rate x service time) with the number of handlers instead.
func (r *run) handlersFull() bool {
	return r.busy() >= saturated || r.busy() >= dominant && r.service >= material*r.seconds && r.offered*r.service/(1-r.retried) >= r.handlers()
}

// whileWaiting returns a clause with the number of messages that wait for a handler, or "".
func (r *run) whileWaiting() string {
	if n := math.Round(finite(r.ready) + r.attempts*orZero(r.r.Stages.Prefetch)); n >= 2 {
		return " while " + number(n) + " messages wait"
	}
	return ""
}
