package load

import (
	"time"

	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/loadgen/publish"
)

// Bounds of self-distrust: beyond them the generator, not the system under test, may be what was measured.
const (
	maxLagP50    = 10 * time.Millisecond // of due instant to hand-over: beyond, the generator is starved all the time (usually 0.05 ms)
	maxLagP99    = 50 * time.Millisecond // the same: beyond, it was starved for a while (usually 0.2 to 25 ms)
	maxSlowRatio = 0.01                  // of messages late by publish.SlowAfter through their publisher alone: the same at p99
)

// noCatchUp is the policy of a load without a schedule: nothing can be late.
const noCatchUp = "none"

// Punctuality is how the generator and the publishers of one process have fared, through their own work.
type Punctuality struct {
	Of         string // its instance; "" for a run of one
	Offered    int64
	Lag        []time.Duration // from due instant to hand-over, at p50 and p99; nil without a schedule
	Publishers int             // that publish straight from a schedule
	Slow       int64           // messages that their own work made late
	Late       int64           // arrivals that the policy of catching up has heard of
	Bursts     int64
}

// Punctuality returns that of this process, of which so many messages are. It is for the end of a load.
func (r *Load) Punctuality(offered int64) Punctuality {
	p := Punctuality{Offered: offered, Lag: r.lag.Quantiles([]float64{0.50, 0.99}), Publishers: len(r.publishers)}
	for _, one := range r.publishers {
		p.Slow += one.Slow()
	}
	for _, c := range r.catchUps {
		p.Late += c.Late()
		p.Bursts += c.Bursts()
	}
	return p
}

// reportPunctuality writes the sums of all processes, and the lag of the one that had the longest.
func (r *Load) reportPunctuality(offered int64, res *result.Result, f *verdict.Findings) {
	all := []Punctuality{}
	if r.cfg.Elsewhere != nil {
		all = r.cfg.Elsewhere.Punctuality()
	} else {
		all = append(all, r.Punctuality(offered))
	}
	out, sum := &res.Process, Punctuality{Offered: offered}
	res.Signals.CatchUp.Policy = r.cfg.Profile.Load.CatchUp
	if r.cfg.Profile.Load.Closed() {
		res.Signals.CatchUp.Policy = noCatchUp
	}
	for _, p := range all {
		p.judge(f)
		sum.Publishers, sum.Slow = sum.Publishers+p.Publishers, sum.Slow+p.Slow
		res.Signals.CatchUp.Late += p.Late
		res.Signals.CatchUp.Bursts += p.Bursts
		if len(p.Lag) > 0 && !verdict.Above(out.GeneratorLagP99Seconds, p.Lag[1].Seconds()) {
			out.GeneratorLagP50Seconds, out.GeneratorLagP99Seconds = result.Seconds(p.Lag[0]), result.Seconds(p.Lag[1])
		}
	}
	out.PublisherSlowRatio = sum.slowRatio()
}

// slowRatio is the share of messages that a publisher's own work made late; nil where none publishes straight from a schedule.
func (p *Punctuality) slowRatio() *float64 {
	if p.Publishers == 0 || p.Offered == 0 {
		return nil
	}
	return result.Number(float64(p.Slow) / float64(p.Offered))
}

// judge looks at the generator's own lag up to the hand-over to the publishers, in which no broker has a part, and at what publishers made late by
// themselves after that. Two bounds tell a generator that is starved all the time from one that was for a while.
func (p *Punctuality) judge(f *verdict.Findings) {
	of := ""
	if p.Of != "" {
		of = " of " + p.Of
	}
	if len(p.Lag) > 0 && (p.Lag[0] > maxLagP50 || p.Lag[1] > maxLagP99) {
		f.Machine("generator-lagged", "the generator%s handed its arrivals over late: %v at p50 (bound %v), %v at p99 (bound %v); "+
			"it had too little CPU, so these numbers do not describe the broker: give it more CPU or a lower rate",
			of, p.Lag[0].Round(time.Microsecond), maxLagP50, p.Lag[1].Round(time.Microsecond), maxLagP99)
	}
	if slow := p.slowRatio(); verdict.Above(slow, maxSlowRatio) {
		f.Machine("publisher-slow", "%s of the messages%s were late by %v or more, or shed, while their publisher waited for nobody (bound %s): it had "+
			"more to do than time, and the broker was not the bottleneck; if nothing else keeps the machine busy, give it more load.publishers or a lower rate",
			verdict.Percent(*slow), of, publish.SlowAfter, verdict.Percent(maxSlowRatio))
	}
}
