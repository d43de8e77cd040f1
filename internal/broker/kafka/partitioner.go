package kafka

import "github.com/twmb/franz-go/pkg/kgo"

// evenPartitioner hashes keys as the Java client does, and sends records without a key to each partition in turn.
// Clients change the partition of such records only after a batch. A long run evens that out, but a short one would
// load a single consumer.
type evenPartitioner struct{}

// ForTopic implements kgo.Partitioner.
func (evenPartitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return &evenTopic{keyed: kgo.StickyKeyPartitioner(nil).ForTopic(topic), keyless: kgo.RoundRobinPartitioner().ForTopic(topic)}
}

type evenTopic struct{ keyed, keyless kgo.TopicPartitioner }

// RequiresConsistency implements kgo.TopicPartitioner.
func (*evenTopic) RequiresConsistency(r *kgo.Record) bool { return r.Key != nil }

// Partition implements kgo.TopicPartitioner.
func (t *evenTopic) Partition(r *kgo.Record, partitions int) int {
	if r.Key != nil {
		return t.keyed.Partition(r, partitions)
	}
	return t.keyless.Partition(r, partitions)
}
