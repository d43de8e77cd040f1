package unfinished

import (
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// class is a message class that has a share of the load.
type class struct {
	name        string
	share, rate float64
	unfinished  samples
}

func (l *load) classes() (all []class) {
	for i, share := range l.profile.Load.ClassFractions() {
		name := l.profile.Load.Classes[i].Name
		if share > 0 {
			all = append(all, class{name, share, share * l.rate, l.samples(result.ClassPath(name, result.UnfinishedColumn))})
		}
	}
	return all
}

// minClassBacklog is the fewest messages by which the backlog of a class must grow. Fewer often queue up for a while
// although its handlers have time to spare.
const minClassBacklog = 5

// classTrend returns the growth of a class. Its messages are drawn at random, so a run may have had more of them than
// its share. The growth is therefore certain only as far as the class was also finished more slowly than its rate.
func (l *load) classTrend(c class) Trend {
	latencyColumn := result.ClassPath(c.name, "sojourn_p99_seconds")
	growth := l.growthOf(backlog{counts: c.unfinished, rate: c.rate, latencyColumn: latencyColumn, minGrown: minClassBacklog})
	if capacity, isKnown := l.capacityOf(c); isKnown {
		growth.Low = min(growth.Low, 1-capacity/c.rate)
	}
	return Trend{Interval: growth, Class: c.name}
}

// capacityOf returns the rate at which a class was applied while some of its messages waited.
func (l *load) capacityOf(c class) (rate float64, isKnown bool) {
	applied := l.samples(result.ClassPath(c.name, "applied"))
	counts := c.unfinished
	if !slices.Equal(applied.times, counts.times) {
		return 0, false
	}

	var messages, seconds float64
	for i := 1; i < len(counts.times); i++ {
		if min(counts.values[i-1], counts.values[i]) > 0 {
			messages += applied.values[i]
			seconds += counts.times[i] - counts.times[i-1]
		}
	}
	return messages / seconds, seconds > 0
}

// The numbers of its messages from which a run shows whether a class keeps up.
const (
	// busyClassMessages show an overload of a tenth in most runs.
	busyClassMessages = 150
	// idleClassMessages suffice for a class that hardly waits.
	idleClassMessages = 30
	// idleBacklog is the mean backlog of such a class, as a share of the square root of its messages. At full capacity,
	// random arrivals queue up like a reflected random walk, for which that share is 0.53.
	idleBacklog = 0.1
)

// RareClass is a class of which a run had too few messages to show that it keeps up.
type RareClass struct {
	Name     string
	Share    float64 // of the load
	Waits    bool    // it showed signs of a backlog
	Messages float64 // that a run needs of it
}

// RareClasses returns the classes that were too rare in a run of p at a rate. It returns none unless IsCounted.
func RareClasses(p *profile.Profile, s *result.Series, rate float64) (rare []RareClass) {
	l := load{profile: p, series: s, rate: rate}
	if !IsCounted(s) {
		return nil
	}

	for _, c := range l.classes() {
		messages := c.rate * float64(len(c.unfinished.values))
		waits := messages > 0 && stats.Mean(c.unfinished.values) > idleBacklog*math.Sqrt(messages)
		needed := float64(idleClassMessages)
		if waits {
			needed = busyClassMessages
		}
		if messages < needed {
			rare = append(rare, RareClass{Name: c.name, Share: c.share, Waits: waits, Messages: needed})
		}
	}
	return rare
}
