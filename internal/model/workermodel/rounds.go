package workermodel

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/model/sim"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/workers/service"
)

// This file has the formulas for workers that poll in rounds.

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
func roundSeconds(m *Model) float64 {
	size := float64(m.Profile.Workers.Prefetch)
	poll := m.Calibration.AckRoundTrip(m.Profile).Seconds() + (size-1)*roundsOf(m.Profile, m.Calibration).PerMessage.Seconds()
	return poll + callsPerRound(m)*(m.HandlerSeconds()+m.sleepSeconds())
}

// roundKind identifies a result of callsPerRound. Within a question, the classes and their mean stand for the distribution.
type roundKind struct {
	size, concurrency int
	meanSeconds       float64
	shares            string
}

// callDrawer returns a function that draws for how many seconds one message after another holds its handler.
func callDrawer(m *Model) func() float64 {
	const seed = 1
	classes := m.Profile.WorkersByClass()
	times := make([]service.Time, len(classes))
	for i := range classes {
		times[i], _ = settings.ServiceTime(classes[i].Service, seed) // the simulation reports an error
	}

	arriving := m.Profile.Load
	classOf := settings.ClassOf(&arriving, seed)
	seq := arriving.TotalBacklog()
	if arriving.Rate == 0 {
		seq = 0
	}
	database := m.Calibration.Database.Mean()
	sleeps := m.Profile.Topology.Strategy == profile.StrategySleep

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

// IdleShareOfRound returns the fraction of a full round for which a handler has no message.
func IdleShareOfRound(m *Model) float64 {
	workers := &m.Profile.Workers
	busy := float64(workers.Prefetch) * (m.HandlerSeconds() + m.sleepSeconds())
	return 1 - busy/float64(workers.Concurrency)/roundSeconds(m)
}

// callsPerRound returns how long a full round lasts, in mean calls. That is size / concurrency if no handler idles at its end.
func callsPerRound(m *Model) float64 {
	workers := &m.Profile.Workers
	load := &m.Profile.Load
	kind := roundKind{workers.Prefetch, workers.Concurrency, m.HandlerSeconds() + m.sleepSeconds(), fmt.Sprint(load.ClassFractions(), load.TotalBacklog(), load.Rate == 0)}
	calls, _ := m.rounds.Get(kind, func() (float64, error) { return drawRounds(kind, callDrawer(m)), nil })
	return calls
}

// drawRounds draws the calls of many rounds, and gives each to the handler that is free first.
func drawRounds(kind roundKind, nextCall func() float64) float64 {
	const draws = 1 << 15 // they give the mean within about 1 %

	var allCalls, allRounds float64
	for range max(1, draws/kind.size) {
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
	return allRounds / allCalls * float64(kind.size)
}
