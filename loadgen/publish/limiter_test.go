package publish

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const ms = time.Millisecond

// pause is an interval in which the publisher's process does not run.
type pause struct{ from, until time.Duration }

// quota returns the pauses of a process that is stopped at the end of each period.
func quota(stopped, period, length time.Duration) (pauses []pause) {
	for end := period; end <= length; end += period {
		pauses = append(pauses, pause{end - stopped, end})
	}
	return pauses
}

func constantSchedule(rate int, length time.Duration) (due []time.Duration) {
	for i := range rate * int(length/time.Second) {
		due = append(due, time.Duration(i)*time.Second/time.Duration(rate))
	}
	return due
}

func poissonSchedule(random *rand.Rand, rate int, length time.Duration) []time.Duration {
	due := make([]time.Duration, rate*int(length/time.Second))
	for i := range due {
		due[i] = time.Duration(random.Int64N(int64(length)))
	}
	slices.Sort(due)
	return due
}

// sendTimes returns when a publisher sends each arrival of a schedule with this mean rate, if it
// does not run during the pauses.
func sendTimes(rate int, due []time.Duration, pauses []pause) (sent []time.Duration) {
	var now time.Duration
	sleepUntil := func(at time.Duration) {
		now = max(now, at)
		for len(pauses) > 0 && pauses[0].from <= now {
			now = max(now, pauses[0].until)
			pauses = pauses[1:]
		}
	}
	var l limiter
	for _, at := range due {
		sleepUntil(at)
		sleepUntil(l.reserve(now, now-at, time.Second/time.Duration(rate)))
		l.sent(now, now-at)
		sent = append(sent, now)
	}
	return sent
}

// mostWithin returns the highest number of sends in any half-open interval of this length.
func mostWithin(sent []time.Duration, length time.Duration) (most int) {
	for i, at := range sent {
		end, _ := slices.BinarySearch(sent, at+length)
		most = max(most, end-i)
	}
	return most
}

func maxLag(due, sent []time.Duration) (lag time.Duration) {
	for i := range due {
		lag = max(lag, sent[i]-due[i])
	}
	return lag
}

func checkBound(t *testing.T, rate int, sent []time.Duration) {
	t.Helper()
	if most, bound := mostWithin(sent, time.Second), int(math.Ceil(catchUpBound*float64(rate))); most > bound {
		t.Errorf("at %d msg/s, %d were sent in one second, want at most %d", rate, most, bound)
	}
}

func TestLimiter_holdsTheRateUnderACPUQuota(t *testing.T) {
	t.Parallel()
	for _, q := range []struct{ stopped, period time.Duration }{{50 * ms, 100 * ms}, {150 * ms, 200 * ms}, {150 * ms, 300 * ms}, {20 * ms, 100 * ms}, {150 * ms, 151 * ms}} {
		for _, rate := range []int{2, 100, 1000} {
			t.Run(fmt.Sprintf("%v of %v at %d", q.stopped, q.period, rate), func(t *testing.T) {
				t.Parallel()
				due := constantSchedule(rate, 30*time.Second)
				sent := sendTimes(rate, due, quota(q.stopped, q.period, time.Hour))
				checkBound(t, rate, sent)
				if lag := maxLag(due, sent); lag > q.stopped {
					t.Errorf("a message was sent %v late, want no later than the end of its pause", lag)
				}

				// The lag of a long pause shrinks although the quota still applies.
				due = constantSchedule(rate, time.Minute)
				sent = sendTimes(rate, due, append([]pause{{0, 2 * time.Second}}, quota(q.stopped, q.period, time.Hour)...))
				checkBound(t, rate, sent)
				if last := len(due) - rate; maxLag(due[last:], sent[last:]) > q.stopped {
					t.Errorf("a minute after a pause of 2 s, messages are sent %v late", maxLag(due[last:], sent[last:]))
				}
			})
		}
	}
}

func TestLimiter_sendsNoBurstAfterALongPause(t *testing.T) {
	t.Parallel()
	for _, rate := range []int{100, 1000} {
		due := constantSchedule(rate, time.Minute)
		sent := sendTimes(rate, due, []pause{{time.Second, 11 * time.Second}})
		checkBound(t, rate, sent)
		if most, want := mostWithin(sent, 100*ms), int(math.Ceil(catchUpBound*float64(rate)/10)); most > want {
			t.Errorf("at %d msg/s, %d were sent within 100 ms, want at most %d", rate, most, want)
		}
		if caughtUp := 54 * rate; sent[caughtUp] != due[caughtUp] { // 10 s at 24 % above the rate take 42 s
			t.Errorf("at %d msg/s, the message of second 54 was sent at %v", rate, sent[caughtUp])
		}
	}
}

func TestLimiter_keepsTheBoundWhateverThePauses(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		rate := 1 + random.IntN([]int{10, 100, 1000}[seed%3])
		var pauses []pause
		for at := time.Duration(0); at < 20*time.Second; {
			from := at + time.Duration(random.Int64N(int64([]time.Duration{50 * ms, 2 * time.Second}[random.IntN(2)])))
			at = from + time.Duration(random.Int64N(int64([]time.Duration{150 * ms, 300 * ms, time.Second}[random.IntN(3)])))
			pauses = append(pauses, pause{from, at})
		}
		checkBound(t, rate, sendTimes(rate, constantSchedule(rate, 20*time.Second), pauses))
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func TestLimiter_poissonArrivals(t *testing.T) {
	t.Parallel()
	for _, rate := range []int{2, 10, 100} {
		due := poissonSchedule(rand.New(rand.NewPCG(1, 0)), rate, 10*time.Minute)
		if lag := maxLag(due, sendTimes(rate, due, nil)); lag != 0 {
			t.Errorf("at %d msg/s, the schedule's own bursts were delayed by %v", rate, lag)
		}
		// A limiter that is slower than the schedule would end minutes late.
		sent := sendTimes(rate, due, append([]pause{{0, 10 * time.Second}}, quota(150*ms, 200*ms, time.Hour)...))
		if lag := sent[len(due)-1] - due[len(due)-1]; lag > 5*time.Second {
			t.Errorf("at %d msg/s, the last message was sent %v late", rate, lag)
		}
	}
}

// Random arrivals come in bursts above catchUpBound, which are no catch-up.
func TestLimiter_shortPausesDelayPoissonArrivalsNoFurther(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		rate := 1 + random.IntN([]int{10, 100, 1000}[seed%3])
		due := poissonSchedule(random, rate, 20*time.Second)

		stopped := lateAfter + time.Duration(random.Int64N(int64(maxGain-lateAfter)))
		period := stopped + 1 + time.Duration(random.Int64N(int64(time.Second)))
		if lag := maxLag(due, sendTimes(rate, due, quota(stopped, period, time.Minute))); lag > stopped {
			t.Fatalf("seed %d: at %d msg/s with pauses of %v, a message was sent %v late", seed, rate, stopped, lag)
		}
	}
}
