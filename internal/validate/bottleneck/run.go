package bottleneck

import (
	"cmp"
	"math"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// run holds the measurements of a result that the rules use. Times are in seconds, and rates per
// second. An unknown value is NaN, for which every comparison is false, so a rule must test for
// what it needs, never for the negation. workerRun and serviceRun add what is known of the
// consumers.
type run struct {
	result  *result.Result
	util    *result.Utilization
	profile *profile.Profile

	whole    *run                    // nil unless this is the part of a run that one of several queues has
	item     int                     // that queue, as an item of topology.queues
	consumer *result.ServiceConsumer // or as a service's; otherwise nil

	isWhileWaiting bool // the rates and utilizations are those of the time in which messages waited

	loadSeconds  float64 // length of the measured load
	offeredRate  float64 // rate of offered messages
	finishedRate float64 // rate of finished messages
	retriedShare float64 // share of the attempts that were retried
	attemptRate  float64 // rate of attempts, including retries
	meanReady    float64 // mean number of messages in the work queue
	behind       bool    // the backlog grew, or messages were shed
	backlogged   bool    // behind, and not just because the producer was

	roundTrip     float64 // median confirm latency, taken as the round trip to the broker
	roundTripMean float64
	sessions      result.Sessions

	work float64                                   // processing time per message, without waits
	wait struct{ publish, consume, retry float64 } // mean waits: before the queue, for the consumers, in retry delays
}

func newRun(res *result.Result, p *profile.Profile) *run {
	res = new(*res)
	res.Stages, res.UnfinishedStages = res.StagesOfAll(), nil
	measured := &run{
		result: res, util: res.Utilization, profile: p,
		loadSeconds: p.Load.Duration.Seconds(), offeredRate: orNaN(res.Rates.Offered), sessions: res.Utilization.Sessions(),
	}
	measured.finishedRate = finishedRateOf(res)
	if messages := &res.Messages; messages.RetriesScheduled > 0 {
		finished := messages.Applied + messages.Refused + messages.Ignored + messages.Settled + messages.Parked
		measured.retriedShare = float64(messages.RetriesScheduled) / float64(messages.RetriesScheduled+max(1, finished))
	}
	measured.attemptRate = measured.finishedRate / (1 - measured.retriedShare)
	measured.meanReady = orNaN(measured.util.ReadyMean)
	if measured.util.ReadyMean == nil { // the queue depth is unknown: polls of a very distant broker time out
		measured.meanReady = measured.finishedRate * orNaN(res.Stages.Ready) // Little's law
	}
	measured.behind = res.FellBehind() || res.UnfinishedGrew() || measured.shedUnderLoad()
	measured.backlogged = measured.behind && res.Signals.FellBehind != result.BehindProducer
	measured.roundTrip = latencyOrNaN(res.Latency.Confirm).P50
	measured.roundTripMean = latencyOrNaN(res.Latency.Confirm).Mean
	measured.splitTime()
	if p.Load.BacklogOnly() { // a backlog is published at full speed, so only the fastest confirm is a plain round trip
		fastest := latencyOrNaN(res.Latency.Confirm).Min
		measured.roundTrip = fastest
		measured.roundTripMean = fastest
		measured.wait.publish = 0
	}
	return measured
}

// finishedRateOf returns the rate of messages that the consumers handled or parked, or NaN if it was not observed.
func finishedRateOf(r *result.Result) float64 {
	handled := orNaN(cmp.Or(r.Handled(), r.Inbox.ClaimsPerSecond))
	return max(handled, orZero(r.Inbox.ClaimsPerSecond)) + orZero(r.Rates.Parked)*r.ParkedByConsumers()
}

// shedUnderLoad reports whether messages were shed, other than by the simulated crashes of a dual write.
func (r *run) shedUnderLoad() bool { return r.result.ShedUnderLoad(r.profile) > 0 }

// splitTime divides a message's mean time into r.work and the three waits of r.wait. The stages
// omit messages that no handler has tried, and so can understate a wait; each wait is therefore at least
// what the queue depth or the broker's blocking during the load implies.
func (r *run) splitTime() {
	s := r.result.Stages
	p := r.profile
	handler := orZero(s.Handler)
	database := orZero(s.Database)
	hiddenWait := 0.0 // time that the stages count as work, but that is a wait
	if r.sessions.RowLock > 0 {
		hiddenWait = database * r.sessions.RowLock / r.sessions.Busy
	}
	if p.Workers.Service.Slots > 0 {
		inCalls := handler
		if p.Workers.Service.InTransaction {
			inCalls += database - hiddenWait
		} else {
			inCalls += r.workOnConnection()
		}
		hiddenWait += max(0, inCalls-r.callWork()/(1-r.retriedShare))
	}
	if p.Service.Configured() {
		service := newServiceRun(r)
		handler = orZero(s.Unseen)
		if r.backlogged || p.Load.TotalBacklog() > 0 { // time in the service's prefetch buffer is indistinguishable from work
			hiddenWait = max(0, handler-service.split.fastest)
		}
		hiddenWait = max(hiddenWait, min(handler, max(service.split.locks, service.hoardedWait())))
	}
	fastestConfirm := latencyOrNaN(r.result.Latency.Confirm).Min
	producing := 0.0 // work before the publish: the producer's transaction and the relay's claim, as the fastest message took them
	if r.result.Publish.Orders != nil {
		fastest := finiteOrZero(latencyOrNaN(r.result.Latency.Acceptance).Min - fastestConfirm)
		producing = min(orZero(s.BeforePublish), max(0, fastest))
	}
	r.work = producing + handler + database - hiddenWait

	distance := max(finiteOrZero(fastestConfirm), r.injectedDelay(profile.TargetBroker))
	inBroker := max(0, orZero(s.Broker)-2*distance) // excluding the network round trip
	blocked := orZero(r.util.BrokerBlocked)
	// The blocked share of the messages waits, on average, for half of the blocked time.
	r.wait.publish = max(orZero(s.BeforePublish)-producing+inBroker, blocked*blocked*r.loadSeconds/2)
	if r.shedUnderLoad() {
		r.wait.publish = max(r.wait.publish, minWait)
	}
	ready := max(orZero(s.Ready), finiteOrZero(r.meanReady/max(r.offeredRate, finiteOrZero(r.finishedRate)))) // Little's law
	r.wait.consume = ready + orZero(s.Prefetch) + orZero(s.Admission) + orZero(s.Pool) + hiddenWait
	r.wait.retry = orZero(s.RetryDelay)
	if p.Topology.MaxLength > 0 && r.result.Signals.Nacks > 0 { // a full queue passes the consumers' wait on to the publisher
		r.wait.consume += r.wait.publish
		r.wait.publish = 0
	}
}

// injectedDelay returns the latency that the profile adds, throughout the load, to each round trip to the
// target: the broker or the database.
func (r *run) injectedDelay(target string) float64 {
	d := r.profile.Network.Delay(target)
	for _, f := range r.profile.Faults {
		if r.spansLoad(f) && !f.HitsHandlers() && f.Target == target {
			d += f.Delay
		}
	}
	return d.Seconds()
}

// spansLoad reports whether a fault spans nearly the entire load, and so acts like a profile setting.
func (r *run) spansLoad(f profile.Fault) bool {
	const nearlyAll = 0.9
	mayLast := f.HitsSomeWorkers() || slices.Contains([]string{profile.FaultDelay, profile.FaultJitter, profile.FaultWorkersFail}, f.Kind)
	return mayLast && min(f.For, r.profile.Load.Duration-f.From).Seconds() >= nearlyAll*r.loadSeconds
}

func orNaN(x *float64) float64 {
	if x == nil {
		return math.NaN()
	}
	return *x
}

func orZero(x *float64) float64 { return finiteOrZero(orNaN(x)) }

// finiteOrZero returns x, or 0 if x is NaN or infinite.
func finiteOrZero(x float64) float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return 0
	}
	return x
}

// latencyOrNaN returns *l or, if it was not measured, a latency whose Min, Mean and P50 are NaN.
func latencyOrNaN(l *result.Latency) result.Latency {
	if l == nil {
		return result.Latency{Min: math.NaN(), Mean: math.NaN(), P50: math.NaN()}
	}
	return *l
}
