package workermodel

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/observe/latency"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/workers/service"
)

// databaseTimes returns the time that a run's handlers spent in the database, excluding their own
// work and the wait for a connection. It takes the first of these that is reliable:
//  1. the distribution of the service times, less that of the work;
//  2. the mean of the database stage, if the run has measured its stages;
//  3. the median of the first.
func databaseTimes(r model.Run) (sim.Times, error) {
	total, err := serviceTimes(r.Result)
	if err != nil {
		return nil, err
	}

	remainder, err := withoutWork(total, r)
	if err != nil {
		return nil, err
	}

	database, pool := meanDatabaseAndPool(r)
	if r.Profile.Workers.Service.InTransaction && database > 0 {
		return sim.Constant(statementTime(r, database)), nil
	}
	if held := heldSeconds(r); held > 0 && database > 0 {
		return sim.Constant(max(leastStatements, model.Seconds(database-held))), nil
	}
	if database <= 0 {
		return medianIfWorkVaries(remainder, r.Profile), nil
	}

	// With a long pool wait, varying work or calls with times of their own, the remainder is mostly noise.
	if pool > maxPoolShare*database || workVaries(r.Profile) || hasOtherCallTimes(r.Profile) {
		return sim.Constant(model.Seconds(database)), nil
	}
	return remainder, nil
}

// statementTime returns the database time of a run whose handlers work inside their transaction. Its database stage, in
// seconds, also has that work and the waits for locked rows, so each may be far longer than the statements. The fastest
// attempt had no such wait.
func statementTime(r model.Run, stage float64) time.Duration {
	shortestWork := time.Duration(math.MaxInt64)
	for _, class := range r.Profile.WorkersByClass() {
		shortest := class.Service.Min
		if class.Service.Distribution == service.Fixed {
			shortest = class.Service.Mean
		}
		shortestWork = min(shortestWork, shortest)
	}

	const typicalToFastest = 2
	typical := typicalToFastest * (model.Seconds(r.Result.Latency.Service.Min) - shortestWork)
	return max(leastStatements, min(typical, model.Seconds(stage-MeanWorkTime(r.Profile))))
}

// leastStatements bounds the estimates of the database time, which may be below 0 by chance.
const leastStatements = time.Millisecond

// heldSeconds returns the part of a run's database stage that is due to workers.service.database. Chance and faults
// lengthen it like the rest of the calls, which the run has measured, unless that rest is too short to tell.
func heldSeconds(r model.Run) float64 {
	held := meanDatabaseWork(r.Profile)
	rest := MeanWorkTime(r.Profile) - held
	if stages := r.Result.Stages; rest > held/2 && stages != nil && r.Profile.Workers.Service.Slots == 0 {
		return held * result.OrZero(stages.Handler) / rest
	}
	return held
}

// meanDatabaseWork returns the mean seconds of workers.service.database over the messages.
func meanDatabaseWork(p *profile.Profile) float64 {
	return meanOverClasses(p, func(class *profile.Workers) float64 { return class.Service.Database.Seconds() })
}

// maxPoolShare is the wait for a connection, as a share of the database time, that may pass for database time.
const maxPoolShare = 0.1

// meanDatabaseAndPool returns a message's mean seconds in those two stages, or 0 if the run has no database stage.
func meanDatabaseAndPool(r model.Run) (database, pool float64) {
	stages := r.Result.Stages
	if stages == nil || result.OrZero(stages.Database) <= 0 {
		return 0, 0
	}
	if r.Profile.Inbox.Strategy == model.InboxBatch { // the wait for a batch to start is not simulated, so it counts as database time
		return *stages.Database + result.OrZero(stages.Pool), 0
	}
	return *stages.Database, result.OrZero(stages.Pool)
}

// medianIfWorkVaries keeps only the median of the database times if the work varies. The histogram then rounds the long
// service times by more than the database time.
func medianIfWorkVaries(remainder sim.Times, p *profile.Profile) sim.Times {
	if !workVaries(p) {
		return remainder
	}
	return sim.Constant(slices.Sorted(slices.Values(remainder))[len(remainder)/2])
}

