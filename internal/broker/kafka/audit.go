package kafka

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
)

// Read implements admin.Site. Records stay where they are, whoever has read them, so everything can be read.
func (s *site) Read(ctx context.Context, queues []string, missing func(map[string][]admin.Stored) bool) (admin.Contents, error) {
	contents, err := s.read(ctx, queues)
	if l := s.driver.scope.layout; err == nil && l != nil && l.plan.Hosted && missing(contents.Found) {
		err = s.checkUnnamedTopics(ctx)
	}
	return contents, err
}

func (s *site) read(ctx context.Context, queues []string) (admin.Contents, error) {
	r := &audit{id: s.driver.config.ID, found: map[string][]admin.Stored{}, names: map[string]string{}, left: map[string]map[int32]*lying{}}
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
	reader, err := s.driver.connect(ctx, "spillway-audit", kgo.ConsumePartitions(from), kgo.FetchMaxWait(fetchWait), kgo.KeepControlRecords())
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
	id    *envelope.IDPlace
	parts int // partitions that are not read to their end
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
	if done, _ := of.left.about(m.Offset); done || m.Attrs.IsControl() {
		return
	}
	var known envelope.HeaderReader
	for _, h := range m.Headers {
		known.Parse(h.Key, string(h.Value))
	}
	id := broker.FindID(r.id, func(name string) string { return lastHeader(m, name) }, m.Value)
	h := known.Headers()
	if h.Run != r.run {
		r.run = h.Run
	}
	name := r.names[m.Topic]
	r.found[name] = append(r.found[name], admin.Stored{Seq: h.Seq, Run: r.run, MessageID: id})
}

// lastHeader returns the last value of a header, as Kafka's clients do; "" for none.
func lastHeader(m *kgo.Record, name string) string {
	for _, h := range slices.Backward(m.Headers) {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}
