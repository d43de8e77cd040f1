// Package unfinished finds how fast the unfinished work of a run grows: the messages that are due but not finished,
// whether they wait in the outbox, the queue, a prefetch buffer or a service's memory. Those in a retry tier or a
// running handler do not count, and neither do those that a service ignores. See result.Row.Unfinished.
//
// Growth is in seconds of load per second. At 0.1, the consumers finish 90 % of what is offered, and a message waits
// 0.1 s longer than the one that was due a second before it. Each caller has its own limit for that.
package unfinished

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Growth is what a run's series shows of its unfinished work.
type Growth struct {
	Trends  []Trend // for each place and class that the series shows
	Seconds int     // of load, with samples
}

// Trend is the growth of a wait, with its 95 % interval. Low is at most 0 if the backlog is too small to mean anything.
type Trend struct {
	stats.Interval

	Place Place
	Class string // "" for all messages
}

// Place is where messages wait.
type Place uint8

// The places.
const (
	Anywhere Place = iota
	InQueue
	Unconfirmed // due, but not at the broker
)

// String describes the growth.
func (t Trend) String() string {
	what := map[Place]string{
		Anywhere:    "consumers fall behind: the wait",
		InQueue:     "consumers fall behind: queue wait",
		Unconfirmed: "publishers fall behind: confirm wait",
	}[t.Place]
	if t.Class != "" {
		what += " of " + t.Class
	}
	return fmt.Sprintf("%s grows by %.2f s per second", what, t.Mid)
}

// MinSamples is the fewest samples whose slope has a 95 % interval. Its lower bound is then the smallest growth between
// any two of them.
const MinSamples = 5

// GrowthOf returns the growth during the measured load of a run of p at a rate, from the given second on. The series
// may be that of a run that is under way. One without counts shows only the queue and the publishers.
func GrowthOf(p *profile.Profile, s *result.Series, rate, from float64) Growth {
	l := load{profile: p, series: s, rate: rate, from: from}
	ages := l.samples("oldest_work_seconds")
	all := l.samples(result.UnfinishedColumn)
	isCounted := len(all.values) > 0

	queue := Trend{Interval: stats.Slope(ages.times, ages.values), Place: InQueue}
	if l.queueAgeMisleads(isCounted) {
		queue.Interval = l.samples("ready").growth(rate)
	}
	g := Growth{Trends: []Trend{queue}, Seconds: max(len(ages.values), len(all.values))}

	if !isCounted {
		g.Trends = append(g.Trends, Trend{Interval: l.atBroker().growth(rate), Place: InQueue})
	}
	g.Trends = append(g.Trends, Trend{Interval: l.samples("in_flight").growth(rate), Place: Unconfirmed})
	if !isCounted {
		return g
	}

	g.Trends = append(g.Trends, Trend{Interval: l.growthOf(backlog{counts: all, rate: rate, latencyColumn: "sojourn_p50_seconds"})})
	for _, c := range l.classes() {
		g.Trends = append(g.Trends, l.classTrend(c))
	}
	return g
}

// Steepest returns the trend whose growth has the highest lower bound.
func (g Growth) Steepest() Trend {
	steepest := g.Trends[0]
	for _, t := range g.Trends[1:] {
		replacesUnknown := math.IsNaN(steepest.Low) && t.Place == Anywhere
		if t.Low > steepest.Low || replacesUnknown {
			steepest = t
		}
	}
	return steepest
}

// Beyond reports whether some wait certainly grows faster than limit, and returns the trend that says best why.
// Otherwise it returns the steepest.
func (g Growth) Beyond(limit float64) (cause Trend, grows bool) {
	growing := g.where(func(t Trend) bool { return t.Low > limit })
	if len(growing.Trends) == 0 {
		return g.Steepest(), false
	}

	// A class is not to blame if all messages fall behind with it, and the consumers are not if the publishers do.
	ofClasses := growing.where(func(t Trend) bool { return t.Class != "" })
	ofAll := growing.Of("")
	if len(ofClasses.Trends) > 0 && growing.IsOfFew(ofClasses.Steepest()) {
		return ofClasses.Steepest(), true
	}
	if steepest := ofAll.Steepest(); steepest.Place == Anywhere && ofAll.explains(Unconfirmed, steepest) {
		return ofAll.where(func(t Trend) bool { return t.Place == Unconfirmed }).Steepest(), true
	}
	return ofAll.Steepest(), true
}

// IsOfFew reports whether a wait grows although most unfinished work does not, as in the queue of a rare class.
func (g Growth) IsOfFew(t Trend) bool { return !g.Of("").explains(Anywhere, t) }

// explains reports whether the wait in a place grows at least half as fast as another.
func (g Growth) explains(place Place, other Trend) bool {
	return slices.ContainsFunc(g.Trends, func(t Trend) bool { return t.Place == place && 2*t.Mid >= other.Mid })
}

// Of returns the growth of one class, or of all messages for "". It has no trend if the series does not count them.
func (g Growth) Of(class string) Growth {
	return g.where(func(t Trend) bool { return t.Class == class })
}

func (g Growth) where(matches func(Trend) bool) Growth {
	g.Trends = slices.DeleteFunc(slices.Clone(g.Trends), func(t Trend) bool { return !matches(t) })
	return g
}

// IsClearlyBelow reports whether another run is unlikely to grow faster than limit.
func (g Growth) IsClearlyBelow(limit float64) bool {
	mayGrow := func(t Trend) bool {
		if t.Class != "" { // its few messages vary more
			return t.High >= limit
		}
		return t.Place == Anywhere && t.Mid >= limit
	}
	return g.Steepest().High < limit && !slices.ContainsFunc(g.Trends, mayGrow)
}

// IsCounted reports whether a series has counts of the unfinished messages. It has none if the run did not see when
// messages ended.
func IsCounted(s *result.Series) bool {
	return slices.ContainsFunc(s.Numbers[result.UnfinishedColumn], func(n float64) bool { return !math.IsNaN(n) })
}
