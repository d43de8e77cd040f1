package workermodel

import (
	"math"
	"slices"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

// This file says how many messages run out of retries, and why.

func missesByParking(m *Model, f *Forecast) (misses []model.Miss) {
	if m.isOfRun && m.run.allowsParked {
		return nil
	}

	parked := m.Scenario.WronglyParked(f.Result)
	parksOthers := !slices.Contains(m.Hopeless, true)
	for i, class := range f.FirstRun.ByClass() {
		switch exhausted := exhaustedIn(class); {
		case exhausted == 0 || parked == 0:
		case m.Hopeless[i]:
			misses = append(misses, hopelessMiss(m.Profile, i, exhausted))
		default:
			parksOthers = true
		}
	}

	if parked > 0 && parksOthers {
		miss := ParkedMiss(m, f)
		miss.Figure = float64(parked)
		return append(misses, miss)
	}
	if perDay := innocentParkedPerDay(m, f); perDay >= 1 && !m.isOfRun {
		miss := model.NewMiss(model.ParksValid, perDay, 0)
		miss.Parking = model.Parking{Reason: model.ByPoisonedBatch, PerDay: perDay}
		return append(misses, miss)
	}
	return misses
}

// exhaustedIn is model.Exhausted for one simulated run.
func exhaustedIn(o *sim.Result) int64 {
	r := &result.Result{}
	r.Messages.ParkedByReason = parkedByReason(o)
	return model.Exhausted(r)
}

// ParkedMiss returns the miss for the valid messages that a forecast parks.
func ParkedMiss(m *Model, f *Forecast) model.Miss {
	p := m.Profile
	exhausted := float64(model.Exhausted(f.Result))
	miss := model.NewMiss(model.ParksValid, exhausted, 0)
	miss.Parking = model.Parking{
		InOutage: parkedByOutage(m, f),
		Share:    exhausted / float64(max(1, f.Result.Messages.Offered)),
		Retries:  RetriesOf(p),
		Survives: p.SurvivedOutage(),
	}

	switch byReason := f.Result.Messages.ParkedByReason; {
	case f.FirstRun.OverQuota > 0:
		miss.Parking.Reason = model.ByQuota
	case f.FirstRun.Timeouts > 0 && m.Scenario.Outage == 0:
		miss.Parking.Reason = model.ByTimeout
		miss.Setting = "workers.handler_timeout=" + p.Workers.HandlerTimeout.String()
	case hasPoisonedBatches(p):
		miss.Parking.Reason = model.ByPoisonedBatch
	case byReason["budget-exhausted"] > byReason["attempts-exhausted"]:
		miss.Parking.Reason = model.ByTokens
	case byReason["age-exhausted"] > byReason["attempts-exhausted"]:
		miss.Parking.Reason = model.ByAge
		miss.Setting = "retry.max_age=" + p.Retry.MaxAge.String()
	}
	return miss
}

// hopelessMiss returns the miss for a class of which no message can succeed.
func hopelessMiss(p *profile.Profile, class int, parked int64) model.Miss {
	miss := model.NewMiss(model.ParksHopeless, float64(parked), 0)
	if len(p.Load.Classes) > 0 {
		miss.Class = p.Load.Classes[class].Name
	}

	miss.Parking.Reason = model.ByFailure
	if p.WorkersByClass()[class].Fail.Transient < 1 {
		miss.Parking.Reason = model.ByTimeout
		miss.Setting = "workers.handler_timeout=" + p.Workers.HandlerTimeout.String()
	}
	return miss
}

// parkedByOutage returns the parked messages of all queues, less those that the load would park anyway.
func parkedByOutage(m *Model, f *Forecast) float64 {
	if m.Scenario.Outage == 0 {
		return 0
	}

	fail := m.Profile.WorstFail()
	messages := &f.Result.Messages
	parked := messages.Parked
	if fail.Permanent+fail.Unknown > 0 { // such errors park messages anyway, so count only those that ran out of retries
		parked = model.Exhausted(f.Result)
	}

	chanceToFailEveryAttempt := meanOverClasses(m.Profile, func(class *profile.Workers) float64 {
		return math.Pow(class.Fail.Transient, float64(m.Profile.Retry.Attempts))
	})

	byChance := float64(messages.Offered-parked) * chanceToFailEveryAttempt
	return max(0, math.Round(m.TotalQueues()*(float64(parked)-byChance)))
}

// ParkedPerDay returns how many messages of one queue fail every attempt by chance in a day.
func ParkedPerDay(m *Model) float64 {
	return meanOverClasses(m.Profile, func(class *profile.Workers) float64 {
		if class.Fail.Transient >= 1 { // that is no chance
			return 0
		}
		return model.ParkedIn(model.Day, m.Scenario.Rate/m.TotalQueues(), failShareOf(m, class), m.Profile.Retry.Attempts)
	})
}

// innocentParkedPerDay estimates how many valid messages meet a poison message in every one of their batches. That is
// too rare to show in a short simulation, which does show how often their attempts fail.
func innocentParkedPerDay(m *Model, f *Forecast) float64 {
	if !hasPoisonedBatches(m.Profile) || m.Scenario.Outage > 0 {
		return 0
	}

	attempts := m.Profile.AttemptsInEffect()
	o := f.FirstRun
	poison := o.Parked[retry.PermanentFailure]
	failures := max(0, o.Retries-poison*int64(attempts-1))
	failShare := float64(failures) / float64(max(1, o.Offered-poison+failures))
	return max(0, model.ParkedIn(model.Day, m.Scenario.Rate, failShare, attempts)-m.TotalQueues()*ParkedPerDay(m))
}
