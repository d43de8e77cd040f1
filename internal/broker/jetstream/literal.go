package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
)

// This file reads the queues of a literal plan. Their streams may be the service's own, with any
// retention, without direct gets, and with other subjects.

// literal returns the layout if this process has provisioned a literal plan, and otherwise nil.
func (ns *namespace) literal() *layout {
	if ns.service == nil || ns.driver.scope.layout.plan.Literal == nil {
		return nil
	}
	return ns.driver.scope.layout
}

func (ns *namespace) openStream(ctx context.Context, name string) (jetstream.Stream, error) {
	c, api, err := ns.client.open(ctx)
	if err != nil {
		return nil, err
	}
	stream, err := openStream(ctx, c, api, name)
	return stream, apiError(c, fmt.Sprintf("get info of stream %q", name), err)
}

// workConsumers returns the consumers by which the service gets the run's messages, the one with the
// largest backlog first. The error wraps admin.ErrNotFound if there has never been one.
func (ns *namespace) workConsumers(ctx context.Context) ([]*jetstream.ConsumerInfo, error) {
	if err := ns.service.watch(ctx, ""); err != nil {
		return nil, err
	}
	l := ns.literal()
	stream, err := ns.openStream(ctx, l.queues[l.plan.Work].stream)
	if err != nil {
		return nil, err
	}
	var existing []*jetstream.ConsumerInfo
	subjects, listed := l.workSubjects(), stream.ListConsumers(ctx)
	for info := range listed.Info() {
		if slices.ContainsFunc(subjects, func(subject string) bool { return receives(info, subject) }) {
			existing = append(existing, info)
		}
	}
	if err := listed.Err(); err != nil {
		return nil, fmt.Errorf("list consumers: %w", err)
	}
	isUnclusteredDurable := len(existing) > 0 && existing[0].Cluster == nil && existing[0].Config.Durable != ""
	if isUnclusteredDurable && stream.CachedInfo().Config.Replicas > 1 {
		return nil, errNotLeader // see checkUnreplicated
	}
	slices.SortStableFunc(existing, func(a, b *jetstream.ConsumerInfo) int { return backlog(b) - backlog(a) })
	used := ns.service.follow(existing)
	if len(used) == 0 {
		return nil, fmt.Errorf("consumer of queue %q: %w", l.plan.Work, admin.ErrNotFound)
	}
	return used, nil
}

func backlog(info *jetstream.ConsumerInfo) int { return int(info.NumPending) + info.NumAckPending }

func (ns *namespace) literalDepth(ctx context.Context, name string) (depth admin.Depth, err error) {
	l := ns.literal()
	if name == l.plan.Work {
		consumers, err := ns.workConsumers(ctx)
		for _, info := range consumers {
			depth.Ready += backlog(info)
			if attached(info) {
				depth.Consumers += max(1, info.NumWaiting)
			}
		}
		return depth, err
	}
	parking := l.queues[l.plan.Parking]
	_, counts, err := ns.countBySubject(ctx, parking.stream, parking.filters[0])
	for _, n := range counts {
		depth.Ready += int(n)
	}
	return depth, err
}

