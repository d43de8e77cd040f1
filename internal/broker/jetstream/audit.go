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

// A stream is read in answers of so many messages at most, or of so many bytes and one message.
const (
	auditBatch = 1000
	auditBytes = 8 << 20
)

// Read implements admin.Site. A message stays in its stream until it is acked, whoever holds it, so everything can be read.
// Streams are read from their beginning: what is moved meanwhile, by the end of a delay, comes again at the end.
func (s *site) Read(ctx context.Context, queues []string, missing func(map[string][]admin.Stored) bool) (admin.Contents, error) {
	c, api, err := s.client.open(ctx)
	if err != nil {
		return admin.Contents{}, err
	}
	r := &audit{conn: c, scope: s.Scope(), id: s.driver.config.ID, found: map[string][]admin.Stored{}, names: map[string]string{}, acked: map[string]uint64{}}
	var streams []string
	for _, name := range queues {
		_, q, err := s.driver.scope.queue(ctx, c, name)
		if err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		if r.acked[q.consumer], err = ackedIn(ctx, c, api, q); err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
		r.names[q.consumer], r.found[name] = name, nil
		if !slices.Contains(streams, q.stream) {
			streams = append(streams, q.stream)
		}
	}
	for _, stream := range streams {
		if err := r.read(ctx, stream); err != nil {
			return admin.Contents{}, fmt.Errorf("audit: %w", err)
		}
	}
	if missing == nil {
		return admin.Contents{Found: r.found}, nil
	}
	if err := checkNoDiscard(ctx, c, api, s.Scope()); err != nil && missing(r.found) {
		return admin.Contents{Found: r.found}, err
	}
	return admin.Contents{Found: r.found}, nil
}

// audit is one reading of several queues.
type audit struct {
	conn  *connection
	scope string
	id    *envelope.IDPlace
	names map[string]string // of queues, by the part of the subject that stands for them
	acked map[string]uint64 // by the same: up to which number all is acked
	found map[string][]admin.Stored
	run   string // most messages are of one run: its id is kept once
}

// read reads a stream, one answer after the other.
func (r *audit) read(ctx context.Context, stream string) error {
	inbox := nats.NewInbox()
	answers, err := r.conn.SubscribeSync(inbox)
	if err != nil {
		return err
	}
	defer answers.Unsubscribe() //nolint:errcheck // the connection has ended
	for next, more := uint64(1), true; more; {
		request := fmt.Appendf(nil, `{"seq":%d,"batch":%d,"max_bytes":%d,"next_by_subj":"%s.>"}`, next, auditBatch, auditBytes, r.scope)
		if err := r.conn.PublishRequest(jetstream.DefaultAPIPrefix+"DIRECT.GET."+stream, inbox, request); err != nil {
			return err
		}
		if next, more, err = r.take(ctx, answers, next); err != nil {
			return fmt.Errorf("read stream %q: %w", stream, err)
		}
	}
	return nil
}

// take notes the messages of one answer, and returns where the next begins; more is false when there was none.
func (r *audit) take(ctx context.Context, answers *nats.Subscription, from uint64) (next uint64, more bool, err error) {
	for next = from; ; {
		m, err := answers.NextMsgWithContext(ctx)
		if err != nil {
			return next, false, err
		}
		switch status := m.Header.Get(headerStatus); {
		case status == "" || len(m.Data) > 0:
			seq, err := strconv.ParseUint(m.Header.Get(jetstream.SequenceHeader), 10, 64)
			if err != nil {
				return next, false, fmt.Errorf("its answer has no sequence: %w", err)
			}
			next = seq + 1
			r.note(m, seq)
		case status == statusEndOfBatch:
			return next, true, nil
		case status == statusNoMessage:
			return next, false, nil
		default:
			return next, false, fmt.Errorf("%s %s", status, m.Header.Get(headerDescription))
		}
	}
}

func (r *audit) note(m *nats.Msg, seq uint64) {
	token, _, _ := strings.Cut(strings.TrimPrefix(m.Header.Get(jetstream.SubjectHeader), r.scope+"."), ".")
	name, wanted := r.names[token]
	if !wanted || seq <= r.acked[token] {
		return
	}
	var known envelope.HeaderReader
	for key, values := range m.Header {
		known.Parse(key, unquoted(values[0]))
	}
	h := known.Headers()
	if h.Run != r.run {
		r.run = h.Run
	}
	id := broker.FindID(r.id, func(name string) string { return unquoted(m.Header.Get(name)) }, m.Data)
	r.found[name] = append(r.found[name], admin.Stored{Seq: h.Seq, Run: r.run, MessageID: id})
}
