package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// RetryKeys are the profile keys by which a user states the current retry settings of a service.
var RetryKeys = []string{tiersKey, attemptsKey}

const (
	tiersKey    = "topology.tiers"
	attemptsKey = "retry.attempts"
)

// statedRetries returns the settings that --set arguments for RetryKeys state.
func statedRetries(sets []string) (r retries, err error) {
	p, err := WithSets(DefaultProfile(), sets)
	if err != nil {
		return r, fmt.Errorf("%w: %w", ErrRequest, err)
	}
	for _, set := range sets {
		if strings.HasPrefix(set, tiersKey) {
			r.delays = p.Topology.Tiers
		} else {
			r.attempts = p.Retry.Attempts
		}
	}
	return r, nil
}

// passedRetries returns the settings that a profile passes to its service through placeholders.
func passedRetries(p *profile.Profile) (r retries) {
	if p.Service.KnownToUse(profile.PlaceholderDelays) {
		r.delays = p.Topology.Tiers
	}
	if p.Service.KnownToUse(profile.PlaceholderAttempts) {
		r.attempts = p.Retry.Attempts
	}
	return r
}

// passedTo returns the --set arguments for those settings that a profile passes to its service.
func (r retries) passedTo(p *profile.Profile) (sets []string) {
	passed := passedRetries(p)
	if passed.delays != nil && len(r.delays) > 0 {
		sets = append(sets, tiersKey+"="+r.tiersValue())
	}
	if passed.attempts > 0 {
		sets = append(sets, attemptsKey+"="+strconv.Itoa(r.attempts), "retry.unknown_attempts=1")
	}
	return sets
}

// attemptsOf returns what a run saw of its service's attempts, which may be nothing.
func attemptsOf(r Run) *result.ServiceAttempts {
	if s := r.Result.Service; s != nil && s.Attempts != nil {
		return s.Attempts
	}
	return &result.ServiceAttempts{}
}

// shownRetries returns the settings that the runs show, and the most retries that any message had. The attempts are known once
// a run has parked valid messages, and at least as many had its last retry.
func shownRetries(runs []Throughput) (shown retries, mostRetries int) {
	var waits []wait
	for _, t := range runs {
		seen, parked := attemptsOf(t.Run), ParkedValid(t.Result)
		n := len(seen.Retries)
		if len(t.Result.Faults) > 0 && seen.Retries != nil && parked > 0 && (n == 0 || seen.Retries[n-1].Messages >= parked) {
			shown.attempts = max(shown.attempts, n+1)
		}
		for i, w := range shownWaits(t.Run) {
			if i == len(waits) {
				waits = append(waits, w)
			}
			waits[i] = wait{min(waits[i].length, w.length), waits[i].isDelay || w.isDelay}
		}
		mostRetries = max(mostRetries, n)
	}
	if shown.attempts <= mostRetries { // another run retried more often, so something else parked those messages
		shown.attempts = 0
	}
	shown.delays = delaysOf(waits)
	return shown, mostRetries
}

// returnTime is how long the broker may take to deliver a message after its delay. A shorter wait shows no delay.
const returnTime = 25 * time.Millisecond

// wait is the shortest time that a retry took to come back.
type wait struct {
	length  time.Duration
	isDelay bool // it includes no wait in the work queue
}

// shownWaits returns the waits of a run's retries in production time. There are none if the service retries at once or waits in
// its process, or if it is unknown which of the delays were shortened.
func shownWaits(r Run) (waits []wait) {
	scale, _ := r.Result.TimeScale()
	if scale != r.Profile.Topology.TimeScale {
		return nil
	}
	for _, retry := range attemptsOf(r).Retries {
		if retry.MinWaitSeconds < returnTime.Seconds() {
			return nil
		}
		d := seconds(retry.MinWaitSeconds / scale)
		waits = append(waits, wait{roundedDown(d, min(d/5, d/100+seconds(returnTime.Seconds()/scale))), retry.QueueEmpty})
	}
	return waits
}

// roundedDown returns the roundest duration that is at most slack below d.
func roundedDown(d, slack time.Duration) time.Duration {
	for _, unit := range []time.Duration{time.Minute, 10 * time.Second, time.Second, 100 * time.Millisecond} {
		if d%unit <= slack {
			return d.Truncate(unit)
		}
	}
	return d.Truncate(time.Millisecond)
}

// delaysOf returns the delays that waits show, without repeats of the last, or nil if the work queue hides one. Delays are taken
// to grow, so a wait shows no more than the next one.
func delaysOf(waits []wait) (delays []time.Duration) {
	const plateau = 3 // so many equal delays are taken to be the last
	for i := len(waits) - 2; i >= 0; i-- {
		waits[i].length = min(waits[i].length, waits[i+1].length)
	}
	for i, w := range waits {
		switch {
		case i > 0 && w.length-delays[i-1] <= delays[i-1]/10:
			delays = append(delays, delays[i-1])
		case w.isDelay:
			delays = append(delays, w.length)
		case i >= plateau && delays[i-plateau] == delays[i-1]: // the last retries of an outage return behind its backlog
			delays = append(delays, delays[i-1])
		default:
			return nil
		}
	}
	for n := len(delays); n > 1 && delays[n-1] == delays[n-2]; n-- {
		delays = delays[:n-1]
	}
	return delays
}

// attemptTimes returns the shortest times of a successful and of a failed attempt in any run; 0 if there was none.
func attemptTimes(runs []Throughput) (success, failure time.Duration) {
	shortest := func(d time.Duration, x *float64) time.Duration {
		if x == nil {
			return d
		}
		return min(cmp.Or(d, math.MaxInt64), max(MinCallTime, seconds(*x)))
	}
	for _, t := range runs {
		seen := attemptsOf(t.Run)
		success, failure = shortest(success, seen.SuccessSeconds), shortest(failure, seen.FailureSeconds)
	}
	return success, failure
}

// showsFailShare reports whether a run counted retries that no fault caused.
func showsFailShare(t Throughput) bool {
	return len(t.Result.Faults) == 0 && attemptsOf(t.Run).Retries != nil
}

// shownFailShare returns the share of first attempts that failed in the runs without faults, if chance does not explain its
// difference from what their dependency refused. A service may fail by itself, call twice, or repeat a call.
func shownFailShare(runs []Throughput) (share float64, differs bool) {
	var messages, failed, expected float64
	for _, t := range runs {
		seen, n := attemptsOf(t.Run), float64(t.Result.Messages.Offered)
		if !showsFailShare(t) {
			continue
		}
		messages, expected = messages+n, expected+n*t.Profile.Service.Dependency.Refused()
		if len(seen.Retries) > 0 {
			failed += float64(seen.Retries[0].Messages)
		}
	}
	const deviations = 4
	return failed / max(1, messages), math.Abs(failed-expected) > deviations*math.Sqrt(expected)
}

// consumerOf returns what a run saw of the consumers of the work queue, or nil.
func consumerOf(r Run) *result.ServiceConsumer {
	if s := r.Result.Service; s != nil {
		if i := slices.IndexFunc(s.Consumers, func(c result.ServiceConsumer) bool { return c.Queue == r.Profile.Service.Queue }); i >= 0 {
			return &s.Consumers[i]
		}
	}
	return nil
}

// prefetchOf returns the prefetch of a run's service, or 0 if it is unlimited or unknown.
func prefetchOf(r Run) int {
	if c := consumerOf(r); c != nil && !c.AutoAck {
		return c.Prefetch
	}
	return 0
}
