package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/plan/sim"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
	"spillway/workers/service"
)

// serviceModel stands for all instances of a user's service in the simulator, as one worker. Its handlers cannot be counted, so
// it has as many as its capacity needs.
type serviceModel struct {
	capacity         float64       // messages per second that the instances can handle, at least
	maxCapacity      float64       // at most; equal to capacity if a run saturated them
	success, failure time.Duration // of an attempt
	prefetch         int           // of all instances; 0 is unlimited
	failShare        float64       // of the attempts outside an outage
	failShareKnown   bool          // otherwise 0 is assumed
}

// scenario is a steady load with one outage.
type scenario struct {
	rate         float64
	arrivals     string
	load         time.Duration
	from, outage time.Duration
	retries      retries
}

const maxSimulatedPrefetch = 1<<16 - 1

// config returns the simulation of a scenario.
func (m serviceModel) config(s scenario, seed int) (sim.Config, error) {
	load, err := arrival.NewFlat(s.rate, s.load)
	handlers := min(maxSimulatedPrefetch, max(1, int(math.Round(m.capacity*m.success.Seconds()))))
	success := seconds(float64(handlers) / m.capacity)
	return sim.Config{
		Seed: uint64(seed) + 1, Load: load, Arrivals: s.arrivals,
		Workers: 1, Concurrency: handlers, Prefetch: min(maxSimulatedPrefetch, max(handlers, cmp.Or(m.prefetch, maxSimulatedPrefetch))), AckBatch: 1,
		// What an attempt takes beyond its measured time, such as its ack, a failed one takes too.
		Database: sim.Constant(success), FailedAttempt: sim.Constant(max(MinCallTime, m.failure/2, m.failure+success-m.success)),
		Fail: service.Shares{Transient: m.failShare}, Outages: []sim.Outage{{From: s.from, For: s.outage}},
		Budget: s.retries.budget(), ReturnsAtDelivery: true,
		DrainTimeout: DrainTimeout, Step: max(SamplingInterval, s.load/MaxSteps), Bin: time.Second,
	}, err
}

// simulate predicts one run of a scenario, with at most about so many events.
func (m serviceModel) simulate(s scenario, seed int, events float64) (Figures, error) {
	c, err := m.config(s, seed)
	if err != nil {
		return Figures{}, err
	}
	failures := s.rate * s.outage.Seconds() * float64(min(s.retries.attempts, s.retries.failuresIn(s.outage)))
	o, err := sim.RunSlice(c, EventsPerMessage*(s.rate*s.load.Seconds()+failures)/events)
	if err != nil {
		return Figures{}, err
	}
	f := Figures{
		Utilisation: result.Number(s.rate / m.capacity), Parked: result.Number(float64(o.TotalParked())),
		OldestAgeMaxSeconds:  &ageOf(o, func(x *sim.Step) time.Duration { return x.Age }).Max,
		PeakReturnsPerSecond: result.Number(float64(slices.Max(append(o.Returned, 0))) / o.Bin.Seconds()),
	}
	if m.failShareKnown {
		f.ParkedPerDay = result.Number(ParkedIn(Day, s.rate, m.failShare, s.retries.attempts))
	}
	end := s.from + s.outage
	if i := slices.IndexFunc(o.Steps, func(x sim.Step) bool { return x.At-x.Age > end }); i >= 0 {
		f.DrainSeconds = result.Seconds(o.Steps[i].At - end)
	}
	return f, nil
}

// prediction holds each figure's median and range over several simulated runs.
type prediction struct{ median, least, greatest Figures }

// serviceRuns is the number of simulated runs in a prediction.
const serviceRuns = 9

// predict simulates a scenario several times. The range also covers the highest capacity that the service may have.
func (m serviceModel) predict(s scenario) (prediction, error) {
	runs := make([]Figures, serviceRuns)
	for seed := range runs {
		var err error
		if runs[seed], err = m.simulate(s, seed, SearchEvents); err != nil {
			return prediction{}, err
		}
	}
	p := prediction{atRank(runs, serviceRuns/2), atRank(runs, 0), atRank(runs, serviceRuns-1)}
	var err error
	if m.maxCapacity > m.capacity {
		err = p.cover(m.atBest(), s)
	}
	return p, err
}

func (m serviceModel) atBest() serviceModel {
	m.capacity = m.maxCapacity
	return m
}

// cover widens the range to a run of another model or scenario.
func (p *prediction) cover(m serviceModel, s scenario) error {
	f, err := m.simulate(s, 0, SearchEvents)
	p.least, p.greatest = atRank([]Figures{p.least, f}, 0), atRank([]Figures{p.greatest, f}, 1)
	return err
}

// atRank sorts each figure over the runs, and takes the one at a rank. A null, such as a drain that never ends, sorts last.
func atRank(runs []Figures, rank int) (out Figures) {
	for _, field := range []func(*Figures) **float64{
		func(f *Figures) **float64 { return &f.Utilisation }, func(f *Figures) **float64 { return &f.OldestAgeMaxSeconds },
		func(f *Figures) **float64 { return &f.PeakReturnsPerSecond }, func(f *Figures) **float64 { return &f.DrainSeconds },
		func(f *Figures) **float64 { return &f.Parked }, func(f *Figures) **float64 { return &f.ParkedPerDay },
	} {
		values := make([]*float64, len(runs))
		for i := range runs {
			values[i] = *field(&runs[i])
		}
		never := new(math.Inf(1))
		slices.SortFunc(values, func(a, b *float64) int { return cmp.Compare(*cmp.Or(a, never), *cmp.Or(b, never)) })
		*field(&out) = values[rank]
	}
	return out
}

var servicePaths = []string{OldestPath, StormPath, ParkedPath}

// asResult returns a result with the figures of servicePaths, to judge objectives on.
func (f *Figures) asResult() *result.Result {
	r := &result.Result{}
	if f.OldestAgeMaxSeconds != nil {
		r.OldestAge.Unsettled = &result.Age{Max: *f.OldestAgeMaxSeconds}
	}
	r.RetryStorm.PeakReturnsPerSecond, r.Messages.Parked = f.PeakReturnsPerSecond, int64(math.Round(*f.Parked))
	return WithParkedOfADay(r, *cmp.Or(f.ParkedPerDay, new(0.0)))
}

// figuresOf returns the figures of servicePaths that a run measured.
func figuresOf(r *result.Result) Figures {
	return Figures{OldestAgeMaxSeconds: NumberAt(r, OldestPath), PeakReturnsPerSecond: NumberAt(r, StormPath), Parked: result.Number(float64(ParkedValid(r)))}
}

// inProduction converts the figures of a shortened run. The rate was that of production, so times and counts grow alike.
func (f Figures) inProduction(scale float64) Figures {
	for _, x := range []**float64{&f.OldestAgeMaxSeconds, &f.DrainSeconds, &f.Parked} {
		if *x != nil {
			*x = result.Number(**x / scale)
		}
	}
	return f
}
