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

// Read returns the unfinished records of the queues. It implements admin.Namespace. Consuming does
// not remove or hide records, so all of them can be read. If messages of a user's service are
// missing, Read checks whether the service wrote to a topic that the profile does not name.
func (ns *namespace) Read(ctx context.Context, queues []string, missing func(map[string][]admin.Stored) bool) (admin.Contents, error) {
	contents, err := ns.read(ctx, queues)
	if l := ns.driver.scope.layout; err == nil && l != nil && l.plan.Hosted && missing(contents.Found) {
		err = ns.checkUnnamedTopics(ctx)
	}
	return contents, err
}

func (ns *namespace) read(ctx context.Context, queues []string) (admin.Contents, error) {
	a := &audit{idPlace: ns.driver.config.ID, found: map[string][]admin.Stored{}, queueNames: map[string]string{}, pending: map[string]map[int32]*backlog{}}
	from := map[string]map[int32]kgo.Offset{}
	for _, name := range queues {
		_, q, err := ns.driver.scope.queue(ctx, ns.driver, name)
		if err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		partitions, err := ns.client.backlogs(ctx, q)
		if err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		a.queueNames[q.topic], a.found[name] = name, nil
		a.pending[q.topic], from[q.topic] = map[int32]*backlog{}, map[int32]kgo.Offset{}
		for _, b := range partitions {
			if b.from < b.to {
				a.pending[q.topic][b.partition], from[q.topic][b.partition] = &b, kgo.NewOffset().At(b.from)
				a.remaining++
			}
		}
	}
	if a.remaining == 0 {
		return admin.Contents{Found: a.found}, nil
	}
	reader, err := ns.driver.connect(ctx, "spillway-audit", kgo.ConsumePartitions(from), kgo.FetchMaxWait(fetchMaxWait), kgo.KeepControlRecords())
	if err != nil {
		return admin.Contents{}, fmt.Errorf("audit: %w", err)
	}
	defer reader.close()
	for a.remaining > 0 {
		fetched := reader.PollFetches(ctx)
		if err := fetched.Err(); err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		fetched.EachRecord(a.add)
	}
	return admin.Contents{Found: a.found}, nil
}

// audit is the state of one read of several queues.
type audit struct {
	queueNames map[string]string             // queue name by topic
	pending    map[string]map[int32]*backlog // offsets to read, by topic and partition
	idPlace    *envelope.IDPlace
	remaining  int // partitions not yet read to their end
	found      map[string][]admin.Stored
	run        string // last run id, shared among records to save memory
}

// add records a message unless it is finished.
func (a *audit) add(m *kgo.Record) {
	b := a.pending[m.Topic][m.Partition]
	if m.Offset >= b.to { // produced after the audit started
		return
	}
	if m.Offset == b.to-1 {
		a.remaining--
	}
	if done, _ := b.meta.lookup(m.Offset); done || m.Attrs.IsControl() {
		return
	}
	var parser envelope.HeaderReader
	for _, h := range m.Headers {
		parser.Parse(h.Key, string(h.Value))
	}
	id := broker.FindID(a.idPlace, func(name string) string { return lastHeader(m, name) }, m.Value)
	h := parser.Headers()
	if h.Run != a.run {
		a.run = h.Run
	}
	name := a.queueNames[m.Topic]
	a.found[name] = append(a.found[name], admin.Stored{Seq: h.Seq, Run: a.run, MessageID: id})
}

// lastHeader returns the last value of a header, as Kafka clients do, or "" if it is absent.
func lastHeader(m *kgo.Record, name string) string {
	for _, h := range slices.Backward(m.Headers) {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}
