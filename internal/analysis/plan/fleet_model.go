package plan

import (
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan/sim"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// fleetModel stands for the instances of a user's service under varying traffic. One simulated handler does the work of all, and
// each of its messages stands for many, so that the cost does not depend on the size of the fleet. What chance adds is calculated.
type fleetModel struct {
	latency   float64 // seconds that a message takes without a wait
	failCost  float64 // time of a failed attempt, as a multiple of a successful one's
	failShare float64 // of the attempts outside an outage
	// retries has the delays with which messages return to the end of the queue in an outage. If its attempts are 0, they keep
	// their place, and the service continues resume seconds after the outage.
	retries retries
	resume  float64
}

// course is the traffic of a simulation, with at most one outage. Times are in seconds.
type course struct {
	traffic      Traffic
	from, outage float64
	step         float64 // between samples
}

// episode is the outcome of a course.
type episode struct {
	Figures

	course  course
	samples []sim.Step
	lump    float64 // messages that each simulated one stands for

	replicas []int // in each period of an autoscaler, if there was one
}

// fleetAttempts is about the number of attempts in a simulation.
const fleetAttempts = 150_000

// simulate runs a course at a capacity. speed, if not nil, returns the share of it that is at hand, given the messages in the work queue.
func (m fleetModel) simulate(c course, capacity float64, speed func(now, queued float64) float64) (*episode, error) {
	attempts := c.traffic.Messages()
	outage := sim.Outage{From: seconds(c.from), For: seconds(c.outage + m.resume), Blocks: m.retries.attempts == 0}
	if c.outage > 0 && !outage.Blocks {
		failures := c.traffic.Between(c.from, c.from+c.outage) * c.outage * float64(min(m.retries.attempts, m.retries.failuresIn(outage.For)))
		attempts += min(failures, capacity*c.outage/m.failCost)
	}
	e := &episode{course: c, lump: attempts / fleetAttempts}
	each := e.lump / capacity
	config := sim.Config{
		Seed: 1, Load: c.traffic.Times(1 / e.lump), Arrivals: arrival.Constant, Workers: 1, Concurrency: 1, Prefetch: 1, AckBatch: 1,
		Database: sim.Constant(max(1, seconds(each))), FailedAttempt: sim.Constant(max(1, seconds(each*m.failCost))), Budget: m.retries.budget(),
		DrainTimeout: DrainTimeout, Step: seconds(c.step),
	}
	if c.outage > 0 {
		config.Outages = []sim.Outage{outage}
	}
	if speed != nil {
		config.Speed = func(now time.Duration, queued int) float64 { return speed(now.Seconds(), float64(queued)*e.lump) }
	}
	o, err := sim.Run(config)
	if err != nil {
		return nil, err
	}
	e.samples = slices.DeleteFunc(o.Steps, func(s sim.Step) bool { return s.At == 0 })
	var age, backlog float64
	for _, s := range e.samples {
		age, backlog = max(age, s.Age.Seconds()), max(backlog, e.backlogOf(s))
	}
	e.OldestAgeMaxSeconds, e.BacklogMessages = result.Number(max(age, m.chanceAge(c))+m.latency), result.Number(math.Round(backlog))
	if c.outage > 0 {
		e.DrainSeconds = e.drainTime(3 * each)
	}
	if c.outage > 0 && !outage.Blocks {
		e.Parked = result.Number(math.Round(float64(o.TotalParked()) * e.lump))
	}
	return e, nil
}

// backlogOf returns the messages that wait at a sample.
func (e *episode) backlogOf(s sim.Step) float64 { return float64(s.Ready+s.Waiting) * e.lump }

// drainTime returns the seconds from the end of the outage until no message is older than young, or nil if that never happens.
func (e *episode) drainTime(young float64) *float64 {
	end := e.course.from + e.course.outage
	i := slices.IndexFunc(e.samples, func(s sim.Step) bool { return s.At.Seconds() >= end && s.Age.Seconds() <= young })
	if i < 0 {
		return nil
	}
	return result.Number(e.samples[i].At.Seconds() - end)
}

// chanceAge returns the age that one message is expected to reach by failing again and again, by chance or after the outage.
func (m fleetModel) chanceAge(c course) float64 {
	if m.failShare == 0 || len(m.retries.delays) == 0 {
		return 0
	}
	age := func(messages float64, certain int) float64 {
		byChance := int(min(MaxAttempts, math.Log(max(1, messages))/-math.Log(min(m.failShare, 0.99))))
		return retries{m.retries.delays, min(m.retries.attempts, certain+byChance+1)}.survives().Seconds()
	}
	if c.outage == 0 {
		return age(c.traffic.Messages(), 0)
	}
	// The messages of the outage's first part all return from the same retry after it.
	failures := m.retries.failuresIn(seconds(c.outage))
	first := c.outage - retries{m.retries.delays, failures}.survives().Seconds()
	return max(age(c.traffic.Messages(), 0), age(c.traffic.Before(c.from+first)-c.traffic.Before(c.from), failures))
}

// chanceWait returns the longest wait that random arrivals add at a rate. Well below the capacity, waits have an exponential tail
// (Kingman's heavy-traffic approximation); near it, the backlog is a random walk.
func chanceWait(messages, rate, capacity float64) float64 {
	const deviations = 3
	wait := deviations * math.Sqrt(messages) / capacity
	if rate < capacity {
		wait = min(wait, math.Log(max(math.E, messages))/(capacity-rate))
	}
	return wait
}
