package sim

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"spillway/loadgen/arrival"
	"spillway/workers/service"
)

// simulation is the state of one simulated run. Events cause no allocation; only the queues grow,
// with the backlog.
type simulation struct {
	config *Config
	out    *Result
	now    time.Duration

	arrivals   dueTimes
	nextDue    time.Duration // due time of the next message, or never if none is left
	enqueueAt  time.Duration // when that message reaches the work queue
	servers    servers
	events     eventHeap
	rng        *rand.PCG
	jitterSeed uint64 // seed of retry jitter; a real run derives it from its unique message ids

	unfinished unfinishedMessages
	classes    []class
	bulkheads  []*bulkhead
	broker     broker
	workers    []worker
	slots      []slot  // one for each handler
	freeSlots  []int32 // indexes of the unused slots
	tiers      []tier
	requeued   ring[requeued]          // retries on their way back to the broker
	routes     map[route]int32         // the index in tiers for each way that a retry can take
	workSlots  *service.SharedCapacity // the calls that the dependency takes at once
	quota      *service.Quota          // the calls that it takes in a second
	waveQuota  *service.Quota          // in a stretched simulation, the quota for waves of retries; otherwise nil
	limiter    limiter                 // the workers' rate limit
	window     limiter                 // the rate that Config.ConfirmWindow allows the publishers

	measuredFrom, measuredUntil int64 // the sequence numbers that count in Result.Sojourn

	lingered          time.Duration // time of the last lingerEnds event, or -1
	timerRanAt        time.Duration // time of the last tierExpires event
	faults            faults
	commitGap         time.Duration // minimum gap between commits, from Config.Capacity
	nextCommitAt      time.Duration // earliest time of the next commit
	sharedPool        pool
	locks             map[int][]connectionRequest // the transactions that wait for each locked row, the oldest first; see Config.RowOf
	unacked           int
	acksInTransit     int     // acked, but still counted by the broker
	deliveriesToEmpty int64   // number of deliveries made when the work queue was first empty; see Result.Emptied
	attempts          int64   // finished attempts
	inTiers           int     // messages in retry tiers
	speed             float64 // the last result of Config.Speed; 0 without one
	busyTime          time.Duration
	sampleAt          time.Duration // time of the next sample
}

// never is later than any simulated time.
const never = time.Duration(1<<63 - 1)

// rngStream separates the draws of database times, stalls and jitter from other uses of the seed.
// The value is arbitrary.
const rngStream = 0x7669_7274_7561_6c

// Run simulates a configuration until the last message is finished or Config.DrainTimeout expires.
// Errors wrap ErrConfig or an error of arrival.FromShape.
func Run(c Config) (*Result, error) {
	if err := c.prepare(); err != nil {
		return nil, err
	}

	var arrivals arrival.Process
	end := c.DrainTimeout
	if c.Load != nil {
		var err error
		if arrivals, err = arrival.FromShape(c.Load, c.Arrivals, c.Seed); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrConfig, err)
		}
		end += c.Load.Span()
	}

	s := newSimulation(&c, arrivals)
	s.run(end)
	s.computeTotals()
	return s.out, nil
}

func newSimulation(c *Config, arrivals arrival.Process) *simulation {
	rng := rand.NewPCG(c.Seed, rngStream+c.Replicate)
	servers := newServers(&c.Stalls, rng)
	jitterSeed := rng.Uint64()
	firstSample := 1 + time.Duration(rng.Uint64()%uint64(c.Step)) // real sampling is not in phase with the load

	s := &simulation{
		config:        c,
		out:           newResult(c, c.Step),
		arrivals:      dueTimes{process: arrivals},
		servers:       servers,
		rng:           rng,
		jitterSeed:    jitterSeed,
		broker:        broker{queueOf: c.QueueOf},
		slots:         make([]slot, c.handlers()),
		routes:        make(map[route]int32),
		workSlots:     service.NewSharedCapacity(c.WorkSlots),
		quota:         service.NewQuota(c.Quota),
		limiter:       newRateLimit(c.RateLimit),
		measuredUntil: math.MaxInt64,
		lingered:      -1,
		faults:        faults{outages: c.Outages, ofWorkers: c.WorkerFaults},
		sharedPool:    pool{free: cmp.Or(c.Pool, c.handlers())},
		locks:         map[int][]connectionRequest{},
		sampleAt:      firstSample,
	}

	if c.Capacity > 0 {
		s.commitGap = time.Duration(float64(time.Second) / c.Capacity)
	}

	// With a breaker, waves follow its pauses. Those are stretched like the calls, so the plain quota is right for them.
	hasBreaker := slices.ContainsFunc(c.Queues, func(q Queue) bool { return q.Breaker != nil })
	if c.stretch > 1 && !hasBreaker {
		s.waveQuota = service.NewQuota(c.Quota / c.stretch)
	}
	if c.ConfirmWindow > 0 && c.PublishDelay > 0 {
		s.window = limiter{rate: c.ConfirmWindow / c.PublishDelay.Seconds(), burst: max(1, int(c.ConfirmWindow))}
	}

	for i := len(s.slots) - 1; i >= 0; i-- {
		s.freeSlots = append(s.freeSlots, int32(i))
	}

	s.addClasses()
	s.addBacklog()

	// As in a run, workers are connected before the load starts, but connect only after a backlog has been published.
	if c.Backlog > 0 && c.ConnectTime > 0 {
		connectedAt := c.ConnectTime/2 + time.Duration(rng.Uint64()%uint64(c.ConnectTime)) // 0.5 to 1.5 times the mean
		s.events.add(event{connectedAt, tagOf(workersStart, 0, 0)})
	} else {
		s.subscribeWorkers()
	}

	s.scheduleNextArrival()
	return s
}

