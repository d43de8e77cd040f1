package validate

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/broker"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Priorities warns where the broker does not heed the priorities of load.classes. limits may be nil.
func (f *Findings) Priorities(res *result.Result, p *profile.Profile, limits *broker.Limits) {
	if !p.Load.HasPriorities() {
		return
	}
	levels := priorityLevelsOf(res, p, limits)
	if groups := levels.sharing(&p.Load); len(groups) > 0 {
		f.Warn(result.CodePriorityIgnored, "%s, so these classes share a priority: %s", levels.why, strings.Join(groups, ", ")).
			WithFix("%s", levels.fix)
	}
	if !p.Service.Configured() && !p.Topology.RetriesByCopy() {
		f.Warn(result.CodePriorityIgnored, "retries ignore priorities, because topology.strategy %s publishes no copy", p.Topology.Strategy).
			WithFix("use %s to keep them", profile.StrategyTTLTiers)
	}
}

// highestNormal is the highest priority on the lower of the two levels of a quorum queue, in RabbitMQ 4.0 to 4.2.
const highestNormal = 4

// LateRetries warns if priorities hold back retries in tiers that are quorum queues. In RabbitMQ 4.0 to 4.2, such a queue
// expires only the message that it would deliver next (expire_msgs in rabbit_fifo.erl).
func (f *Findings) LateRetries(res *result.Result, p *profile.Profile, hasQuorumTier bool) {
	version := res.Environment.Broker.Version
	var major, minor int
	_, _ = fmt.Sscanf(version, "%d.%d", &major, &minor) // an unknown version is 0
	hasTwoLevels := hasQuorumTier && major == 4 && minor < 3

	var retriesNormal, retriesHigh bool
	for i, c := range p.Load.Classes {
		if class := res.Classes[c.Name]; class == nil || result.OrZero(class.Messages.RetriesScheduled) == 0 {
			continue
		}
		retriesNormal = retriesNormal || p.Load.PriorityOf(i) <= highestNormal
		retriesHigh = retriesHigh || p.Load.PriorityOf(i) > highestNormal
	}

	if hasTwoLevels && retriesNormal && retriesHigh {
		f.Warn(result.CodeLateRetries, "priorities can hold retries in their tier far beyond its delay").
			WithWhy("a quorum queue of RabbitMQ %s expires only its next message, so a young one with a priority above %d blocks the others", version, highestNormal).
			WithFix("use RabbitMQ 4.3, or classic queues for the tiers")
	}
}

// priorityLevels is how a queue ranks priorities.
type priorityLevels struct {
	levelOf  func(priority int) int
	why, fix string // if it has fewer levels than a profile may have
}

// priorityLevelsOf follows rabbitmq.com/docs/priority, in each version.
func priorityLevelsOf(res *result.Result, p *profile.Profile, limits *broker.Limits) priorityLevels {
	version := res.Environment.Broker.Version
	var major, minor int
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	isQuorum := limits != nil || (!p.Service.Configured() && p.Topology.QueueType == profile.QueueQuorum)
	hasAllLevels := major > 4 || (major == 4 && minor >= 3)
	switch {
	case limits != nil && limits.ClassicMaxPriority != nil:
		highest := *limits.ClassicMaxPriority
		why := fmt.Sprintf("the classic work queue has x-max-priority %d", highest)
		if highest == 0 {
			why = "the classic work queue has no x-max-priority"
		}
		return priorityLevels{func(n int) int { return min(n, highest) }, why, fmt.Sprintf("declare it with x-max-priority %d", p.Load.HighestPriority())}
	case err != nil || !isQuorum || hasAllLevels:
		return priorityLevels{levelOf: func(n int) int { return n }}
	case major == 4:
		return priorityLevels{
			func(n int) int { return min(1, n/(highestNormal+1)) },
			"a quorum queue of RabbitMQ " + version + " has two levels, up to 4 and above", "use RabbitMQ 4.3, or a classic queue",
		}
	default:
		return priorityLevels{func(int) int { return 0 }, "a quorum queue of RabbitMQ " + version + " has no priorities", "use RabbitMQ 4.3, or a classic queue"}
	}
}

// sharing names the classes of each level that has several priorities.
func (levels priorityLevels) sharing(l *profile.Load) (groups []string) {
	for level := l.HighestPriority(); level >= 0; level-- {
		var names []string
		var priorities []int
		for i, c := range l.Classes {
			if levels.levelOf(l.PriorityOf(i)) == level {
				names = append(names, c.Name)
				priorities = append(priorities, l.PriorityOf(i))
			}
		}
		if len(slices.Compact(priorities)) > 1 {
			groups = append(groups, strings.Join(names, " and "))
		}
	}
	return groups
}
