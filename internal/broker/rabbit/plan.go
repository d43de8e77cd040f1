package rabbit

import (
	"fmt"
	"slices"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// Plan implements admin.Broker.
func (*Broker) Plan(version string, s topology.Settings) (*topology.Plan, error) {
	if err := checkSettings(&s, version); err != nil {
		return nil, err
	}
	s.BrokerMajor, _, _ = MajorMinor(version)
	return topology.Build(s)
}

// requirement is a setting that not every RabbitMQ has.
type requirement struct {
	what    string
	since   [3]int // the first version that takes it
	wanted  func(*topology.Settings) bool
	instead string
}

// settingsSince lists them. delayed-retry: 4.3.0 refuses its keys, and older ones ignore them (ran, 3.10.8). consumer-timeout: 3.10.8
// refuses the key; a queue has had it since 3.12 (RabbitMQ's guide to consumers).
var settingsSince = [...]requirement{
	{
		"topology.strategy delayed-retry", [3]int{4, 3, 1},
		func(s *topology.Settings) bool { return s.Strategy == topology.DelayedRetry },
		"set another strategy, such as ttl-tiers",
	},
	{
		"topology.consumer_timeout", [3]int{3, 12, 0},
		func(s *topology.Settings) bool { return s.ConsumerTimeout > 0 },
		"leave it out, and the broker's own limit counts",
	},
}

// checkSettings refuses what a version does not have.
func checkSettings(s *topology.Settings, text string) error {
	var version [3]int
	known, _ := fmt.Sscanf(text, "%d.%d.%d", &version[0], &version[1], &version[2])
	for _, r := range settingsSince {
		if r.wanted(s) && (known < 3 || slices.Compare(version[:], r.since[:]) < 0) {
			return fmt.Errorf("%s: %w: it needs RabbitMQ %d.%d.%d or later, and this one is %s; %s",
				r.what, broker.ErrUnavailable, r.since[0], r.since[1], r.since[2], text, r.instead)
		}
	}
	if s.ConsumerTimeout > 0 && s.QueueType == topology.Classic && known == 3 && slices.Compare(version[:], quorumTimeoutsOnly[:]) >= 0 {
		return fmt.Errorf("topology.consumer_timeout: %w: RabbitMQ %s has it for quorum queues only, and topology.queue_type is %s; leave it out, or set the type to %s",
			broker.ErrUnavailable, text, topology.Classic, topology.Quorum)
	}
	return nil
}

// quorumTimeoutsOnly is the version in which the consumer timeout moved from the channel, which knew no type of queue, to the quorum
// queue (RabbitMQ's guide to consumers).
var quorumTimeoutsOnly = [3]int{4, 3, 0}