// addBacklog adds the messages that were published before the start, as fast as the confirm window allowed.
func (s *simulation) addBacklog() {
	for left := s.config.Backlog; left > 0; left-- {
		publishedAt := -time.Duration(left) * s.window.interval()
		m, c := s.admit(publishedAt)
		s.broker.enqueue(c, m, c.level, publishedAt)
		c.backlogLeft++
		for _, r := range c.results {
			r.Backlog++
		}
	}
}

// subscribeWorkers starts the workers one after another, so each fills its prefetch from a backlog before the next gets
// a message.
func (s *simulation) subscribeWorkers() {
	for i := range s.workers {
		s.giveCredit(int32(i), int32(s.workers[i].bulkhead.Prefetch))
	}
}

// run processes events in order until none is left before end.
func (s *simulation) run(end time.Duration) {
	for {
		at := s.enqueueAt
		if len(s.events) > 0 {
			at = min(at, s.events[0].at)
		}

		if at >= end {
			return
		}

		if at >= s.sampleAt {
			s.sampleUntil(at)
		}
		s.now = at
		s.out.Events++

		if at == s.enqueueAt {
			s.enqueueArrival()
			continue
		}

		s.handleEvent(s.events.pop())
	}
}

func (s *simulation) handleEvent(e event) {
	switch e.kind() {
	case handlerEnds:
		s.endHandler(int32(e.target()))
	case requeueArrives:
		s.endRequeue()
	case creditBack:
		s.acksInTransit -= e.amount()
		s.giveCredit(int32(e.target()), int32(e.amount()))
	case acksDue:
		s.onAckTimer(int32(e.target()))
	case tierExpires:
		s.expireTierHead(int32(e.target()))
	case gateOpens, limitPasses:
		s.workers[e.target()].endWait(e)
		s.startBuffered(int32(e.target()))
	case sleeperWakes:
		s.endRetrySleep(int32(e.target()))
	case workEnds:
		s.acquireConnection(int32(e.target()))
	case handlerStarts:
		s.beginAttempt(int32(e.target()))
	case restEnds:
		s.freeSlot(int32(e.target()))
	case rowUnlocks:
		s.passLock(e.amount())
	case workersStart:
		s.subscribeWorkers()
	case pollReturns:
		s.continuePoll(int32(e.target()))
	case lingerEnds:
		s.lingered = s.now
		s.startBuffered(int32(e.target()))
	}
}

func (s *simulation) scheduleNextArrival() {
	s.nextDue = never
	s.enqueueAt = never
	if due, ok := s.arrivals.next(); ok {
		s.nextDue = due
		sentAt := s.window.take(due)
		atBroker := max(s.now, sentAt+s.config.PublishDelay) // a message cannot overtake the previous one
		s.enqueueAt = s.servers.readyAt(s.now, atBroker)     // later if the servers stall
	}
}

func (s *simulation) enqueueArrival() {
	m, c := s.admit(s.nextDue)
	for _, r := range c.results {
		r.stepAt(s.nextDue).Arrived++
		r.Arrived.increment(s.nextDue / r.Bin)
	}
	queue := s.broker.enqueue(c, m, c.level, s.now)
	s.scheduleNextArrival()
	s.deliverReady(queue)
}

func (s *simulation) computeTotals() {
	s.sampleUntil(s.now + s.config.Step)
	o := s.out
	for _, r := range append([]*Result{o}, o.Classes...) {
		r.End = s.now
		r.Left = r.Offered - r.Applied - r.Refused - r.TotalParked()
	}

	o.Busy = float64(s.busyTime) / (float64(len(s.slots)) * float64(max(s.now, 1)))
	o.MostWaiting = map[time.Duration]int64{}
	for to, i := range s.routes {
		o.MostWaiting[to.delay] += int64(s.tiers[i].mostWaiting)
	}

	for i := range s.workers {
		if b := s.workers[i].gate.breaker; b != nil {
			o.BreakerOpens += int64(b.Opens())
			o.BreakerOpen = max(o.BreakerOpen, b.OpenFor(s.now))
		}
	}
}
