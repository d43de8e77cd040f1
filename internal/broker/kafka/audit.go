package kafka

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
)

// Read implements admin.Site. Records stay where they are, whoever has read them, so everything can be read, and nobody needs to be asked what is missing.
func (s *site) Read(ctx context.Context, queues []string, _ func(map[string][]admin.Stored) bool) (admin.Contents, error) {
	r := &audit{found: map[string][]admin.Stored{}, names: map[string]string{}, left: map[string]map[int32]*lying{}}
	from := map[string]map[int32]kgo.Offset{}
	for _, name := range queues {
		_, q, err := s.driver.scope.queue(ctx, s.driver, name)
		if err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		all, err := s.client.lyingIn(ctx, q)
		if err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		r.names[q.topic], r.found[name] = name, nil
		r.left[q.topic], from[q.topic] = map[int32]*lying{}, map[int32]kgo.Offset{}
		for _, one := range all {
			if one.from < one.to {
				r.left[q.topic][one.number], from[q.topic][one.number] = &one, kgo.NewOffset().At(one.from)
				r.parts++
			}
		}
	}
	if r.parts == 0 {
		return admin.Contents{Found: r.found}, nil
	}
	reader, err := s.driver.connect(ctx, "spillway-audit", kgo.ConsumePartitions(from), kgo.FetchMaxWait(fetchWait))
	if err != nil {
		return admin.Contents{}, fmt.Errorf("audit: %w", err)
	}
	defer reader.close()
	for r.parts > 0 {
		fetched := reader.PollFetches(ctx)
		if err := fetched.Err(); err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		fetched.EachRecord(r.note)
	}
	return admin.Contents{Found: r.found}, nil
}

// audit is one reading of several queues.
type audit struct {
	names map[string]string           // of queues, by their topics
	left  map[string]map[int32]*lying // what is to be read, by topic and partition
	parts int                         // partitions that are not read to their end
	found map[string][]admin.Stored
	run   string // most messages are of one run: its id is kept once
}

// note notes a message, unless it is finished.
func (r *audit) note(m *kgo.Record) {
	of := r.left[m.Topic][m.Partition]
	if m.Offset >= of.to { // it came meanwhile
		return
	}
	if m.Offset == of.to-1 {
		r.parts--
	}
	if done, _ := of.left.about(m.Offset); done {
		return
	}
	var known envelope.HeaderReader
	id := ""
	for _, h := range m.Headers {
		if h.Key == broker.HeaderMessageID {
			id = string(h.Value)
			continue
		}
		known.Parse(h.Key, string(h.Value))
	}
	h := known.Headers()
	if h.Run != r.run {
		r.run = h.Run
	}
	name := r.names[m.Topic]
	r.found[name] = append(r.found[name], admin.Stored{Seq: h.Seq, Run: r.run, MessageID: id})
}
