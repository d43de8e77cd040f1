package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"spillway/loadgen/arrival"
	"spillway/workers/breaker"
	"spillway/workers/retry"
	"spillway/workers/service"
)

// simulation is the state of a run. Nothing in it is allocated for an event; queues grow with the backlog.
type simulation struct {
	c   *Config
	out *Outcome
	now time.Duration

	arrivals arrival.Process
	due      time.Duration // when the next message is; never after the last
	comes    time.Duration // when it is in the work queue
	servers  servers
	events   calendar
	chance   *rand.PCG
	jitter   uint64 // seeds that of retries: a run draws it from the ids of its messages, which no other run has

	openMessages openMessages
	ready        ring[queued]
	round        ring[int32] // workers that may be sent something, in the order of their turns
	workers      []worker
	slots        []slot
	free         []int32 // slots that no handler uses
	tiers        []tier
	routes       map[route]int32
	tokens       *retry.Tokens
	station      *service.SharedCapacity
	gate         gate

	outage   int           // the one that is under way or next
	spacing  time.Duration // of commits under Config.Capacity
	commitAt time.Duration // when the next may be
	admitAt  time.Duration // when Config.RateLimit has its whole burst again
	pool     pool
	unacked  int
	drainAt  int64 // deliveries until the work queue was first empty; see Outcome.Emptied
	attempts int64 // that have ended
	waiting  int   // in tiers
	busy     time.Duration
	lookAt   time.Duration // when somebody looks next
}

// never lies beyond every instant of a simulation.
const never = time.Duration(1<<63 - 1)

// chanceStream separates the draws of service times from other uses of the seed.
const chanceStream = 0x7669_7274_7561_6c

// Run plays a configuration through, to the last message or to the end of Config.Drain. Its errors wrap ErrConfig or those of
// arrival.FromShape.
func Run(c Config) (*Outcome, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	var arrivals arrival.Process
	end := c.Drain
	if c.Load != nil {
		var err error
		if arrivals, err = arrival.FromShape(c.Load, c.Arrivals, c.Seed); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrConfig, err)
		}
		end += c.Load.Span()
	}
	s := newSimulation(&c, arrivals)
	s.play(end)
	s.conclude()
	return s.out, nil
}

func newSimulation(c *Config, arrivals arrival.Process) *simulation {
	chance := rand.NewPCG(c.Seed, chanceStream+c.Turn)
	s := &simulation{
		c: c, arrivals: arrivals, chance: chance,
		servers: newServers(&c.Stalls, chance), jitter: chance.Uint64(),
		lookAt:  1 + time.Duration(chance.Uint64()%uint64(c.Step)), // no run looks in step with its load
		out:     &Outcome{Slices: 1, Step: c.Step, Bin: cmp.Or(c.Bin, c.Step), Parked: make(map[retry.Reason]int64), Sojourn: hdrhistogram.New(1, int64(longestSojourn), sojournDigits)},
		workers: make([]worker, c.Workers), slots: make([]slot, c.Workers*c.Concurrency),
		tokens: retry.NewTokens(c.Tokens), routes: make(map[route]int32),
		station: service.NewSharedCapacity(c.Slots),
	}
	if c.Breaker != nil {
		s.gate.breaker = breaker.New(*c.Breaker)
	}
	if c.Capacity > 0 {
		s.spacing = time.Duration(float64(time.Second) / c.Capacity)
	}
	for i := range s.workers {
		s.workers[i] = worker{credit: int32(c.Prefetch), listed: true}
		s.round.push(int32(i))
	}
	for i := len(s.slots) - 1; i >= 0; i-- {
		s.free = append(s.free, int32(i))
	}
	s.pool.free = c.Pool
	for range c.Backlog {
		s.ready.push(queued{0, s.openMessages.add(0)})
	}
	s.out.Offered = c.Backlog
	s.deliver()
	s.nextArrival()
	return s
}

// play takes events in turn until there is none, or none before the end.
func (s *simulation) play(end time.Duration) {
	for {
		at := s.comes
		if len(s.events) > 0 {
			at = min(at, s.events[0].at)
		}
		if at >= end || at == never {
			return
		}
		if at >= s.lookAt {
			s.look(at)
		}
		s.now = at
		s.out.Events++
		if at == s.comes {
			s.arrive()
			continue
		}
		s.happen(s.events.take())
	}
}

func (s *simulation) happen(e event) {
	switch e.kind() {
	case handlerEnds:
		s.endHandler(int32(e.who()))
	case creditBack:
		s.giveCredit(int32(e.who()), int32(e.much()))
	case acksDue:
		s.sendAcks(int32(e.who()))
	case tierLetsGo:
		s.letGo(int32(e.who()))
	case gateOpens:
		s.gate.armed = false
		s.startAll()
	case sleeperWakes:
		s.wake(int32(e.who()))
	case workEnds:
		s.acquire(int32(e.who()))
	}
}

func (s *simulation) nextArrival() {
	s.due, s.comes = never, never
	if s.arrivals == nil {
		return
	}
	if due, ok := s.arrivals.Next(); ok {
		s.due, s.comes = due, s.servers.ready(s.now, max(s.now, due+s.c.Publish)) // it does not pass the one before it
	}
}

func (s *simulation) arrive() {
	s.out.Offered++
	s.stepAt(s.due).Arrived++
	s.out.Arrived.count(s.due / s.out.Bin)
	s.ready.push(queued{s.now, s.openMessages.add(s.due)})
	s.nextArrival()
	s.deliver()
}

// trouble returns the outage that is under way, nil for none.
func (s *simulation) trouble() *Outage {
	for s.outage < len(s.c.Outages) {
		o := &s.c.Outages[s.outage]
		if s.now < o.From+o.For {
			if s.now < o.From {
				return nil
			}
			return o
		}
		s.outage++
	}
	return nil
}

// away reports whether the database is.
func (s *simulation) away() bool {
	o := s.trouble()
	return o != nil && o.Fail == service.Shares{}
}

// conclude adds up what is known at the end.
func (s *simulation) conclude() {
	s.look(s.now + s.c.Step)
	o := s.out
	o.End = s.now
	o.Left = o.Offered - o.Applied - o.Refused - o.ParkedInAll()
	o.Busy = float64(s.busy) / (float64(len(s.slots)) * float64(max(s.now, 1)))
	if b := s.gate.breaker; b != nil {
		o.BreakerOpens, o.BreakerOpen = int64(b.Opens()), b.OpenFor(s.now)
	}
}
