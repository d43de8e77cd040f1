package rabbit

import (
	"fmt"
	"slices"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// Plan builds the topology for the settings, after checking that this RabbitMQ version supports
// them. It implements admin.Broker.
func (*Broker) Plan(version string, s topology.Settings) (*topology.Plan, error) {
	if err := checkSettings(&s, version); err != nil {
		return nil, err
	}
	s.BrokerMajor, _, _ = MajorMinor(version)
	return topology.Build(s)
}

// requirement is a setting that needs a minimum RabbitMQ version.
type requirement struct {
	setting string
	since   [3]int // the first version that supports it
	usedBy  func(*topology.Settings) bool
	fix     string
}

// requirements lists the version-dependent settings. delayed-retry: 4.3.0 rejects its keys, and
// older versions ignore them (tested on 3.10.8). consumer-timeout: 3.10.8 rejects the key; it is a
// queue setting since 3.12 (RabbitMQ's consumer guide).
var requirements = [...]requirement{
	{
		"topology.strategy delayed-retry", [3]int{4, 3, 1},
		func(s *topology.Settings) bool { return s.Strategy == topology.DelayedRetry },
		"set another strategy, such as ttl-tiers",
	},
	{
		"topology.consumer_timeout", [3]int{3, 12, 0},
		func(s *topology.Settings) bool { return s.ConsumerTimeout > 0 },
		"remove it to use the broker's own timeout",
	},
}

// checkSettings rejects settings that a version does not support.
func checkSettings(s *topology.Settings, versionText string) error {
	var version [3]int
	parsedParts, _ := fmt.Sscanf(versionText, "%d.%d.%d", &version[0], &version[1], &version[2])
	for _, r := range requirements {
		if r.usedBy(s) && (parsedParts < 3 || slices.Compare(version[:], r.since[:]) < 0) {
			return fmt.Errorf("%s: %w: it needs RabbitMQ %d.%d.%d or later, and this one is %s; %s",
				r.setting, broker.ErrUnavailable, r.since[0], r.since[1], r.since[2], versionText, r.fix)
		}
	}

	limitsTimeoutToQuorum := parsedParts == 3 && slices.Compare(version[:], quorumOnlyTimeoutSince[:]) >= 0
	if s.ConsumerTimeout > 0 && s.QueueType == topology.Classic && limitsTimeoutToQuorum {
		return fmt.Errorf("topology.consumer_timeout: %w: RabbitMQ %s supports it for quorum queues only, and topology.queue_type is %s; remove it, or set the type to %s",
			broker.ErrUnavailable, versionText, topology.Classic, topology.Quorum)
	}
	return nil
}

// quorumOnlyTimeoutSince is the first version in which only quorum queues have a consumer timeout.
// Before it, the channel enforced the timeout for all queue types (RabbitMQ's consumer guide).
var quorumOnlyTimeoutSince = [3]int{4, 3, 0}
