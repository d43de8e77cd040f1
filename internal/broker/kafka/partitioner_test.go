package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

func TestEvenPartitioner(t *testing.T) {
	t.Parallel()
	for want, key := range map[[4]int][]byte{{25, 25, 25, 25}: nil, {100, 0, 0, 0}: []byte("21")} {
		topic := evenPartitioner{}.ForTopic("orders")
		var got [4]int
		for range 100 {
			got[topic.Partition(&kgo.Record{Key: key}, len(got))]++
		}
		if got != want {
			t.Errorf("key %q: the partitions got %v, want %v", key, got, want)
		}
	}
}

func TestEvenPartitioner_isWhatAPlanSimulates(t *testing.T) {
	t.Parallel()
	factory := &publish.Factory{Base: event.NewClock(), Size: random.Fixed(512), CountMin: 1, CountMax: 1}
	simulated := settings.Partition(&profile.Load{})
	topic := evenPartitioner{}.ForTopic("orders")
	for seq := int64(0); seq < 1e9; seq = 1 + seq*5/4 {
		var m broker.Message
		factory.Head(&m, seq, 0, 0)
		if got, want := simulated(seq, 997), topic.Partition(&kgo.Record{Key: []byte(m.Key)}, 997); got != want {
			t.Errorf("key %q: a plan has partition %d, and a run %d", m.Key, got, want)
		}
	}
}
