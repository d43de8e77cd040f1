package search

import (
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/unfinished"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Limits on the measured load of one run of a rate search.
const (
	// MinDuration is the shortest load that shows a trend.
	MinDuration = minTrendSeconds * time.Second
	// defaultLoadDuration leaves a margin above MinDuration.
	defaultLoadDuration = 10 * time.Second
	// maxLoadDuration limits the duration that a search chooses by itself. MaxProbes such runs take an
	// hour.
	maxLoadDuration = 5 * time.Minute
	// minMessages is twice the number of messages below which a run is invalid.
	minMessages = 200
)

// Minimum durations of load and warm-up, as multiples of the mean handler time. A run must be much
// longer than the time in which the handlers fill up, because during that time the unacked messages
// grow just as they do under overload.
const (
	loadHandlerTimes   = 10
	warmupHandlerTimes = 3
)

// Fixed records which durations the user set on the command line. A search does not lengthen those.
type Fixed struct{ Duration, Warmup bool }

// handlerTime returns the mean service time, from the profile or the first run. It is 0 if unknown.
func (rt Rate) handlerTime() time.Duration {
	return max(rt.firstRunHandlerTime, rt.Profile.MeanServiceTime())
}

// neededDuration returns the load duration that a rate needs, without any upper limit.
func (rt Rate) neededDuration(rate float64) time.Duration {
	forMessages := timeFor(max(minMessages, rt.messagesForClasses), rate)
	forHandlers := time.Duration(math.Ceil((loadHandlerTimes * rt.handlerTime()).Seconds())) * time.Second
	return max(forMessages, forHandlers, defaultLoadDuration)
}

// timeFor returns the whole seconds in which a rate offers a number of messages.
func timeFor(messages, rate float64) time.Duration {
	const longest = 365 * 24 * 60 * 60 // seconds; it keeps the duration from overflowing
	return time.Duration(min(longest, math.Ceil(messages/rate))) * time.Second
}

// longestDuration returns the longest load duration that the search may use.
func (rt Rate) longestDuration() time.Duration {
	if rt.Fixed.Duration {
		return rt.Profile.Load.Duration
	}
	return max(rt.Profile.Load.Duration, maxLoadDuration)
}

// loadDuration returns the load duration of a run at a rate.
func (rt Rate) loadDuration(rate float64) time.Duration {
	return min(max(rt.Profile.Load.Duration, rt.neededDuration(rate)), rt.longestDuration())
}

// warmupDuration returns the warm-up that slow handlers need, in whole seconds, and at least the
// profile's.
func (rt Rate) warmupDuration() time.Duration {
	if rt.Fixed.Warmup {
		return rt.Profile.Load.Warmup
	}
	return max(rt.Profile.Load.Warmup, min((warmupHandlerTimes*rt.handlerTime()).Truncate(time.Second), maxWarmup))
}

// lengthenForSlowHandlers measures the handler time in the first run of a rate search, because the profile does
// not give it for a user's service, an external call or a distant database. It reports whether such handlers need
// more than 1.5 times the duration of that run. If so, later runs are longer and the caller must repeat the first.
func (s *Search) lengthenForSlowHandlers(r *result.Result, samples *result.Series, rate float64) (handler time.Duration, longer bool) {
	goal, ok := s.Goal.(Rate)
	isFirstRun := len(s.Probes) == 0 && goal.firstRunHandlerTime <= 0
	if !ok || !isFirstRun || !r.Measured() {
		return 0, false
	}
	firstDuration := goal.loadDuration(rate)
	handler = measuredHandlerTime(r, goal.Profile)
	if unfinished.IsCounted(samples) { // only the counts can judge a class
		handler = max(handler, slowestClassTime(r, goal.Profile))
	}

	goal.firstRunHandlerTime = handler.Round(100 * time.Millisecond)
	if 2*goal.loadDuration(rate) <= 3*firstDuration {
		return 0, false
	}
	s.Goal = goal
	return goal.firstRunHandlerTime, true
}

// measuredHandlerTime returns a run's handler time, or 0 if the run does not show it. The times of
// a user's service include waits in its prefetch buffer, which grow under overload, so only the
// fastest message counts there.
func measuredHandlerTime(r *result.Result, p *profile.Profile) time.Duration {
	var seconds float64
	switch l := r.Latency; {
	case l.Service != nil && !p.Service.Configured():
		seconds = l.Service.Mean
	case l.Service != nil:
		seconds = l.Service.Min
	case l.Sojourn != nil:
		seconds = l.Sojourn.Min
	}
	return time.Duration(seconds * float64(time.Second))
}

// slowestClassTime returns the handler time of the slowest class, or 0 if it is unknown.
func slowestClassTime(r *result.Result, p *profile.Profile) (slowest time.Duration) {
	for i, share := range p.Load.ClassFractions() {
		class := r.Classes[p.Load.Classes[i].Name]
		switch {
		case share == 0:
		case !p.Service.Configured():
			slowest = max(slowest, p.WorkersByClass()[i].Service.MeanTime())
		case class != nil && class.Latency.Sojourn != nil && !r.FellBehind(): // under overload, all its few messages may have waited
			slowest = max(slowest, time.Duration(class.Latency.Sojourn.Min*float64(time.Second)))
		}
	}
	return slowest
}

// maxIdleClassDuration limits the runs for a class that shows no sign of a backlog.
const maxIdleClassDuration = time.Minute

// lengthenForRareClasses makes later runs long enough for the classes that were too rare in a probe, unless
// it failed for another reason. It returns their names if that lengthens the probe's run, which the caller must then
// repeat.
func (s *Search) lengthenForRareClasses(p Probe) (names []string) {
	goal, ok := s.Goal.(Rate)
	if !ok || (!p.Holds && !p.fewFellBehind) {
		return nil
	}

	lengthened := goal
	for _, class := range p.rareClasses {
		if class.Waits || timeFor(messagesFor(class), p.Value) <= maxIdleClassDuration {
			lengthened.messagesForClasses = max(lengthened.messagesForClasses, messagesFor(class))
			names = append(names, class.Name)
		}
	}
	if lengthened.loadDuration(p.Value) <= goal.loadDuration(p.Value) {
		return nil
	}

	s.Goal = lengthened
	return names
}

// messagesFor returns how many messages a run needs in all, to have enough of a class.
func messagesFor(class unfinished.RareClass) float64 {
	const reserve = 4.0 / 3
	return reserve * class.Messages / class.Share
}

// lengthNotes describes how the runs at the given rates differ from the profile, and whether they
// were too short.
func (rt Rate) lengthNotes(rates []float64) (notes []string) {
	configured := rt.Profile.Load
	longest := rt.loadDuration(slices.Min(rates))
	handler := rt.handlerTime()
	if longest > configured.Duration {
		why := fmt.Sprintf("%v and %d messages", defaultLoadDuration, minMessages)
		if loadHandlerTimes*handler > defaultLoadDuration {
			why = fmt.Sprintf("%d messages and %d times the handler time of %v", minMessages, loadHandlerTimes, handler)
		}
		if timeFor(rt.messagesForClasses, slices.Min(rates)) >= longest {
			why = result.CountText(int64(math.Round(rt.messagesForClasses))) + " messages to judge each class"
		}
		to := longest.String()
		if rt.loadDuration(slices.Max(rates)) < longest {
			to = "at most " + to
		}
		notes = append(notes, fmt.Sprintf("load.duration was raised from %v to %s: a run needs %s. --set load.duration=... overrides this.",
			configured.Duration, to, why))
	}
	if warmup := rt.ProfileFor(rates[0]).Load.Warmup; warmup > configured.Warmup {
		notes = append(notes, fmt.Sprintf("load.warmup was raised from %v to %v, so that handlers and retry tiers are full before the measurement.",
			configured.Warmup, warmup))
	}
	if want := loadHandlerTimes * handler; want > rt.longestDuration() {
		notes = append(notes, fmt.Sprintf("Runs of %v are short for handlers of %v, so the limit may be inaccurate. Use --set load.duration=%v.",
			rt.longestDuration(), handler, want))
	}
	return notes
}

// LongerRuns returns the load duration that a search would need to go two steps below its minimum rate. It returns
// 0 unless no rate held, and the backlog grew even at that minimum.
func (s *Search) LongerRuns() time.Duration {
	goal, ok := s.Goal.(Rate)
	low, high := s.Answer()
	mayHoldMinimum := low > 0 || high > s.Min
	if !ok || mayHoldMinimum || !s.fellBehind(high) {
		return 0
	}
	return goal.neededDuration(s.Min / (stepFactor * stepFactor))
}