func (ns *namespace) countBySubject(ctx context.Context, name, filter string) (jetstream.Stream, map[string]uint64, error) {
	stream, err := ns.openStream(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	info, err := stream.Info(ctx, jetstream.WithSubjectFilter(filter))
	if err != nil {
		return nil, nil, fmt.Errorf("list subjects of stream %q: %w", name, err)
	}
	return stream, info.State.Subjects, nil
}

// readLiteral implements Read.
func (ns *namespace) readLiteral(ctx context.Context, queues []string, missing func(map[string][]admin.Stored) bool) (admin.Contents, error) {
	l, contents := ns.literal(), admin.Contents{Found: map[string][]admin.Stored{}}
	var consumers []*jetstream.ConsumerInfo
	for _, name := range queues {
		q := l.queues[name]
		stream, err := ns.openStream(ctx, q.stream)
		switch {
		case err != nil:
		case name == l.plan.Work:
			if consumers, err = ns.workConsumers(ctx); err == nil {
				err = ns.readWork(ctx, stream, consumers, &contents)
			}
		default:
			err = eachMessage(ctx, stream, q.filters[0], nil, func(m *jetstream.RawStreamMsg) { contents.Found[name] = append(contents.Found[name], ns.stored(m)) })
		}
		if err != nil && !errors.Is(err, admin.ErrNotFound) { // a stream in memory ends with its server, and holds nothing
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
	}
	switch {
	case contents.Unreadable > 0:
		return contents, fmt.Errorf("%w: %d messages are unacked, but after a restart a stream with limits does not tell which", admin.ErrIncomplete, contents.Unreadable)
	case missing == nil || !missing(contents.Found):
		return contents, nil
	}
	return admin.FindStrays(ctx, ns.Scope(), contents, ns.outputs, func(ctx context.Context, strays *admin.Strays) error {
		return ns.searchSubjects(ctx, consumers, strays)
	})
}

// readWork adds the messages that a consumer has not settled. If acks were missed, so that more of
// them seem unacked than are, it adds only the number of the unacked ones.
func (ns *namespace) readWork(ctx context.Context, stream jetstream.Stream, consumers []*jetstream.ConsumerInfo, contents *admin.Contents) error {
	if err := ns.service.awaitAcks(ctx); err != nil {
		return err
	}
	retention := stream.CachedInfo().Config.Retention
	owing := func(seq uint64, subject string) int {
		return slices.IndexFunc(consumers, func(info *jetstream.ConsumerInfo) bool {
			return (subject == "" || receives(info, subject)) && !ns.service.settled(info, retention, seq)
		})
	}
	l := ns.literal()
	var undelivered []admin.Stored
	unackedOf := make([][]admin.Stored, len(consumers))
	sequencesOf := make([][]uint64, len(consumers))
	err := eachMessage(ctx, stream, ">", func(seq uint64) bool { return owing(seq, "") < 0 }, func(m *jetstream.RawStreamMsg) {
		switch i := owing(m.Sequence, m.Subject); {
		case i < 0 || matches(l.queues[l.plan.Parking].filters[0], m.Subject):
		case m.Sequence > consumers[i].Delivered.Stream:
			undelivered = append(undelivered, ns.stored(m))
		default:
			unackedOf[i] = append(unackedOf[i], ns.stored(m))
			sequencesOf[i] = append(sequencesOf[i], m.Sequence)
		}
	})
	pending := 0
	for i, info := range consumers {
		pending += info.NumAckPending
		if keepsNoAcked := retention == jetstream.WorkQueuePolicy; keepsNoAcked || !ns.service.hasMissedAcks() {
			ns.markGivenUp(info, unackedOf[i], sequencesOf[i])
		}
	}
	unacked := slices.Concat(unackedOf...)
	if retention == jetstream.LimitsPolicy && len(unacked) > pending && ns.service.hasMissedAcks() {
		unacked, contents.Unreadable = nil, int64(pending)
	}
	contents.Found[l.plan.Work] = append(unacked, undelivered...)
	return err
}

func (ns *namespace) stored(m *jetstream.RawStreamMsg) admin.Stored {
	return admin.Stored{Seq: envelope.NoSeq, MessageID: storedID(ns.driver.config.ID, m.Header, m.Data)}
}

// eachMessage visits the messages that match a filter, oldest first, with one request each. skip, which
// may be nil, spares the requests for some sequences.
func eachMessage(ctx context.Context, stream jetstream.Stream, filter string, skip func(seq uint64) bool, visit func(*jetstream.RawStreamMsg)) error {
	info := stream.CachedInfo()
	for seq := max(1, info.State.FirstSeq); seq <= info.State.LastSeq; seq++ {
		if skip != nil && skip(seq) {
			continue
		}
		m, err := stream.GetMsg(ctx, seq, jetstream.WithGetMsgSubject(filter))
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			break
		}
		if err != nil {
			return fmt.Errorf("read stream %q: %w", info.Config.Name, err)
		}
		visit(m)
		seq = m.Sequence
	}
	return nil
}

// searchSubjects reads all subjects of the server but those of the plan. Key-value buckets are left
// out, as in mayHoldStrays.
func (ns *namespace) searchSubjects(ctx context.Context, consumers []*jetstream.ConsumerInfo, strays *admin.Strays) error {
	c, api, err := ns.client.open(ctx)
	if err != nil {
		return err
	}
	names, err := streamNames(ctx, c, api)
	l := ns.literal()
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "KV_") }) {
		stream, subjects, err := ns.countBySubject(ctx, name, ">")
		if err != nil {
			return err
		}
		for subject := range subjects {
			isWork := func(info *jetstream.ConsumerInfo) bool { return info.Stream == name && receives(info, subject) }
			if slices.ContainsFunc(consumers, isWork) || matches(l.queues[l.plan.Parking].filters[0], subject) {
				continue
			}
			if err := eachMessage(ctx, stream, subject, nil, func(m *jetstream.RawStreamMsg) { strays.Add("stream "+name, true, partsOf(m)...) }); err != nil {
				return err
			}
		}
	}
	return err
}
