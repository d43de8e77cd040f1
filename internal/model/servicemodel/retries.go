package servicemodel

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// retryModel has the current retry settings of a service.
type retryModel struct {
	Current           model.Retries // from --set, or else the profile, or else the runs
	Observed          model.Retries // from the runs alone
	MaxRetriesSeen    int           // the most retries that any message had in a run
	DelaysAreMeasured bool          // neither the user nor the profile states the delays
}

func calibrateRetries(req *model.Scenario, p *profile.Profile, runs []model.Throughput) (m retryModel, err error) {
	stated, err := statedRetries(req.StatedRetries)
	declared := stated.WithDefaults(PassedRetries(p))
	m.Observed, m.MaxRetriesSeen = observedRetries(runs)
	m.Current = declared.WithDefaults(m.Observed)
	m.DelaysAreMeasured = len(declared.Delays) == 0
	return m, err
}

func (m *retryModel) AttemptsAreUnknown() bool { return m.Current.Attempts == 0 }

func (m *retryModel) HasDelaysFromRuns() bool {
	return m.DelaysAreMeasured && len(m.Current.Delays) > 0
}

// CurrentWithKnownAttempts returns the current settings. If the number of attempts is unknown, it
// fills in the most that a message had in any run. That is a lower bound.
func (m *retryModel) CurrentWithKnownAttempts() model.Retries {
	return m.Current.WithDefaults(model.Retries{Attempts: m.MaxRetriesSeen + 1})
}

// statedRetries returns the settings that --set arguments for RetryKeys state.
func statedRetries(sets []string) (r model.Retries, err error) {
	p, err := model.WithSets(model.DefaultProfile(), sets)
	if err != nil {
		return r, fmt.Errorf("%w: %w", model.ErrRequest, err)
	}

	for _, set := range sets {
		if strings.HasPrefix(set, model.TiersKey) {
			r.Delays = p.Topology.Tiers
		} else {
			r.Attempts = p.Retry.Attempts
		}
	}
	return r, nil
}

// PassedRetries returns the settings that a profile passes to its service through placeholders.
func PassedRetries(p *profile.Profile) (r model.Retries) {
	if p.Service.KnownToUse(profile.PlaceholderDelays) {
		r.Delays = p.Topology.Tiers
	}
	if p.Service.KnownToUse(profile.PlaceholderAttempts) {
		r.Attempts = p.Retry.Attempts
	}
	return r
}

// observedRetries returns the retry settings that the runs show, and the most retries that any
// message had.
func observedRetries(runs []model.Throughput) (observed model.Retries, mostRetries int) {
	var waits []retryWait // before the first retry, the second, and so on; the shortest of all runs
	for _, t := range runs {
		retryCount := len(attemptsOf(t.Run).Retries)
		if usedUpAttempts(t.Run) {
			observed.Attempts = max(observed.Attempts, retryCount+1)
		}

		for i, w := range observedWaits(t.Run) {
			if i == len(waits) {
				waits = append(waits, w)
			}
			waits[i] = retryWait{min(waits[i].length, w.length), waits[i].isDelay || w.isDelay}
		}

		mostRetries = max(mostRetries, retryCount)
	}

	if observed.Attempts <= mostRetries { // another run retried more often, so something else parked those messages
		observed.Attempts = 0
	}
	observed.Delays = delaysOf(waits)
	return observed, mostRetries
}

// usedUpAttempts reports whether a run shows the limit of attempts: a fault parked valid messages, and at least as many
// reached the last observed retry.
func usedUpAttempts(r model.Run) bool {
	retries := attemptsOf(r).Retries // nil if they were not counted
	parked := model.ParkedValid(r.Result)
	if len(r.Result.Faults) == 0 || retries == nil || parked <= 0 {
		return false
	}
	return len(retries) == 0 || retries[len(retries)-1].Messages >= parked
}

// ReturnTime is how long the broker may take to deliver a message after its delay. A shorter wait
// shows no delay.
const ReturnTime = 25 * time.Millisecond

// retryWait is the shortest time that a retry took to come back.
type retryWait struct {
	length  time.Duration
	isDelay bool // length is the retry delay alone, without a wait in the work queue
}

