package publish

import "time"

// pacingRatio is the ratio of send rate to scheduled rate that the limiter enforces. It is slightly
// below catchUpBound, so that no second exceeds the bound, wherever it starts.
const pacingRatio = catchUpBound - 0.01

// maxGain is the lag that a publisher may make up for in one second.
const maxGain = time.Duration((pacingRatio - 1) * float64(time.Second))

// maxShortPause is the longest pause whose messages are sent at once when it ends. A CPU quota
// stops a process for part of each period, which is 100 ms by default. If such pauses cost their
// share of the rate, a publisher that runs half of the time could never send more than 62 % of its
// load. The messages of a longer pause would not fit under catchUpBound.
const maxShortPause = time.Duration((catchUpBound - 1) * float64(time.Second))

// limiter decides when the arrivals of the Bounded policy are sent. It applies two rules:
//
//   - A long pause starts a catch-up, which ends with the first punctual arrival. Its arrivals get
//     evenly spaced turns, at pacingRatio times the scheduled rate. Turns that pass during a short
//     pause remain valid, and those of a longer pause expire.
//   - The lag shrinks by at most maxGain in any second. This keeps the bound when short pauses
//     interrupt the catch-up after a long one.
//
// It has no clock: times are offsets from any fixed instant. It is not safe for concurrent use.
type limiter struct {
	isCatchingUp bool
	turn         time.Duration // of the previous arrival of the catch-up
	position     time.Duration // sum of the intervals of all arrivals: how much of the schedule was sent
	// peaks are the sends of the last second that lagged by more than maxGain, and by more than
	// every later send. The oldest is first. A second of sends limits their number.
	peaks []lagPeak
}

// lagPeak is a send, with the limiter's position at that time.
type lagPeak struct{ at, position time.Duration }

// reserve returns when to send an arrival that is late by lag at now. interval is the mean time
// between arrivals at its due time. The caller reports the send to sent.
func (l *limiter) reserve(now, lag, interval time.Duration) time.Duration {
	l.position += interval
	earliest := l.earliestWithinGain(now)

	switch {
	case l.isCatchingUp && lag >= lateAfter:
		l.turn = max(l.turn+time.Duration(float64(interval)/pacingRatio), now-lag, earliest)
		if now-l.turn > maxShortPause {
			l.turn = now
		}
		return l.turn
	case lag > maxShortPause:
		l.isCatchingUp = true
		l.turn = max(now, earliest)
		return l.turn
	default: // even turns would delay the bursts that random arrivals have by themselves
		l.isCatchingUp = false
		return earliest
	}
}

// earliestWithinGain returns the time from which a send at the current position gains at most
// maxGain on each send of the second before it. That is 0 if there are no peaks.
func (l *limiter) earliestWithinGain(now time.Duration) (earliest time.Duration) {
	for len(l.peaks) > 0 {
		peak := l.peaks[0]
		allowed := peak.at + l.position - peak.position - maxGain
		expiry := peak.at + time.Second
		if max(now, allowed) < expiry {
			return max(earliest, allowed)
		}
		earliest = min(allowed, expiry)
		l.peaks = l.peaks[1:]
	}
	return earliest
}

// sent records that the arrival of the last call of reserve was sent at now, late by lag.
func (l *limiter) sent(now, lag time.Duration) {
	if lag <= maxGain {
		return
	}
	for n := len(l.peaks); n > 0 && l.peaks[n-1].at-l.peaks[n-1].position <= now-l.position; n-- {
		l.peaks = l.peaks[:n-1]
	}
	l.peaks = append(l.peaks, lagPeak{at: now, position: l.position})
}
