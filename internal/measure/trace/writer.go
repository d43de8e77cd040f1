package trace

import (
	"cmp"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	semconv "go.opentelemetry.io/otel/semconv/v1.45.0"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
)

// writer makes spans of notes, as the messaging conventions of OpenTelemetry 1.45.0 have them: "create" is the context that travels with the
// message, and all others are its children with a link to it. It belongs to one goroutine.
type writer struct {
	cfg             *Config
	to              *receiver
	resource, scope wire // what is said of all spans
	spans           wire // that wait to be sent
	waiting         int64

	// Scratch of the message at hand.
	about wire   // what is said of each operation on it
	notes []note // all but its first
}

// Bounds of what waits to be sent: some hundred kilobytes.
const (
	spansAtOnce = 512
	sendEvery   = time.Second
)

func newWriter(cfg *Config, to *receiver) *writer {
	w := &writer{cfg: cfg, to: to}
	about, _ := resource.New(context.Background(), resource.WithAttributes( // what is wrong in the environment is left out
		semconv.ServiceName("spillway"), semconv.ServiceVersion(cfg.Version), semconv.ServiceInstanceID(cfg.Run),
		attribute.String("spillway.profile", cfg.Profile),
	), resource.WithFromEnv())
	inner := w.resource.begin(resourceAbout)
	w.resource.attributes(aboutPairs, about.Attributes()...)
	w.resource.end(inner)
	w.resource.text(resourceSchema, about.SchemaURL())
	inner = w.scope.begin(scopeAbout)
	w.scope.text(aboutName, "spillway")
	w.scope.text(aboutVersion, cfg.Version)
	w.scope.end(inner)
	w.scope.text(scopeSchema, semconv.SchemaURL)
	return w
}

// send hands over what waits. The receiver bounds the time.
func (w *writer) send() {
	if w.waiting == 0 {
		return
	}
	body := make(wire, 0, len(w.resource)+len(w.scope)+len(w.spans)+64) // a new one, since a broken connection may still read the last
	all := body.begin(allResources)
	body = append(body, w.resource...)
	scope := body.begin(resourceScopes)
	body = append(append(body, w.scope...), w.spans...)
	body.end(scope)
	body.end(all)
	w.to.take(body, w.waiting)
	w.spans, w.waiting = w.spans[:0], 0
}

// write makes the trace of a message, or what came to it late.
func (w *writer) write(m *message) {
	s := w.spansOf(m)
	notes := m.notes
	if !m.late {
		s.create(m)
		s.publish(&notes[0])
		notes = notes[1:]
	}
	w.notes = append(w.notes[:0], notes...) // others may still read them
	// Workers tell of their own steps in order, but several of them may have had the message.
	slices.SortStableFunc(w.notes, func(a, b note) int { return cmp.Compare(a.begin(), b.begin()) })
	for i := range w.notes {
		switch n := &w.notes[i]; n.kind {
		case published:
			s.publish(n)
		case delivered:
			s.attempt(n)
		case retried:
			s.retry(n)
		case parked:
			s.park(n)
		}
	}
	if w.waiting >= spansAtOnce {
		w.send()
	}
}

func traceOf(cfg *Config, m *message) envelope.Trace {
	return envelope.Identity{Run: cfg.Run, Seq: m.seq}.UUID(cfg.Base.Wall(m.due)).Trace()
}

// begin returns when a step began.
func (n *note) begin() time.Duration {
	if n.kind == delivered {
		return n.since
	}
	return n.from
}

// spans makes those of one message.
type spans struct {
	*writer
	trace     envelope.Trace // with the span in which the message was created
	key       string         // that the producer publishes it with
	published string         // where to
	idle      time.Duration  // when its last attempt ended
}

// flags say that a span is recorded, and that its parent is of this process.
const flags = 1 | uint32(tracepb.SpanFlags_SPAN_FLAGS_CONTEXT_HAS_IS_REMOTE_MASK)

