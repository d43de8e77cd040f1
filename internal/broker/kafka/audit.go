package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
)

// Read returns the unfinished records of the queues. It implements admin.Namespace. Consuming does
// not remove or hide records, so all of them can be read. If messages of a user's service are
// missing, Read looks for them in open transactions and in other topics.
func (ns *namespace) Read(ctx context.Context, queues []string, missing func(map[string][]admin.Stored) bool) (admin.Contents, error) {
	a := &audit{idPlace: ns.driver.config.ID, found: map[string][]admin.Stored{}, queueNames: map[string]string{}}
	s := newScan(a.add)
	hosted := false
	for _, name := range queues {
		l, q, err := ns.driver.scope.queue(ctx, ns.driver, name)
		if err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		partitions, err := ns.client.backlogs(ctx, q)
		if err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		a.queueNames[q.topic] = name
		a.found[name] = nil
		hosted = l.plan.Hosted
		for _, b := range partitions {
			s.include(q.topic, b)
		}
	}
	if err := s.run(ctx, ns.driver); err != nil {
		return admin.Contents{}, fmt.Errorf("audit: %w", err)
	}
	contents := admin.Contents{Found: a.found}
	if !hosted {
		return contents, nil
	}
	if !missing(a.found) {
		admin.LearnOutputs(ctx, ns.Scope(), ns.outputs, ns.searchTopics)
		return contents, nil
	}
	if open := slices.Collect(maps.Keys(s.open)); len(open) > 0 {
		return contents, fmt.Errorf("%w: a transaction in %s is still open; make the service commit or abort it before it exits", admin.ErrIncomplete, a.queueNames[open[0].topic])
	}
	return admin.FindStrays(ctx, ns.Scope(), contents, ns.outputs, ns.searchTopics)
}

// audit is the state of one read of several queues.
type audit struct {
	queueNames map[string]string // queue name by topic
	idPlace    *envelope.IDPlace
	found      map[string][]admin.Stored
	run        string // last run id, shared among records to save memory
}

// add records a message unless it is finished.
func (a *audit) add(m *kgo.Record, b *backlog) {
	if done, _ := b.meta.lookup(m.Offset); done {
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