// observedWaits returns the wait before each retry of a run, converted to production time. Where the
// run cannot measure a delay, it takes the one that the broker declares. It returns nil if the
// service retries at once or waits in its own process, or if it is unknown which delays the run has
// shortened.
func observedWaits(r model.Run) (waits []retryWait) {
	scale, _ := r.Result.TimeScale()
	isScaleKnown := scale == r.Profile.Topology.TimeScale // false if the run could shorten only some delays
	var previous float64
	for _, retry := range attemptsOf(r).Retries {
		declared := declaredDelay(r.Result.Service, retry, previous)
		previous = declared

		showsWait := isScaleKnown && retry.MinWaitSeconds >= ReturnTime.Seconds()
		showsDelayAlone := showsWait && retry.QueueEmpty // no backlog in the work queue added to the wait
		switch {
		case declared > 0 && !showsDelayAlone:
			waits = append(waits, retryWait{length: model.Seconds(declared), isDelay: true})
		case showsWait:
			d := model.Seconds(retry.MinWaitSeconds / scale)
			// The wait may exceed the delay by 1 % plus returnTime, but by no more than a fifth.
			slack := min(d/5, d/100+model.Seconds(ReturnTime.Seconds()/scale))
			waits = append(waits, retryWait{length: RoundedDown(d, slack), isDelay: retry.QueueEmpty})
		default:
			return nil
		}
	}

	return waits
}

// declaredDelay returns the production TTL, in seconds, of the queue in which a retry waited, or 0 if that is unknown.
// It takes the longest TTL that fits into the retry's wait and is not below the previous retry's delay.
//
// With TTLs of 5 s and 30 s, a wait of 31 s gives 30 s. A wait of 12 s gives 5 s, but only if a backlog explains the
// rest. A wait of 50 s gives 0 even then, since either TTL fits. If the service also held the message in its own
// process, the TTL is not the whole delay, and the result is 0.
func declaredDelay(s *result.UserService, retry result.ServiceRetry, previous float64) float64 {
	const tolerance = 0.1
	fitting := slices.DeleteFunc(s.RetryTTLs(), func(q result.ShortenedQueue) bool {
		return (1-tolerance)*q.TTLSeconds > retry.MinWaitSeconds || q.ProductionTTLSeconds < previous
	})

	if len(fitting) == 0 {
		return 0
	}

	longest := fitting[len(fitting)-1]
	isOnlyChoice := !retry.QueueEmpty && fitting[0].TTLSeconds == longest.TTLSeconds
	explainsWait := isOnlyChoice || retry.MinWaitSeconds <= (1+tolerance)*longest.TTLSeconds+ReturnTime.Seconds()
	if !explainsWait || retry.MinHeldSeconds > tolerance*longest.ProductionTTLSeconds {
		return 0
	}
	return longest.ProductionTTLSeconds
}

// RoundedDown returns the roundest duration that is at most slack below d: 30 s for 30.2 s with a slack of 0.3 s.
func RoundedDown(d, slack time.Duration) time.Duration {
	for _, unit := range []time.Duration{time.Minute, 10 * time.Second, time.Second, 100 * time.Millisecond} {
		if d%unit <= slack {
			return d.Truncate(unit)
		}
	}
	return d.Truncate(time.Millisecond)
}

// PlateauLength is the number of equal delays in a row after which the delays are assumed to grow
// no further.
const PlateauLength = 3

// delaysOf derives the retry delays from the observed waits, without repeating the last delay. It
// returns nil if a backlog in the work queue hides one of them. Delays are assumed never to shrink,
// so each wait is first capped at the next. Waits of 1s, 7s, 5s and 5.2s give [1s 5s].
func delaysOf(waits []retryWait) (delays []time.Duration) {
	for i := len(waits) - 2; i >= 0; i-- {
		waits[i].length = min(waits[i].length, waits[i+1].length)
	}

	for i, w := range waits {
		switch {
		case i > 0 && w.length-delays[i-1] <= delays[i-1]/10: // within 10 %, it is the same delay
			delays = append(delays, delays[i-1])
		case w.isDelay:
			delays = append(delays, w.length)
		// The last retries of an outage wait behind its backlog, which hides their delay.
		case i >= PlateauLength && delays[i-PlateauLength] == delays[i-1]:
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
