package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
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