func (w *writer) spansOf(m *message) *spans {
	source := w.cfg.Message(m.seq, m.due)
	w.about = w.about[:0]
	w.about.attributes(spanAttributes, semconv.MessagingSystemNameKey.String(w.cfg.System))
	if source.MessageID != "" {
		w.about.attributes(spanAttributes, semconv.MessagingMessageID(source.MessageID))
	}
	if source.CorrelationID != "" {
		w.about.attributes(spanAttributes, semconv.MessagingMessageConversationID(source.CorrelationID))
	}
	if w.cfg.Server != "" {
		w.about.attributes(spanAttributes, semconv.ServerAddress(w.cfg.Server))
	}
	return &spans{writer: w, trace: traceOf(w.cfg, m), key: source.RoutingKey, published: joined(w.cfg.Plan.Orders, source.RoutingKey)}
}

// routing returns what the conventions say of RabbitMQ alone.
func (s *spans) routing() []attribute.KeyValue {
	if s.cfg.System != semconv.MessagingSystemNameRabbitMQ.Value.AsString() {
		return nil
	}
	return []attribute.KeyValue{semconv.RabbitMQDestinationRoutingKey(s.key)}
}

// span is one to be made. failed is its error.type; "" for none.
type span struct {
	name     string
	kind     tracepb.Span_SpanKind
	from, to time.Duration
	failed   string
	linked   bool // to where the message was created
	about    []attribute.KeyValue
}

// add makes a span that follows from where the message was created, but for that one itself.
func (s *spans) add(p span, more ...attribute.KeyValue) {
	to := max(p.from, min(p.to, s.cfg.Base.Now())) // a message may still wait in its tier
	out := &s.writer.spans
	s.waiting++
	defer out.end(out.begin(scopeSpans))
	out.bytes(spanTrace, s.trace.ID[:])
	if p.kind == tracepb.Span_SPAN_KIND_PRODUCER {
		out.bytes(spanID, s.trace.Span[:])
	} else {
		var id [8]byte
		binary.BigEndian.PutUint64(id[:], rand.Uint64()|1) // 0 is none
		out.bytes(spanID, id[:])
		out.bytes(spanParent, s.trace.Span[:])
	}
	out.fixed32(spanFlags, flags)
	out.text(spanName, p.name)
	out.number(spanKind, uint64(p.kind))
	out.fixed64(spanStart, uint64(s.cfg.Base.Wall(p.from).UnixNano()))
	out.fixed64(spanEnd, uint64(s.cfg.Base.Wall(to).UnixNano()))
	out.attributes(spanAttributes, p.about...)
	if p.kind != tracepb.Span_SPAN_KIND_INTERNAL {
		*out = append(*out, s.about...)
	}
	out.attributes(spanAttributes, more...)
	if p.failed != "" {
		out.attributes(spanAttributes, semconv.ErrorTypeKey.String(p.failed))
		status := out.begin(spanStatus)
		out.number(statusCode, uint64(tracepb.Status_STATUS_CODE_ERROR))
		out.end(status)
	}
	if p.linked {
		link := out.begin(spanLinks)
		out.bytes(linkTrace, s.trace.ID[:])
		out.bytes(linkSpan, s.trace.Span[:])
		out.fixed32(linkFlags, flags)
		out.end(link)
	}
}

// operation adds a span of an operation of messaging on a destination.
func (s *spans) operation(name, on string, kind attribute.KeyValue, p span) {
	p.name, p.linked = name+" "+on, p.kind != tracepb.Span_SPAN_KIND_PRODUCER
	s.add(p, semconv.MessagingOperationName(name), kind, semconv.MessagingDestinationName(on))
}

// create covers the time from when a message was due until it was first written.
func (s *spans) create(m *message) {
	first := &m.notes[0]
	p := span{kind: tracepb.Span_SPAN_KIND_PRODUCER, from: first.since, to: first.from, about: append(s.routing(),
		attribute.Int64("spillway.seq", m.seq), attribute.String("spillway.traced", m.why), attribute.String("spillway.end", endOf(m)))}
	if first.marks&unsent != 0 {
		p.to, p.failed = first.to, "shed"
	}
	if m.why == Lost {
		p.failed = Lost
	}
	if first.marks&cut != 0 {
		p.about = append(p.about, attribute.Bool("spillway.incomplete", true))
	}
	s.operation("create", s.published, semconv.MessagingOperationTypeCreate, p)
}

