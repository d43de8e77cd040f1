package jetstream

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
)

// Limits of one batched direct get. A batch may exceed auditBatchBytes by one message.
const (
	auditBatchMessages = 1000
	auditBatchBytes    = 8 << 20
)

// Read implements admin.Namespace. A message stays in its stream until it is acked, so all can be
// read, including those held by consumers. Streams are read from start to end, so a scheduled
// message that fires during the read is not missed: it is appended to its stream.
func (ns *namespace) Read(ctx context.Context, queues []string, missing func(map[string][]admin.Stored) bool) (admin.Contents, error) {
	if ns.literal() != nil {
		return ns.readLiteral(ctx, queues, missing)
	}
	c, api, err := ns.client.open(ctx)
	if err != nil {
		return admin.Contents{}, err
	}
	a := &audit{conn: c, scope: ns.Scope(), idPlace: ns.driver.config.ID, found: map[string][]admin.Stored{}, queueNames: map[string]string{}, ackFloors: map[string]uint64{}}
	a.sequences = map[string][]uint64{}
	var streams []string
	for _, name := range queues {
		_, q, err := ns.driver.scope.queue(ctx, c, name)
		if err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		if a.ackFloors[q.consumer], err = ackFloor(ctx, c, api, q); err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		a.queueNames[q.consumer], a.found[name] = name, nil
		if !slices.Contains(streams, q.stream) {
			streams = append(streams, q.stream)
		}
	}
	for _, stream := range streams {
		if err := a.read(ctx, stream); err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
	}
	if missing == nil {
		return admin.Contents{Found: a.found}, nil
	}
	return ns.finishAudit(ctx, a, api, missing)
}

// finishAudit marks the messages that the broker has given up, and looks further if some are missing.
func (ns *namespace) finishAudit(ctx context.Context, a *audit, api jetstream.JetStream, missing func(map[string][]admin.Stored) bool) (admin.Contents, error) {
	contents := admin.Contents{Found: a.found}
	if err := ns.markAllGivenUp(ctx, a); err != nil {
		return admin.Contents{}, fmt.Errorf("audit: %w", err)
	}
	if err := checkNoDiscard(ctx, a.conn, api, ns.Scope()); err != nil && missing(a.found) {
		return contents, err
	}
	if l := ns.driver.scope.layout; l != nil && l.plan.Hosted && missing(a.found) {
		return admin.FindStrays(ctx, ns.Scope(), contents, ns.outputs, ns.searchStreams)
	}
	return contents, nil
}

// markAllGivenUp calls markGivenUp for each queue in which the audit has found messages.
func (ns *namespace) markAllGivenUp(ctx context.Context, a *audit) error {
	for name, sequences := range a.sequences {
		_, info, err := ns.consumerInfo(ctx, name)
		if err != nil {
			return err
		}
		delivered, _ := slices.BinarySearch(sequences, info.Delivered.Stream+1)
		ns.markGivenUp(info, a.found[name][:delivered], sequences[:delivered])
	}
	return nil
}

// audit is the state of one read of several queues.
type audit struct {
	conn       *connection
	scope      string
	idPlace    *envelope.IDPlace
	queueNames map[string]string // queue name by its token in subjects, which is also the name of its consumer
	ackFloors  map[string]uint64 // result of ackFloor, by the same token
	found      map[string][]admin.Stored
	sequences  map[string][]uint64 // the place in its stream of each message in found
	run        string              // last run id, shared among messages to save memory
}

// read reads a stream with batched direct gets.
func (a *audit) read(ctx context.Context, stream string) error {
	inbox := nats.NewInbox()
	replies, err := a.conn.SubscribeSync(inbox)
	if err != nil {
		return err
	}
	defer replies.Unsubscribe() //nolint:errcheck // the connection has ended
	for next, more := uint64(1), true; more; {
		request := fmt.Appendf(nil, `{"seq":%d,"batch":%d,"max_bytes":%d,"next_by_subj":"%s.>"}`, next, auditBatchMessages, auditBatchBytes, a.scope)
		if err := a.conn.PublishRequest(jetstream.DefaultAPIPrefix+"DIRECT.GET."+stream, inbox, request); err != nil {
			return err
		}
		if next, more, err = a.readBatch(ctx, replies, next); err != nil {
			return fmt.Errorf("read stream %q: %w", stream, err)
		}
	}
	return nil
}

// readBatch records the messages of one batch and returns the next sequence. more is false at the
// end of the stream.
func (a *audit) readBatch(ctx context.Context, replies *nats.Subscription, from uint64) (next uint64, more bool, err error) {
	for next = from; ; {
		m, err := replies.NextMsgWithContext(ctx)
		if err != nil {
			return next, false, err
		}
		switch status := m.Header.Get(headerStatus); {
		case status == "" || len(m.Data) > 0:
			seq, err := strconv.ParseUint(m.Header.Get(jetstream.SequenceHeader), 10, 64)
			if err != nil {
				return next, false, fmt.Errorf("direct get reply has no sequence: %w", err)
			}
			next = seq + 1
			a.add(m, seq)
		case status == statusEndOfBatch:
			return next, true, nil
		case status == statusNoMessage:
			return next, false, nil
		default:
			return next, false, fmt.Errorf("%s %s", status, m.Header.Get(headerDescription))
		}
	}
}

func (a *audit) add(m *nats.Msg, seq uint64) {
	token, _, _ := strings.Cut(strings.TrimPrefix(m.Header.Get(jetstream.SubjectHeader), a.scope+"."), ".")
	name, wanted := a.queueNames[token]
	if !wanted || seq <= a.ackFloors[token] {
		return
	}
	var parser envelope.HeaderReader
	for key, values := range m.Header {
		parser.Parse(key, broker.Unquoted(values[0]))
	}
	h := parser.Headers()
	if h.Run != a.run {
		a.run = h.Run
	}
	a.found[name] = append(a.found[name], admin.Stored{Seq: h.Seq, Run: a.run, MessageID: storedID(a.idPlace, m.Header, m.Data)})
	a.sequences[name] = append(a.sequences[name], seq)
}

// storedID returns a copy of a message's id. The client's header values are substrings of the whole header
// block (nats.DecodeHeadersMsg), so each original would keep hundreds of bytes alive until the audit ends.
func storedID(place *envelope.IDPlace, header nats.Header, body []byte) string {
	return strings.Clone(broker.FindID(place, func(name string) string { return broker.Unquoted(header.Get(name)) }, body))
}
