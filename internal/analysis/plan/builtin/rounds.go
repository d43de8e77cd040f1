package builtin

import (
	"math"
	"slices"
	"strconv"

	"spillway/internal/analysis/plan/sim"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/workers/service"
)

// This file has the formulas and the remedies for workers that poll in rounds.

func roundsOf(p *profile.Profile, c *Calibration) sim.Rounds {
	rounds := sim.Rounds{Enabled: p.Workers.Polls()}
	switch p.Broker {
	case profile.BrokerRabbitMQ: // basic.get takes one message
		rounds.PerMessage = c.Confirm
		rounds.EmptyPause = settings.EmptyPollPause
	case profile.BrokerJetStream:
		rounds.Expiry = settings.PullExpiry
	}
	return rounds
}

// roundSeconds returns the mean time from the start of a full round to that of the next.
func (m *model) roundSeconds() float64 {
	size := float64(m.profile.Workers.Prefetch)
	poll := m.calibration.ackRoundTrip(m.profile).Seconds() + (size-1)*roundsOf(m.profile, m.calibration).PerMessage.Seconds()
	return poll + m.callsPerRound()*(m.handlerSeconds()+m.sleepSeconds())
}

// roundKind identifies a result of callsPerRound. Within a question, the mean stands for the distribution.
type roundKind struct {
	size, concurrency int
	meanSeconds       float64
}

// callsPerRound returns how long a full round lasts, in mean calls. That is size / concurrency if no handler idles at its
// end. It draws the calls of many rounds, and gives each to the handler that is free first.
func (m *model) callsPerRound() float64 {
	workers := &m.profile.Workers
	kind := roundKind{workers.Prefetch, workers.Concurrency, m.handlerSeconds()}
	if known, isKnown := m.rounds[kind]; isKnown {
		return known
	}

	const draws = 1 << 15 // they give the mean within about 1 %
	nextCall := m.callDrawer()
	rounds := max(1, draws/kind.size)
	var allCalls, allRounds float64
	for range rounds {
		freeAt := make([]float64, kind.concurrency) // ascending
		for range kind.size {
			call := nextCall()
			allCalls += call
			end := freeAt[0] + call
			i, _ := slices.BinarySearch(freeAt, end)
			copy(freeAt, freeAt[1:i])
			freeAt[i-1] = end
		}

		allRounds += freeAt[len(freeAt)-1]
	}

	m.rounds[kind] = allRounds / allCalls * float64(kind.size)
	return m.rounds[kind]
}

// callDrawer returns a function that draws for how many seconds one message after another holds its handler.
func (m *model) callDrawer() func() float64 {
	const seed = 1
	classes := m.profile.WorkersByClass()
	times := make([]service.Time, len(classes))
	for i := range classes {
		times[i], _ = settings.ServiceTime(classes[i].Service, seed) // the simulation reports an error
	}

	arriving := m.profile.Load
	classOf := settings.ClassOf(&arriving, seed)
	seq := arriving.TotalBacklog()
	if arriving.Rate == 0 {
		seq = 0
	}
	database := m.calibration.Database.Mean()
	sleeps := m.profile.Topology.Strategy == profile.StrategySleep

	return func() float64 {
		seq++
		class := 0
		if classOf != nil {
			class = classOf(seq)
		}

		call := min(times[class].Draw(seq, 1)+database, classes[class].HandlerTimeout)
		if sleeps && service.Draw(settings.Shares(classes[class].Fail), seed, seq, 1) == service.Transient {
			call += m.retryDelay(1)
		}
		return math.Max(call.Seconds(), math.SmallestNonzeroFloat32)
	}
}

// applyRounds applies the size of a round, which is at least any concurrency.
func (c *candidate) applyRounds() {
	original := c.question.original.Workers.Poll.Size
	if original == 0 {
		return
	}

	size := original
	reason := "as in the input runs"
	switch chosen := c.design.roundSize; {
	case chosen > original:
		size, reason = chosen, "in larger rounds, handlers idle less while the slowest message is finished"
	case chosen > 0 && chosen < original:
		size, reason = chosen, "a larger round takes too long"
	}
	for i := range c.sizes {
		if _, concurrency := c.question.workersAt(&c.design, i, c.sizes[i]); concurrency > size {
			size, reason = concurrency, "one message per handler"
		}
	}

	c.profile.Workers.Poll.Size = size
	c.profile.Workers.Prefetch = size
	c.set(profile.PollSizeKey, strconv.Itoa(size), c.reasonUnlessGiven(anyItem, profile.PollSizeKey, reason))
}

// smallerRounds halves the size of a round, down to the concurrency.
func smallerRounds(a *attempt) []design {
	workers := workersOf(a.profile, a.item)
	size := max(workers.Concurrency, workers.Poll.Size/2)
	if size >= workers.Poll.Size || a.design.roundSize > a.question.original.Workers.Poll.Size {
		return nil
	}
	return a.with(func(d *design) { d.roundSize = size })
}

// largerRounds returns the size, a power of two times the present one, at which the handlers idle half as much.
func largerRounds(a *attempt) []design {
	const negligibleIdle = 0.1
	present := a.profile.Workers.Poll.Size
	wasLowered := a.design.roundSize > 0 && a.design.roundSize < a.question.original.Workers.Poll.Size
	if present == 0 || wasLowered {
		return nil
	}

	item := a.ofQueue(a.item).clone()
	idle := item.idleShareOfRound()
	if idle < negligibleIdle {
		return nil
	}

	workers := &item.profile.Workers
	for workers.Prefetch < a.profile.MaxPrefetch() && item.idleShareOfRound() > idle/2 && workers.Prefetch < maxRoundGrowth*present {
		workers.Prefetch = min(2*workers.Prefetch, a.profile.MaxPrefetch())
	}
	if item.idleShareOfRound() > idle-negligibleIdle/2 {
		return nil
	}
	return a.with(func(d *design) { d.roundSize = workers.Prefetch })
}

// maxRoundGrowth bounds one step of largerRounds. No size shortens a poll that takes a request for each message.
const maxRoundGrowth = 16

// idleShareOfRound returns the fraction of a full round for which a handler has no message.
func (m *model) idleShareOfRound() float64 {
	workers := &m.profile.Workers
	busy := float64(workers.Prefetch) * (m.handlerSeconds() + m.sleepSeconds())
	return 1 - busy/float64(workers.Concurrency)/m.roundSeconds()
}
