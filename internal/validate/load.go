package validate

import (
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/bottleneck"
)

const (
	// minProcessedShare is the share of the offered load that must be processed during the load
	// phase. Below it, the run has fallen behind.
	minProcessedShare = 0.9
	// maxInProgress is a tolerance for short runs: the messages offered in this much time may be
	// unfinished when the load ends, because they have had no time to complete.
	maxInProgress = time.Second
)

// Progress is what became of the messages during the measured load.
type Progress struct {
	Span          time.Duration
	Offered, Done int64
	InRetry       int64 // growth of the retry tiers
}

// Progress warns if messages were processed more slowly than they arrived. Such a run can still
// apply every message and meet every threshold, but only because the load ended. Messages in retry
// tiers do not count as behind, because the tiers reach a steady state. Neither do those in
// progress because of slow handlers or network latency.
func (f *Findings) Progress(e Progress, res *result.Result, p *profile.Profile) {
	rate := float64(e.Offered) / e.Span.Seconds()
	onTime := e.Done + e.InRetry + int64(bottleneck.InProgress(res, p, rate))
	if float64(onTime) >= minProcessedShare*float64(e.Offered) || float64(e.Offered-onTime) <= rate*maxInProgress.Seconds() {
		return
	}
	offered, done := result.NumberText(rate), result.NumberText(float64(e.Done)/e.Span.Seconds())
	if notTaken := res.NotTaken(); notTaken > 0 { // they are in no backlog, so its size is unknown
		f.Warn(result.CodeFellBehind, "%s requests/s were offered, but only %s were processed each second during the load: %s were not taken",
			offered, done, result.CountText(notTaken))
		return
	}
	f.Warn(result.CodeFellBehind, "%s msg/s were offered, but only %s msg/s were processed during the load, which left a backlog of %s messages: "+
		"message ages and sojourn times grow for as long as this load lasts", offered, done, result.NumberText(float64(e.Offered-e.Done))).
		WithDetail("%s", bottleneck.Waits(res))
}

// Backlog invalidates a run whose load.backlog was not published in full.
func (f *Findings) Backlog(confirmed int64, l *profile.Load) {
	if confirmed < l.Backlog {
		f.Invalid(result.CodeBacklogIncomplete, "only %d of the %d messages of load.backlog were confirmed when the consumers started", confirmed, l.Backlog).
			WithFix("check the broker's alarms and the queue's length limit and bindings, or raise load.shed_after (%v)", l.ShedAfter)
	}
}

// MinSamples is the number of latencies that a run needs. With fewer, the p99 is the maximum.
const MinSamples = 100

// Samples invalidates a run with too few samples of the latency that its load has.
func (f *Findings) Samples(latency string, n int64) {
	if n < MinSamples {
		f.Invalid(result.CodeTooFewSamples, "only %d %s latencies were recorded, and %d are needed", n, latency, MinSamples).
			WithFix("raise load.rate or load.duration")
	}
}
