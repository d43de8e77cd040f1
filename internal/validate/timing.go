package validate

import (
	"slices"
	"time"

	"spillway/internal/result"
)

// Limits on the delay that spillway itself may cause. Beyond them, the run may have measured the
// generator instead of the system under test.
const (
	maxLagP50    = 10 * time.Millisecond // from due time to hand-over to a publisher; more means a constant lack of CPU (typically 0.05 ms)
	maxLagP99    = 50 * time.Millisecond // more means a temporary lack of CPU (typically 0.2 to 25 ms)
	maxSlowRatio = 0.01                  // share of messages that a publisher's own work delayed by publish.SlowAfter or more
)

// Punctuality judges the generator's lag up to the hand-over to the publishers, which the broker cannot
// affect, and the delay that the publishers then added themselves. lag has its p50 and p99, or is nil
// without a schedule. slow is the share of messages that a publisher delayed by slowAfter or more.
func (f *Findings) Punctuality(instance string, lag []time.Duration, slow *float64, slowAfter time.Duration) {
	ofInstance := ""
	if instance != "" {
		ofInstance = " of " + instance
	}
	isPunctual := func(p50, p99 time.Duration) bool { return p50 <= maxLagP50 && p99 <= maxLagP99 }
	if len(lag) > 0 && !isPunctual(lag[0], lag[1]) {
		f.HostIssue(result.CodeGeneratorLagged, "the generator%s woke up late by %v at p50 (limit %v) and %v at p99 (limit %v)",
			ofInstance, lag[0].Round(time.Microsecond), maxLagP50, lag[1].Round(time.Microsecond), maxLagP99).
			WithFix("it had too little CPU, so these numbers do not describe the broker: give it more CPU or a lower rate")
	}
	if Above(slow, maxSlowRatio) {
		f.HostIssue(result.CodePublisherSlow, "%s of the messages%s were shed or late by %v or more although their publisher was not blocked (limit %s): the publisher was "+
			"CPU-bound, and the broker was not the bottleneck",
			percentText(*slow), ofInstance, slowAfter, percentText(maxSlowRatio)).
			WithFix("if the machine is otherwise idle, raise load.publishers or lower the rate")
	}
}

// addScheduleLag adds to the findings about a late generator how late the messages were finally sent, if that is much
// later. A message that is offered late still waits for its turn, so the generator's lag may understate the delay.
func (f *Findings) addScheduleLag(sent *result.Latency, process *result.Process) {
	const muchLater = 2
	if sent == nil || sent.P50 <= max(maxLagP50.Seconds(), muchLater*result.OrZero(process.GeneratorLagP50Seconds)) {
		return
	}
	for _, finding := range slices.Concat(f.byWeight[:]...) {
		if finding.Code == result.CodeGeneratorLagged {
			finding.What = "messages were sent " + result.DurationText(sent.P50) + " late at p50, and " + finding.What
		}
	}
}

// Limits on the clocks of this process.
const (
	maxProbeGap   = 2 * time.Second        // time between two age samples, normally 100 ms
	maxClockDrift = 100 * time.Millisecond // drift of the wall clock, which TTLs and server logs use
)

// Clock judges stalls of this process and steps of the wall clock. Both distort latencies
// and rates, but not the message counts.
func (f *Findings) Clock(drift, gap time.Duration) {
	if drift.Abs() > maxClockDrift {
		f.HostIssue(result.CodeClockStepped, "the wall clock drifted by up to %v from the monotonic clock during the run (limit %v)", drift, maxClockDrift)
	}
	if gap > maxProbeGap {
		f.HostIssue(result.CodeProbeGap, "message ages were not sampled for %v (limit %v), so the oldest age in that interval is unknown",
			gap.Round(time.Millisecond), maxProbeGap)
	}
}

// Validity limits of a distributed run.
const (
	// Clock error distorts latencies that start on one machine and end on another. It is reported
	// when it exceeds both maxClockError and maxClockErrorShare of the median latency, the time
	// from when a message is due until it is done.
	maxClockError      = time.Millisecond
	maxClockErrorShare = 0.1
	// maxEventDelay limits how long an event may take to reach the lead. It is the interval at
	// which the lead samples message ages, so a slower event misses its sample.
	maxEventDelay = 100 * time.Millisecond
)

// Instance judges how far the clock and the network of another instance may have distorted the results.
func (f *Findings) Instance(name string, clockError, eventDelay time.Duration, sojourn *result.Latency) {
	distortsSojourn := sojourn != nil && clockError.Seconds() > maxClockErrorShare*sojourn.P50
	if clockError > maxClockError && distortsSojourn {
		f.HostIssue(result.CodeClocksApart, "the clock of %s may have been off by %v (limit %v, or %s of the median latency): latencies that start on one machine "+
			"and end on another are unreliable", name, clockError.Round(time.Microsecond), maxClockError, percentText(maxClockErrorShare))
	}
	if eventDelay > maxEventDelay {
		f.HostIssue(result.CodeEventsLate, "events from %s arrived up to %v late (limit %v): the network or the lead's machine could not keep up, so "+
			"message ages are unreliable", name, eventDelay.Round(time.Millisecond), maxEventDelay)
	}
}

// OfInstance records a finding that another instance has made about itself, as if it were made here.
func (f *Findings) OfInstance(name string, found result.Finding) {
	add := f.Invalid
	switch {
	case found.IsHostIssue():
		add = f.HostIssue
	case found.Severity != result.Error:
		add = f.Warn
	}
	add(found.Code, "%s: %s", name, found.What).WithFix("%s", found.Fix)
}
