package workermodel

import (
	"fmt"
	"slices"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file says what the runs and the simulation do not vouch for.

// Untested returns why a model's forecast cannot prove that its settings are enough, the gravest reason first.
func Untested(m *Model, f *Forecast) ([]model.Doubt, error) {
	doubts := Unmodelled(m, f)
	rate, err := UntestedRate(m)
	if rate > 0 {
		doubts = append(doubts, model.Doubt{Kind: model.UntestedRate, Needed: rate, Seen: m.Calibration.MaxRate})
	}
	return doubts, err
}

// Unmodelled is Untested without the rate of the servers.
func Unmodelled(m *Model, f *Forecast) (doubts []model.Doubt) {
	for _, t := range m.Scenario.SLOs {
		if name, _ := result.SplitClass(t.Path); model.HasTooFewSamples(t, f.Result) {
			count := result.OrZero(model.NumberAt(f.Result, result.ClassPath(name, "latency_seconds.sojourn.count")))
			doubts = append(doubts, model.Doubt{Kind: model.RareClass, Names: []string{name, t.Text}, Seen: count})
		}
	}
	if ignored := Ignored(m, f); len(ignored) > 0 {
		doubts = append(doubts, model.Doubt{Kind: model.IgnoredSettings, Names: ignored})
	}
	return append(doubts, untriedDesign(m.Calibration, m.Profile)...)
}

// Ignored returns the settings and the faults that a forecast does not have.
func Ignored(m *Model, f *Forecast) []string {
	return slices.Concat(f.Missing, model.IgnoredKeys(m.Profile, m.Calibration.MeasuredProfile))
}

// untriedDesign returns the classes, queues or priorities of a profile that no run had.
func untriedDesign(c *Calibration, p *profile.Profile) (doubts []model.Doubt) {
	classesOf := func(p *profile.Profile) []string { return slices.Sorted(slices.Values(p.Load.ClassNames())) }
	hasSameClasses := false
	mostQueues := 1
	for _, t := range c.Throughputs {
		hasSameClasses = hasSameClasses || slices.Equal(classesOf(t.Profile), classesOf(p))
		mostQueues = max(mostQueues, t.Profile.Topology.TotalQueues())
	}

	if !hasSameClasses && len(p.Load.Classes) > 0 {
		doubts = append(doubts, model.Doubt{Kind: model.UntriedClasses, Names: p.Load.ClassNames()})
	}
	queues := p.Topology.TotalQueues()
	if hasRepeatedQueues := queues > len(p.Topology.Queues); hasRepeatedQueues && queues > mostQueues {
		doubts = append(doubts, model.Doubt{Kind: model.UntriedQueues, Needed: float64(queues), Seen: float64(mostQueues)})
	}
	if p.Load.HasPriorities() && p.Topology.QueueType == profile.QueueQuorum && !c.isSince43() {
		doubts = append(doubts, model.Doubt{Kind: model.FewPriorities, Names: []string{c.brokerVersion()}})
	}
	return doubts
}

func (c *Calibration) brokerVersion() string {
	if len(c.Throughputs) == 0 {
		return ""
	}
	return c.Throughputs[0].Result.Environment.Broker.Version
}

// isSince43 reports whether the runs were on RabbitMQ 4.3 or later. An unknown version counts as the latest.
func (c *Calibration) isSince43() bool {
	var major, minor int
	_, err := fmt.Sscanf(c.brokerVersion(), "%d.%d", &major, &minor)
	return err != nil || slices.Compare([]int{major, minor}, []int{4, 3}) >= 0
}

// UntestedRate returns the messages per second that one broker and database must carry, if no run has shown that they can.
// Otherwise it returns 0.
func UntestedRate(m *Model) (float64, error) {
	c := m.Calibration
	queues := float64(m.Scenario.Queues)
	rate := peakRate(m) * queues
	switch {
	case c.Ceiling > 0: // the simulation had the limit of the servers, or a lower one
		return 0, nil
	case m.Scenario.Outage == 0 && c.IsUntestedRate(rate):
		return rate, nil
	case m.Scenario.Outage == 0:
		return 0, nil
	}

	// Catching up after an outage takes more than the load itself, so simulate it on slower servers.
	isEnough := func(rate float64, in model.Case) (bool, error) {
		capped := c.CappedAtMaxRate()
		capped.Ceiling = rate / queues
		v, _, err := Judge(m.copyWith(capped, m.Profile), in)
		return err == nil && v.IsMet(), err
	}
	if !c.IsUntestedRate(rate) && c.MaxRate > m.Profile.Load.Rate*queues {
		if holds, err := isEnough(c.MaxRate, model.Final); holds || err != nil {
			return 0, err
		}
	}

	const reserve = 1.5 // a plan on such servers keeps its margin
	most := m.Capacity() / float64(m.Stacks)
	for rate = max(rate, c.MaxRate); rate < most; rate *= reserve {
		holds, err := isEnough(rate, model.Typical)
		if err != nil {
			return 0, err
		}
		if holds {
			break
		}
	}
	return reserve * min(rate, most), nil
}
