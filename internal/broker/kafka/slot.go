package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
)

// slot is the place of one in-flight message in a publisher's window, with the buffers for its
// record. The next message reuses them, so that a publish does not allocate.
type slot struct {
	recordWriter
	record      *kgo.Record
	promise     func(*kgo.Record, error) // callback that franz-go calls with the produce result
	token       uint64
	publishedAt time.Time // time of the publish; zero while the slot is free
}

func (s *slot) inUse() bool { return !s.publishedAt.IsZero() }

// pack writes a message into the slot's record.
func (s *slot) pack(topic string, m *broker.Message) *kgo.Record {
	s.writeRecord(s.record, topic, m)
	return s.record
}

// maxSlotBytes is the largest buffer that a free slot retains.
const maxSlotBytes = 16 << 10

// reset frees the slot. Its buffers are reused only after a confirm, when franz-go is certain not
// to read them again.
func (s *slot) reset(confirmed bool) {
	s.publishedAt = time.Time{}
	if !confirmed || cap(s.bytes) > maxSlotBytes {
		s.recordWriter, s.record = recordWriter{}, &kgo.Record{}
	}
}
