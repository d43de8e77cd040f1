package traffic

import (
	"time"

	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/loadgen/publish"
)

// noCatchUp is the catch-up policy reported for a load without a schedule, where nothing can be
// late.
const noCatchUp = "none"

// Punctuality describes the delays that one process's generator and publishers caused themselves.
type Punctuality struct {
	Instance   string // instance name; "" in a single-instance run
	Offered    int64
	Lag        []time.Duration // p50 and p99 of the time from due to hand-over to a publisher; nil without a schedule
	Publishers int             // number of publishers that a schedule feeds directly
	Slow       int64           // messages that the publishers' own work made late
	HeldBack   int64           // messages that were due while their publisher's confirm window was full
	Late       int64           // late arrivals seen by the catch-up policy
	Bursts     int64
}

// Punctuality returns the timing of this process, which has offered the given number of messages. Call
// it after the load.
func (ld *Load) Punctuality(offered int64) Punctuality {
	p := Punctuality{Offered: offered, Lag: ld.lag.Quantiles([]float64{0.50, 0.99}), Publishers: len(ld.publishers)}
	for _, publisher := range ld.publishers {
		p.Slow += publisher.Slow()
		p.HeldBack += publisher.HeldBack()
	}
	for _, c := range ld.catchUps {
		p.Late += c.Late()
		p.Bursts += c.Bursts()
	}
	return p
}

// reportPunctuality reports the totals of all processes, and the lag of the slowest.
func (ld *Load) reportPunctuality(offered int64, res *result.Result, f *validate.Findings) {
	processes := []Punctuality{}
	if ld.cfg.Remote != nil {
		processes = ld.cfg.Remote.Punctuality()
	} else {
		processes = append(processes, ld.Punctuality(offered))
	}
	out := &res.Process
	sum := Punctuality{Offered: offered}
	res.Signals.CatchUp.Policy = ld.cfg.Profile.Load.CatchUp
	if ld.cfg.Profile.Load.Closed() {
		res.Signals.CatchUp.Policy = noCatchUp
	}
	for _, p := range processes {
		f.Punctuality(p.Instance, p.Lag, p.slowRatio(), publish.SlowAfter)
		sum.Publishers += p.Publishers
		sum.Slow += p.Slow
		sum.HeldBack += p.HeldBack
		res.Signals.CatchUp.Late += p.Late
		res.Signals.CatchUp.Bursts += p.Bursts
		if len(p.Lag) > 0 && !validate.Above(out.GeneratorLagP99Seconds, p.Lag[1].Seconds()) {
			out.GeneratorLagP50Seconds = result.Seconds(p.Lag[0])
			out.GeneratorLagP99Seconds = result.Seconds(p.Lag[1])
		}
	}
	out.PublisherSlowRatio = sum.slowRatio()
	if sum.Publishers > 0 {
		res.Signals.HeldBack = &sum.HeldBack
	}
}

// slowRatio returns the share of messages that a publisher's own work made late, or nil if no
// publisher is fed directly by a schedule.
func (p *Punctuality) slowRatio() *float64 {
	if p.Publishers == 0 || p.Offered == 0 {
		return nil
	}
	return result.Number(float64(p.Slow) / float64(p.Offered))
}