// endOf says what came of a message, as far as its notes tell.
func endOf(m *message) string {
	first := &m.notes[0]
	switch {
	case m.why == Lost, m.why == Parked:
		return m.why
	case first.marks&unsent != 0:
		return "shed"
	case first.marks&done == 0:
		return "open"
	}
	end := event.Result(0)
	for _, n := range m.notes[1:] {
		if result := event.Result(n.what); n.kind == delivered && (end == 0 || result == event.Applied || result == event.Refused) {
			end = result
		}
	}
	if end == 0 {
		return broker.Returned.String()
	}
	return end.String()
}

// publish covers one write of the producer until the broker's answer. One that was never sent has none.
func (s *spans) publish(n *note) {
	if n.from == 0 {
		return
	}
	p := span{kind: tracepb.Span_SPAN_KIND_CLIENT, from: n.from, to: n.to, about: s.routing()}
	if o := broker.Outcome(n.what); o != broker.Confirmed {
		p.failed = o.String()
	}
	s.operation("publish", s.published, semconv.MessagingOperationTypeSend, p)
}

// attempt covers a delivery: its wait in the worker, then the handler.
func (s *spans) attempt(n *note) {
	number := attribute.Int("spillway.attempt", int(n.attempt))
	wait := span{name: "wait for handler", kind: tracepb.Span_SPAN_KIND_INTERNAL, from: n.since, to: n.from, about: []attribute.KeyValue{number}}
	if n.from == 0 {
		wait.to, wait.failed = max(n.since, n.to), "released"
	}
	if wait.to > wait.from || wait.failed != "" { // an attempt in place of the last one had none
		s.add(wait)
	}
	s.idle = max(n.to, wait.to)
	if n.from == 0 {
		return
	}
	result := event.Result(n.what)
	p := span{kind: tracepb.Span_SPAN_KIND_CONSUMER, from: n.from, to: n.to, about: []attribute.KeyValue{number, attribute.String("spillway.result", result.String())}}
	if result == event.Transient || result == event.Permanent || result == event.UnknownError {
		p.failed = result.String()
	}
	s.operation("consume", s.consumed(int(n.attempt)), semconv.MessagingOperationTypeProcess, p)
}

// retry covers the copy that was published to a retry tier, and the time there.
func (s *spans) retry(n *note) {
	tier, key := s.cfg.tierOf(n)
	about := attribute.String("spillway.tier", tier)
	if s.cfg.Copies {
		s.copied(n, joined(s.cfg.Plan.Retry, key), about)
	}
	s.add(span{name: "wait in tier " + tier, kind: tracepb.Span_SPAN_KIND_INTERNAL, from: n.from, to: n.to, about: []attribute.KeyValue{about}})
}

// park covers the way to the parking lot.
func (s *spans) park(n *note) {
	if n.reason() == "" { // it was found there, and nobody saw it being parked
		return
	}
	about := attribute.String("spillway.parked", n.reason())
	if s.cfg.Rejects || n.marks&byBroker != 0 {
		p := span{kind: tracepb.Span_SPAN_KIND_CLIENT, from: n.from, to: n.from, about: []attribute.KeyValue{about}}
		s.operation("reject", s.consumed(int(n.attempt)), semconv.MessagingOperationTypeSettle, p)
		return
	}
	s.copied(n, joined(s.cfg.Plan.DeadLetter, s.cfg.Plan.ParkingKey), about)
}

// copied covers a publish by a worker, which begins when its handler has ended.
func (s *spans) copied(n *note, to string, about attribute.KeyValue) {
	p := span{kind: tracepb.Span_SPAN_KIND_CLIENT, from: min(s.idle, n.from), to: n.from, about: []attribute.KeyValue{about}}
	if s.idle == 0 {
		p.from = n.from
	}
	s.operation("publish", to, semconv.MessagingOperationTypeSend, p)
}
