package jetstream

import (
	"context"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

var _ admin.Limited = (*namespace)(nil)

// Limits implements admin.Limited.
func (ns *namespace) Limits(ctx context.Context, name string) (broker.Limits, error) {
	_, info, err := ns.consumerInfo(ctx, name)
	if err != nil {
		return broker.Limits{}, err
	}
	l := broker.Limits{MaxUnacked: max(0, info.Config.MaxAckPending), UnackedSpan: int(info.Delivered.Stream - info.AckFloor.Stream)}
	l.AtMax = l.MaxUnacked > 0 && info.NumAckPending >= l.MaxUnacked && info.NumPending > 0
	if info.Config.MaxDeliver > 0 {
		l.GivesUp = fmt.Sprint("MaxDeliver ", info.Config.MaxDeliver)
	}
	stream, err := ns.openStream(ctx, info.Stream)
	if err != nil {
		return broker.Limits{}, err
	}
	l.Drops = dropsOf(&stream.CachedInfo().Config)
	seesEachAck := ns.literal() != nil && info.Config.AckPolicy == jetstream.AckExplicitPolicy
	if len(l.Drops) > 0 && seesEachAck {
		l.Removed, err = ns.removed(ctx, stream, info)
	}
	return l, err
}

// CheckRead implements admin.Namespace.
func (ns *namespace) CheckRead(ctx context.Context, name string) error {
	q, info, err := ns.ownConsumerInfo(ctx, name)
	if err != nil {
		return err
	}

	limit := ""
	if info.Config.MaxDeliver > 0 {
		limit = fmt.Sprintf("MaxDeliver %d of consumer %q", info.Config.MaxDeliver, info.Name)
	}
	return admin.CheckUnlimited(&q.Queue, limit)
}

// dropsOf returns the limits at which a stream removes messages. With DiscardNew it refuses the publish instead, except
// at its age and, unless DiscardNewPerSubject is set, at its limit for one subject.
func dropsOf(c *jetstream.StreamConfig) (drops []broker.Drop) {
	discardsOld := c.Discard == jetstream.DiscardOld
	if c.MaxMsgs > 0 && discardsOld {
		drops = append(drops, broker.Drop{Setting: fmt.Sprint("MaxMsgs ", c.MaxMsgs), Messages: c.MaxMsgs})
	}
	if c.MaxBytes > 0 && discardsOld {
		drops = append(drops, broker.Drop{Setting: fmt.Sprint("MaxBytes ", c.MaxBytes), Bytes: c.MaxBytes})
	}
	if c.MaxMsgsPerSubject > 0 && !c.DiscardNewPerSubject {
		drops = append(drops, broker.Drop{Setting: fmt.Sprint("MaxMsgsPerSubject ", c.MaxMsgsPerSubject), Messages: c.MaxMsgsPerSubject})
	}
	if c.MaxAge > 0 {
		drops = append(drops, broker.Drop{Setting: fmt.Sprint("MaxAge ", c.MaxAge), Age: c.MaxAge})
	}
	return drops
}

// removed counts the messages that have left a stream without the consumer's ack. It returns nil if acks were missed.
func (ns *namespace) removed(ctx context.Context, stream jetstream.Stream, consumer *jetstream.ConsumerInfo) (*broker.Removed, error) {
	info, err := stream.Info(ctx, jetstream.WithDeletedDetails(true))
	if err == nil {
		err = ns.service.awaitAcks(ctx)
	}
	if err != nil || ns.service.hasMissedAcks() {
		return nil, err
	}
	state := &info.State
	deleted := slices.DeleteFunc(state.Deleted, func(seq uint64) bool { return seq < state.FirstSeq })
	return &broker.Removed{Unacked: ns.service.countUnacked(consumer, state.FirstSeq, deleted), Of: int64(state.LastSeq)}, nil
}

// markGivenUp marks the messages that have reached MaxDeliver. stored has, oldest first, the unacked messages that a
// consumer has delivered, and sequences their places in the stream. The server counts a message as pending until it
// gives it up, so the number is exact. Advisories tell which they are, and where those were missed, the oldest are taken.
func (ns *namespace) markGivenUp(consumer *jetstream.ConsumerInfo, stored []admin.Stored, sequences []uint64) {
	left := len(stored) - consumer.NumAckPending
	if consumer.Config.MaxDeliver <= 0 {
		return
	}
	for i, seq := range sequences {
		if ns.service.hasGivenUp(consumer, seq) {
			stored[i].GivenUp = true
			left--
		}
	}
	for i := 0; i < len(stored) && left > 0; i++ {
		if !stored[i].GivenUp {
			stored[i].GivenUp = true
			left--
		}
	}
}
