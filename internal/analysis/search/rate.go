package search

import (
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Rate asks whether a load is sustained: messages wait no longer and longer for the broker or for a handler, every objective is met, and nothing is
// shed or parked for it. What waits in retry tiers or in a long handler ages, too, while these fill up; that is no sign that workers fall behind.
type Rate struct {
	Profile *profile.Profile
	Fixed   Fixed

	measured time.Duration // handler time in the first run, if that made the runs longer
}

// ForRate begins a search for the highest rate, in messages per second, at the profile's own. It tries none at which even the longest
// run would have too few messages.
func ForRate(p *profile.Profile, fixed Fixed) *Search {
	q := Rate{Profile: p, Fixed: fixed}
	least := new(Search).Within(minMessages / q.longest().Seconds())
	return &Search{Goal: q, First: max(p.Load.Rate, least), Min: least, Slow: minMessages / shortestLoad.Seconds(), Close: closeRates}
}

// closeRates is by how much runs of one setting differ.
const closeRates = 1.05

// Try implements Goal. How many messages are parked for what is in them goes with the rate, so the profile's own number says nothing. Nor does
// one that is in a tier of minutes when the drain ends: whether handlers keep up is seen while the load lasts. So the drain is short, and nothing is
// redriven after it.
func (q Rate) Try(at float64) *profile.Profile {
	p := q.unlengthened(at)
	p.Load.Duration, p.Load.Warmup = q.duration(at), max(p.Load.Warmup, q.warmup())
	p.Drain.Timeout = min(q.Profile.Drain.Timeout, max(longestDrain, handlersPerWarmup*q.handlerTime()))
	return p
}

// unlengthened is Try without longer runs for slow consumers.
func (q Rate) unlengthened(at float64) *profile.Profile {
	p := *q.Profile
	p.Load.Rate, p.Expect.Parked, p.Expect.Queued = at, nil, nil
	p.Load.Warmup = max(p.Load.Warmup, returning(&p))
	p.Drain.Timeout, p.Redrive.Rate = min(p.Drain.Timeout, longestDrain), 0
	return &p
}

// Forms returns the profile that tries a value, followed by those that earlier releases used for it. Release
// 9b83f011 did not lengthen runs. Release fa378d8 also left warm-up, drain, redrive and expect.queued as the
// profile had them.
func (s *Search) Forms(at float64) []*profile.Profile {
	forms := []*profile.Profile{s.Try(at)}
	if q, ok := s.Goal.(Rate); ok {
		earlier := *q.Profile
		earlier.Load.Rate, earlier.Expect.Parked = at, nil
		forms = append(forms, q.unlengthened(at), &earlier)
	}
	return forms
}

// A load is measured when the retries that it causes come back as they will for ever.
const (
	countsAsLoad  = 0.02            // share of the messages that come back from a tier, which is worth waiting for
	longestWarmup = 2 * time.Minute // what is longer is said, and not waited for
	longestDrain  = 10 * time.Second
)

// returning returns after how long nearly all retries come back that a load causes: the delays of the tiers that so many messages reach.
func returning(p *profile.Profile) (wait time.Duration) {
	reach := 1.0
	for _, tier := range p.Topology.Tiers {
		if reach *= p.Workers.Fail.Transient; reach < countsAsLoad {
			break
		}
		wait += time.Duration(float64(tier) * p.Topology.TimeScale * (1 + jittered))
	}
	return min(wait, longestWarmup)
}

// growth is by how much a message may be older for each second of load: handlers that get through 1 % less than arrives are as good as
// enough, and beyond that the queue grows without end.
const growth = 0.01

// clearly is a growth that no chance makes: workers get through less than nine tenths of what arrives.
const clearly = 0.1

// minSeconds is how many seconds of load a trend needs.
const minSeconds = 8

// Judge implements Goal.
func (q Rate) Judge(r *result.Result, s *result.Series, slos []profile.Threshold, at float64) (Probe, error) {
	if r.OnlyOwnLimit() {
		return Probe{At: at, Run: r.Run.ID, Own: true, Because: "spillway's own limit: " + r.FirstError()}, nil
	}
	p, err := meets(r, slos, at)
	if err != nil {
		return p, err
	}
	trend, seconds := q.trend(s, at)
	if seconds < minSeconds {
		return p, fmt.Errorf("run %s %w: it has %d s of samples, and a trend needs %d s; use a longer --set load.duration", r.Run.ID, ErrUndecided, seconds, minSeconds)
	}
	p.Growth, p.Behind = trend.Mid, trend.Low > growth
	if p.Behind {
		p.fail("%s grows by %.2f s per second", trend.what, trend.Mid)
	}
	if p.Behind && trend.what == confirmWait && p.Strain != "" {
		p.Own, p.Behind = true, false
		p.Because = fmt.Sprintf("spillway's own limit: it was short of CPU (%s), and published too slowly", p.Strain)
	}
	if message, said := r.Said(result.CodeExpectation); said {
		p.fail("%s", message)
	}
	p.Clear = trend.Low > clearly || p.Holds && len(slos) == 0 && trend.High < growth
	return p, nil
}

// Hopeless implements Goal.
func (q Rate) Hopeless(s *result.Series, at float64) bool {
	trend, seconds := q.trend(s, at)
	return seconds >= minSeconds && trend.Low > clearly
}

// Values of trend.what.
const (
	queueWait   = "consumers fall behind: queue wait"
	confirmWait = "publishers fall behind: confirm wait"
)

// trend is by how much longer messages wait for something each second.
type trend struct {
	stats.Interval

	what string // in words
}

// trend returns the wait that grows most surely, and for how many seconds of load it is known.
func (q Rate) trend(s *result.Series, rate float64) (most trend, seconds int) {
	times, ages := loaded(s, "oldest_work_seconds", 0)
	most = trend{stats.Slope(times, ages), queueWait}
	for _, other := range []trend{q.forHandler(s, rate), forBroker(s, rate)} {
		if other.Low > most.Low {
			most = other
		}
	}
	return most, len(ages)
}

// forHandler goes by how many messages wait for a handler, in the work queue or fetched by a worker: until a prefetch is full, the queue shows nothing.
func (q Rate) forHandler(s *result.Series, rate float64) trend {
	var times, waiting []float64
	readyAt, ready := loaded(s, "ready", 0)
	unackedAt, unacked := loaded(s, "unacked", 0)
	for i, at := range readyAt {
		if j, known := slices.BinarySearch(unackedAt, at); known && q.Profile != nil { // a row may lack either count
			w := &q.Profile.Workers
			times, waiting = append(times, at), append(waiting, max(0, ready[i]+unacked[j]-float64(max(w.Count, w.Scale.Max)*w.Concurrency)))
		}
	}
	return trend{slower(times, waiting, rate), queueWait}
}

// forBroker goes by how many messages are due and not confirmed: when publishing is too slow, the work queue stays empty.
func forBroker(s *result.Series, rate float64) trend {
	times, waiting := loaded(s, "in_flight", 0)
	return trend{slower(times, waiting, rate), confirmWait}
}

// slower returns by how much longer messages wait each second when so many of them do; NaN if that is known for too short a time.
func slower(times, waiting []float64, rate float64) stats.Interval {
	if len(waiting) < minSeconds {
		return stats.Exactly(math.NaN())
	}
	seconds := make([]float64, len(waiting)) // of load
	for i := range waiting {
		seconds[i] = waiting[i] / rate
	}
	return stats.Slope(times, seconds)
}

// phaseLoad is the name of the measured load in a result.
const phaseLoad = "load"

// loaded returns a column over the measured load from an instant on, with its times, where it is known.
func loaded(s *result.Series, column string, from float64) (times, values []float64) {
	phases, all, at := s.Words["phase"], s.Numbers[column], s.Numbers[result.ElapsedColumn]
	if len(phases) != len(all) {
		return nil, nil // a series without words has no phase
	}
	for i := range all {
		if phases[i] == phaseLoad && at[i] >= from && !math.IsNaN(all[i]) {
			times, values = append(times, at[i]), append(values, all[i])
		}
	}
	return times, values
}

// Value implements Goal.
func (Rate) Value(at float64) string { return result.NumberText(at) + " msg/s" }

// Verdict implements Goal.
func (Rate) Verdict(p Probe) string {
	if p.Holds {
		return "sustained"
	}
	return p.Because
}

// Sentence implements Goal.
func (q Rate) Sentence(low, high float64, own bool) string {
	switch {
	case low == 0 && own:
		return fmt.Sprintf("Maximum sustained rate: unknown (spillway cannot offer %s on this machine; give it more CPUs, or a machine of its own)", q.Value(high))
	case low == 0:
		return fmt.Sprintf("No tested rate was sustained (the lowest was %s)", q.Value(high))
	case math.IsInf(high, 1):
		return fmt.Sprintf("Maximum sustained rate: at least %s (no tested rate failed)", q.Value(low))
	case own:
		return fmt.Sprintf("Maximum sustained rate: at least %s (spillway cannot offer %s on this machine; the system's limit is unknown)", q.Value(low), q.Value(high))
	default:
		return fmt.Sprintf("Maximum sustained rate: %s (%s failed)", q.Value(low), q.Value(high))
	}
}