// serviceTimes returns the distribution of service times from the histogram in the run's directory.
// If only result.json was kept, it uses the quantiles there. A measured service time includes the
// pool wait and the database, whereas the profile key workers.service is the simulated work alone.
func serviceTimes(r *result.Result) (sim.Times, error) {
	f, err := os.Open(latencyLog(r, "service"))
	if errors.Is(err, os.ErrNotExist) {
		return fromQuantiles(r.Latency.Service), nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read-only file

	recorder, err := latency.ReadLog("service", f)
	if err != nil {
		return nil, err
	}
	if times := recorder.PartMeans(sim.TimesLevels); times != nil {
		return times, nil
	}
	return nil, fmt.Errorf("%w: its histogram of service times is empty", model.ErrNoMetric)
}

// fromQuantiles interpolates linearly between the quantiles and scales the result to the measured
// mean.
func fromQuantiles(l *result.Latency) sim.Times {
	quantiles := []float64{0, 0.5, 0.9, 0.95, 0.99, 0.999, 1}
	values := []float64{l.Min, l.P50, l.P90, l.P95, l.P99, l.P999, l.Max}
	times := make(sim.Times, sim.TimesLevels)
	sum := 0.0
	segment := 0
	for i := range times {
		q := (float64(i) + 0.5) / sim.TimesLevels
		for q > quantiles[segment+1] {
			segment++
		}
		share := (q - quantiles[segment]) / (quantiles[segment+1] - quantiles[segment])
		x := values[segment] + share*(values[segment+1]-values[segment])
		times[i] = model.Seconds(x)
		sum += x
	}

	return times.Scaled(l.Mean * sim.TimesLevels / sum)
}

// maxDraws limits the number of work times that are redrawn for one run.
const maxDraws = 1 << 18

// withoutWork subtracts the handlers' work (workers.service) from the total service times, quantile
// by quantile. It repeats the run's own random draws of work times, because the sampling error of
// new draws would exceed the database time that remains.
func withoutWork(total sim.Times, r model.Run) (sim.Times, error) {
	work, err := settings.ServiceTime(r.Profile.Workers.Service, r.Result.Run.Seed)
	if err != nil || work.IsZero() {
		return total, err
	}

	handled := r.Result.Latency.Service.Count
	warmup := max(0, r.Result.Messages.Offered-handled)
	draws := make(sim.Times, min(max(1, handled), maxDraws))
	for i := range draws {
		draws[i] = work.Draw(warmup+int64(i), 1)
	}

	slices.Sort(draws)
	remainder := make(sim.Times, len(total))
	for i := range remainder {
		sameQuantile := (2*i + 1) * len(draws) / (2 * len(total)) // total[i] is the quantile (i + 0.5) / len(total)
		remainder[i] = max(model.MinCallTime, total[i]-draws[sameQuantile])
	}
	return remainder, nil
}

// handlerTimes returns the distribution of service times: handler work plus database time. Classes count alike, whatever
// their shares.
func handlerTimes(m *Model) (times sim.Times, err error) {
	database := m.Calibration.Database
	for _, class := range m.Profile.WorkersByClass() {
		work, err := settings.ServiceTime(class.Service, 1)
		switch {
		case err != nil:
			return nil, err
		case work.IsZero():
			times = append(times, database...)
			continue
		}

		for i := range sim.TimesLevels {
			times = append(times, work.Draw(int64(i), 1)+database[i*len(database)/sim.TimesLevels])
		}
	}

	return times, nil
}

// MeanWorkTime returns the mean work time of a call with a full batch, excluding the database, in seconds.
func MeanWorkTime(p *profile.Profile) float64 {
	return p.MeanServiceTime().Seconds() + batchWorkTime(p)
}

// batchWorkTime returns the seconds that the messages of a full batch add to a call.
func batchWorkTime(p *profile.Profile) float64 {
	return MessagesPerCall(p) * p.Workers.Batch.PerMessage.Seconds()
}

func workVaries(p *profile.Profile) bool {
	return p.Workers.Service.Distribution != service.Fixed && MeanWorkTime(p) > 0
}

// hasOtherCallTimes reports whether some calls do not take the time of workers.service.
func hasOtherCallTimes(p *profile.Profile) bool {
	hasOwnTime := slices.ContainsFunc(p.Load.Classes, func(c profile.Class) bool { return c.Service != nil })
	failsInOwnTime := p.WorstFail().Time > 0 || slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return f.CallTime() > 0 || f.Factor > 0 })
	return hasOwnTime || failsInOwnTime || !hasPlainCalls(&p.Workers)
}

// hasPlainCalls reports whether a call takes one message, is never refused, and holds no lock.
func hasPlainCalls(workers *profile.Workers) bool {
	return workers.Batch.Size == 0 && workers.Service.Quota == 0 && !workers.Service.InTransaction
}

// timerResolution is the resolution of the Go runtime's timers. An injected network delay ends late
// by half of it on average.
const timerResolution = time.Millisecond

// effectiveDelay returns what a network delay of a profile adds to a round trip.
func effectiveDelay(d time.Duration) time.Duration {
	if d == 0 {
		return 0
	}
	return d + timerResolution/2
}

// roundTrips returns the number of database round trips per message.
func roundTrips(p *profile.Profile) int {
	switch {
	case p.Inbox.Strategy == profile.InboxNone:
		return 0
	case p.Inbox.Strategy == "transaction" && p.Workers.Batch.Size == 0:
		return 3
	default:
		return 1
	}
}

// databaseDelayOf returns what network.database_delay adds to one message.
func databaseDelayOf(p *profile.Profile) time.Duration {
	return time.Duration(roundTrips(p)) * effectiveDelay(p.Network.DatabaseDelay)
}

// delayOutsideLock returns the part of databaseDelayOf for which a transaction does not hold its stock row. It holds it
// from its update's arrival at the database to that of its commit, which is one round trip.
func delayOutsideLock(p *profile.Profile) time.Duration {
	return max(0, databaseDelayOf(p)-effectiveDelay(p.Network.DatabaseDelay))
}

// shiftTimes returns the distribution with by added to every value. by may be negative, but no value
// falls below MinCallTime.
func shiftTimes(t sim.Times, by time.Duration) sim.Times {
	out := make(sim.Times, len(t))
	for i, d := range t {
		out[i] = max(model.MinCallTime, d+by)
	}
	return out
}

func scaleDuration(d time.Duration, by float64) time.Duration { return time.Duration(float64(d) * by) }
