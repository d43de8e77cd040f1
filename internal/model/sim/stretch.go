package sim

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// This file simulates a shorter time, for a system that cannot be sliced. The system keeps all its workers, locks and
// batches. It gets 1/k of the messages, and every call takes k times as long, so a day is simulated as a day/k whose
// clock runs k times as fast. Throughput, backlogs and their ages then need no conversion.
//
// The waits that do not depend on the length of the load, such as a call or random queueing, come out k times too long.
// A class is steady if it has only such waits, and its ages are then divided by k. Those of other classes are upper
// bounds.

// minRoughEvents is the size from which chance changes the long waits of a simulation by only a few percent.
const minRoughEvents = 50_000

// runStretched simulates 1/k of the messages of a prepared configuration, or fewer if those have the same figures.
func runStretched(c Config, k float64) (*Result, error) {
	const roughness = 32
	rough, err := runWithStretch(c, roughness*k, nil)
	if err != nil || (rough.Events >= minRoughEvents && rough.hasOnlyLongWaits()) { // it saves the memory of a large backlog
		return rough, err
	}
	if !c.hasUniformLoad() {
		return runWithStretch(c, k, nil)
	}

	// Assume that all classes are steady, and compare a short simulation with a long one.
	steady := slices.Repeat([]bool{true}, len(c.Classes))
	short, err := runWithStretch(c, refinement*k, steady)
	if err != nil {
		return nil, err
	}
	long, err := runWithStretch(c, k, steady)
	if err != nil {
		return nil, err
	}

	for i, class := range long.ByClass() {
		steady[i] = class.Offered == 0 || class.waitsAsLongAs(short.ByClass()[i])
	}
	if !slices.Contains(steady, false) {
		return long, nil
	}
	return runWithStretch(c, 2*k, steady) // so all four together cost less than two long ones
}

// hasUniformLoad reports whether all measured messages meet the same conditions. Otherwise a short disturbance could
// pass for random queueing.
func (c *Config) hasUniformLoad() bool {
	outlastsBacklog := c.Backlog > 0 && !c.MeasuresBacklogOnly
	isTemporary := func(o Outage) bool { return o.From > c.Warmup || c.Load == nil || o.From+o.For < c.Load.Span() }
	return c.HasConstantRate && len(c.Outages) == 0 && !outlastsBacklog && !slices.ContainsFunc(c.WorkerFaults, isTemporary)
}

// ByClass returns the result of each class. A single kind of message has the total.
func (o *Result) ByClass() []*Result {
	if len(o.Classes) == 0 {
		return []*Result{o}
	}
	return o.Classes
}

// hasOnlyLongWaits reports whether most messages of each class waited far longer than a call, and for a good part of
// the whole simulation.
func (o *Result) hasOnlyLongWaits() bool {
	long := max(minAgeInAttempts*o.LongestAttempt, o.End/20)
	return !slices.ContainsFunc(o.ByClass(), func(class *Result) bool { return class.medianSojourn() < long })
}

func (o *Result) medianSojourn() time.Duration { return time.Duration(o.Sojourn.ValueAtPercentile(50)) }

// waitsAsLongAs reports whether a class waits no longer than in a shorter simulation, apart from chance.
func (o *Result) waitsAsLongAs(shorter *Result) bool {
	const chance = 1.5
	if o.Backlog > 0 || o.Sojourn.TotalCount() == 0 {
		return false
	}
	return o.Sojourn.Mean() <= chance*shorter.Sojourn.Mean() && float64(o.medianSojourn()) <= chance*float64(shorter.medianSojourn())
}

// runWithStretch makes one simulation, in which each message stands for k. steady says which classes are; nil means none.
func runWithStretch(c Config, k float64, steady []bool) (*Result, error) {
	c.divideRates(k)
	c.stretch = k
	c.steady = steady

	c.Bin = cmp.Or(c.Bin, c.Step)
	for _, d := range []*time.Duration{
		&c.Timeout, &c.OutsideLock, &c.Parking, &c.AckInterval, &c.AckRoundTrip, &c.PublishDelay, &c.MaxDelay, &c.Bin, &c.Broker.HoldLimit,
		&c.Broker.LongPolls.Wait, &c.Broker.LongPolls.Gap,
		&c.Rounds.PerMessage, &c.Rounds.EmptyPause, &c.Rounds.Expiry,
	} {
		*d = c.stretched(*d)
	}

	c.Database = c.Database.Scaled(k)
	c.FailedAttempt = c.FailedAttempt.Scaled(k)
	c.Stalls = Stalls{c.Stalls.Lengths.Scaled(k), c.stretched(c.Stalls.Between)}

	c.Classes = slices.Clone(c.Classes)
	for i := range c.Classes {
		c.Classes[i].RateLimit /= k
	}

	for i := range c.Queues {
		q := &c.Queues[i]
		q.thinWorkers(k, c.Outages)
		if q.Breaker != nil {
			q.Breaker.Window = c.stretched(q.Breaker.Window)
		}
	}

	o, err := Run(c)
	if err != nil {
		return nil, err
	}
	for i, isSteady := range steady {
		if class := o.ByClass()[i]; isSteady {
			class.extrapolateLongest(k)
			o.LongestSojourn = max(o.LongestSojourn, class.LongestSojourn)
		}
	}
	o.scaleUp(k)
	return o, nil
}

// extrapolateLongest raises the longest sojourn to that of k times as many messages. Random waits have about an
// exponential tail, so each factor of 10 adds as much as lies between the p99 and the p99.9.
func (o *Result) extrapolateLongest(k float64) {
	perDecade := o.Sojourn.ValueAtPercentile(99.9) - o.Sojourn.ValueAtPercentile(99)
	decades := math.Log10(k)
	if o.LongestSojourn < 10*time.Second { // a maximum varies by about one more, and a short wait must not be understated
		decades++
	}
	o.LongestSojourn += time.Duration(decades * float64(perDecade))
}

// stretched converts the time of a call, or a similar wait, to the simulation's clock.
func (c *Config) stretched(d time.Duration) time.Duration {
	const longest = never / 16 // so that no sum overflows
	return time.Duration(min(float64(d)*c.stretch, float64(longest)))
}

// unstretched is the inverse of stretched.
func (c *Config) unstretched(d time.Duration) time.Duration {
	return time.Duration(float64(d) / c.stretch)
}

// ageOf converts the time that a message of a class has waited on the simulation's clock to its age.
func (c *Config) ageOf(of *class, waited time.Duration) time.Duration {
	if of.isSteady {
		return c.unstretched(waited)
	}
	return waited
}

// quotaAccepts reports whether the quota accepts a call now. A stretched bucket accepts the same random bursts as the
// real one. But it would save up the calls of k seconds between two waves of retries, so then a bucket of one second
// decides.
func (s *simulation) quotaAccepts() bool {
	isAccepted := s.quota.Accept(s.config.unstretched(s.now))
	if s.waveQuota == nil {
		return isAccepted
	}

	isAcceptedInWave := s.waveQuota.Accept(s.now)
	if hasWaves := float64(s.inTiers) > s.config.Quota*float64(max(1, s.config.Batch.Size)); hasWaves {
		return isAcceptedInWave
	}
	return isAccepted
}
