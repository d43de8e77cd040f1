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

// writer converts steps to spans, following the messaging conventions of OpenTelemetry 1.45.0. The
// "create" span is the root of a trace, and its id travels with the message. All other spans are
// its children, and those of messaging operations also link to it. A writer is not safe for
// concurrent use.
//
// For speed, it encodes protobuf by hand into buffers of type wire. Their methods take a field number, such as
// spanName; begin and end enclose a nested message.
type writer struct {
	cfg             *Config
	exporter        *exporter
	resource, scope wire // shared by all spans
	spans           wire // encoded spans that are not sent yet
	bufferedSpans   int64

	// Scratch space for the current message.
	attrs wire   // attributes shared by its operations
	steps []step // its steps after the first
}

// Limits of the unsent spans, which take a few hundred kilobytes.
const (
	spansPerBatch = 512
	sendInterval  = time.Second
)

func newWriter(cfg *Config, to *exporter) *writer {
	w := &writer{cfg: cfg, exporter: to}
	attrs, _ := resource.New(context.Background(), resource.WithAttributes( // invalid environment variables are ignored
		semconv.ServiceName("spillway"), semconv.ServiceVersion(cfg.Version), semconv.ServiceInstanceID(cfg.Run),
		attribute.String("spillway.profile", cfg.Profile),
	), resource.WithFromEnv())
	offset := w.resource.begin(resourceField)
	w.resource.attributes(resourceAttributes, attrs.Attributes()...)
	w.resource.end(offset)
	w.resource.text(resourceSchema, attrs.SchemaURL())
	offset = w.scope.begin(scopeField)
	w.scope.text(scopeName, "spillway")
	w.scope.text(scopeVersion, cfg.Version)
	w.scope.end(offset)
	w.scope.text(scopeSchema, semconv.SchemaURL)
	return w
}

// send exports the buffered spans, within the exporter's timeout.
func (w *writer) send() {
	if w.bufferedSpans == 0 {
		return
	}
	body := make(wire, 0, len(w.resource)+len(w.scope)+len(w.spans)+64) // not reused: a broken connection may still be reading the previous body
	resources := body.begin(requestResources)
	body = append(body, w.resource...)
	scope := body.begin(resourceScopes)
	body = append(append(body, w.scope...), w.spans...)
	body.end(scope)
	body.end(resources)
	w.exporter.export(body, w.bufferedSpans)
	w.spans = w.spans[:0]
	w.bufferedSpans = 0
}

// write adds the spans of a message's trace, or of its late steps.
func (w *writer) write(m *message) {
	s := w.spansOf(m)
	steps := m.steps
	if !m.late {
		s.create(m)
		s.publish(&steps[0])
		steps = steps[1:]
	}
	w.steps = append(w.steps[:0], steps...) // copied, because other goroutines may read them
	// Each worker reports its steps in order, but several workers may have had the message.
	slices.SortStableFunc(w.steps, func(a, b step) int { return cmp.Compare(a.start(), b.start()) })
	for i := range w.steps {
		switch st := &w.steps[i]; st.kind {
		case published:
			s.publish(st)
		case delivered:
			s.attempt(st)
		case retried:
			s.retry(st)
		case parked:
			s.park(st)
		}
	}
	if w.bufferedSpans >= spansPerBatch {
		w.send()
	}
}

func traceOf(cfg *Config, m *message) envelope.Trace {
	return envelope.Identity{Run: cfg.Run, Seq: m.seq}.UUID(cfg.Clock.Wall(m.due)).Trace()
}

// start returns when the step started.
func (s *step) start() time.Duration {
	if s.kind == delivered {
		return s.since
	}
	return s.from
}

// spanBuilder builds the spans of one message.
type spanBuilder struct {
	*writer
	trace          envelope.Trace // includes the id of the create span
	routingKey     string         // the producer's routing key
	publishedTo    string         // the producer's destination
	lastAttemptEnd time.Duration  // when its last attempt ended
}

// sampledLocalFlags mark a span as sampled, and its parent as local.
const sampledLocalFlags = 1 | uint32(tracepb.SpanFlags_SPAN_FLAGS_CONTEXT_HAS_IS_REMOTE_MASK)

func (w *writer) spansOf(m *message) *spanBuilder {
	source := w.cfg.Message(m.seq, m.due)
	w.attrs = w.attrs[:0]
	w.attrs.attributes(spanAttributes, semconv.MessagingSystemNameKey.String(w.cfg.System))
	if source.MessageID != "" {
		w.attrs.attributes(spanAttributes, semconv.MessagingMessageID(source.MessageID))
	}
	if source.CorrelationID != "" {
		w.attrs.attributes(spanAttributes, semconv.MessagingMessageConversationID(source.CorrelationID))
	}
	if w.cfg.Server != "" {
		w.attrs.attributes(spanAttributes, semconv.ServerAddress(w.cfg.Server))
	}
	return &spanBuilder{writer: w, trace: traceOf(w.cfg, m), routingKey: source.RoutingKey, publishedTo: destination(w.cfg.Plan.Orders, source.RoutingKey)}
}

// routing returns the RabbitMQ-specific attributes.
func (s *spanBuilder) routing() []attribute.KeyValue {
	if s.cfg.System != semconv.MessagingSystemNameRabbitMQ.Value.AsString() {
		return nil
	}
	return []attribute.KeyValue{semconv.RabbitMQDestinationRoutingKey(s.routingKey)}
}

// span describes a span to encode. errorType is its error.type, or "" on success.
type span struct {
	name      string
	kind      tracepb.Span_SpanKind
	from, to  time.Duration
	errorType string
	linked    bool // links to the create span
	attrs     []attribute.KeyValue
}

// isRoot reports whether this is the create span, the only one of its kind.
func (p *span) isRoot() bool { return p.kind == tracepb.Span_SPAN_KIND_PRODUCER }

// isOperation reports whether the span is a messaging operation, rather than a wait.
func (p *span) isOperation() bool { return p.kind != tracepb.Span_SPAN_KIND_INTERNAL }

// add encodes a span: the root, or a child of it.
func (s *spanBuilder) add(p span, more ...attribute.KeyValue) {
	to := max(p.from, min(p.to, s.cfg.Clock.Now())) // a wait in a retry tier may end in the future
	out := &s.writer.spans
	s.bufferedSpans++
	offset := out.begin(scopeSpans)
	defer out.end(offset)
	out.bytes(spanTrace, s.trace.ID[:])
	if p.isRoot() {
		out.bytes(spanID, s.trace.Span[:])
	} else {
		var id [8]byte
		binary.BigEndian.PutUint64(id[:], rand.Uint64()|1) // 0 is not a valid id
		out.bytes(spanID, id[:])
		out.bytes(spanParent, s.trace.Span[:])
	}
	out.fixed32(spanFlags, sampledLocalFlags)
	out.text(spanName, p.name)
	out.number(spanKind, uint64(p.kind))
	out.fixed64(spanStart, uint64(s.cfg.Clock.Wall(p.from).UnixNano()))
	out.fixed64(spanEnd, uint64(s.cfg.Clock.Wall(to).UnixNano()))
	out.attributes(spanAttributes, p.attrs...)
	if p.isOperation() {
		*out = append(*out, s.attrs...)
	}
	out.attributes(spanAttributes, more...)
	if p.errorType != "" {
		out.attributes(spanAttributes, semconv.ErrorTypeKey.String(p.errorType))
		status := out.begin(spanStatus)
		out.number(statusCode, uint64(tracepb.Status_STATUS_CODE_ERROR))
		out.end(status)
	}
	if p.linked {
		link := out.begin(spanLinks)
		out.bytes(linkTrace, s.trace.ID[:])
		out.bytes(linkSpan, s.trace.Span[:])
		out.fixed32(linkFlags, sampledLocalFlags)
		out.end(link)
	}
}

// operation adds the span of a messaging operation on a destination.
func (s *spanBuilder) operation(name, destinationName string, kind attribute.KeyValue, p span) {
	p.name = name + " " + destinationName
	p.linked = !p.isRoot()
	s.add(p, semconv.MessagingOperationName(name), kind, semconv.MessagingDestinationName(destinationName))
}

// create adds the root span, from a message's due time to its first write.
func (s *spanBuilder) create(m *message) {
	first := &m.steps[0]
	p := span{kind: tracepb.Span_SPAN_KIND_PRODUCER, from: first.since, to: first.from, attrs: append(s.routing(),
		attribute.Int64("spillway.seq", m.seq), attribute.String("spillway.traced", m.tracedFor), attribute.String("spillway.end", endOf(m)))}
	if first.marks&unsent != 0 {
		p.to = first.to
		p.errorType = "shed"
	}
	if m.tracedFor == Lost {
		p.errorType = Lost
	}
	if first.marks&truncated != 0 {
		p.attrs = append(p.attrs, attribute.Bool("spillway.incomplete", true))
	}
	s.operation("create", s.publishedTo, semconv.MessagingOperationTypeCreate, p)
}

// endOf returns the final state of a message, according to its steps.
func endOf(m *message) string {
	first := &m.steps[0]
	switch {
	case m.tracedFor == Lost, m.tracedFor == Parked:
		return m.tracedFor
	case first.marks&unsent != 0:
		return "shed"
	case first.marks&done == 0:
		return "open"
	}
	var end event.Result // of the attempt that took effect or, without one, of the first attempt
	for _, st := range m.steps[1:] {
		if st.kind != delivered {
			continue
		}
		if result := event.Result(st.detail); end == 0 || tookEffect(result) {
			end = result
		}
	}
	if end == 0 { // done without an attempt, so the broker returned it as unroutable
		return broker.Returned.String()
	}
	return end.String()
}

// publish adds the span of one write by the producer, until the broker's response. A shed message
// has no such span.
func (s *spanBuilder) publish(st *step) {
	if st.from == 0 {
		return
	}
	p := span{kind: tracepb.Span_SPAN_KIND_CLIENT, from: st.from, to: st.to, attrs: s.routing()}
	if o := broker.Outcome(st.detail); o != broker.Confirmed {
		p.errorType = o.String()
	}
	s.operation("publish", s.publishedTo, semconv.MessagingOperationTypeSend, p)
}

// attempt adds the spans of a delivery: its wait in the worker, then the handler.
func (s *spanBuilder) attempt(st *step) {
	number := attribute.Int("spillway.attempt", int(st.attempt))
	wait := span{name: "wait for handler", kind: tracepb.Span_SPAN_KIND_INTERNAL, from: st.since, to: st.from, attrs: []attribute.KeyValue{number}}
	if st.from == 0 { // released before a handler started
		wait.to = max(st.since, st.to)
		wait.errorType = "released"
		s.add(wait)
		s.lastAttemptEnd = wait.to
		return
	}
	if wait.to > wait.from { // a retry within a delivery has no wait
		s.add(wait)
	}
	s.lastAttemptEnd = max(st.from, st.to)
	result := event.Result(st.detail)
	p := span{kind: tracepb.Span_SPAN_KIND_CONSUMER, from: st.from, to: st.to, attrs: []attribute.KeyValue{number, attribute.String("spillway.result", result.String())}}
	if result == event.Transient || result == event.Permanent || result == event.UnknownError {
		p.errorType = result.String()
	}
	s.operation("consume", s.consumedFrom(int(st.attempt)), semconv.MessagingOperationTypeProcess, p)
}

// retry adds the spans of a retry: the publish of a copy to a retry tier, if any, and the wait
// there.
func (s *spanBuilder) retry(st *step) {
	tier, key := s.cfg.tierOf(st)
	attrs := attribute.String("spillway.tier", tier)
	if s.cfg.RetriesByCopy {
		s.publishCopy(st, destination(s.cfg.Plan.Retry, key), attrs)
	}
	s.add(span{name: "wait in tier " + tier, kind: tracepb.Span_SPAN_KIND_INTERNAL, from: st.from, to: st.to, attrs: []attribute.KeyValue{attrs}})
}

// park adds the span of the move to the parking queue.
func (s *spanBuilder) park(st *step) {
	if st.reason() == "" { // found by the audit, but never reported
		return
	}
	attrs := attribute.String("spillway.parked", st.reason())
	if s.cfg.ParksByReject || st.marks&byBroker != 0 {
		p := span{kind: tracepb.Span_SPAN_KIND_CLIENT, from: st.from, to: st.from, attrs: []attribute.KeyValue{attrs}}
		s.operation("reject", s.consumedFrom(int(st.attempt)), semconv.MessagingOperationTypeSettle, p)
		return
	}
	s.publishCopy(st, destination(s.cfg.Plan.DeadLetter, s.cfg.Plan.ParkingKey), attrs)
}

// publishCopy adds the span of a publish by a worker, which starts when its handler returns.
func (s *spanBuilder) publishCopy(st *step, to string, attrs attribute.KeyValue) {
	p := span{kind: tracepb.Span_SPAN_KIND_CLIENT, from: min(s.lastAttemptEnd, st.from), to: st.from, attrs: []attribute.KeyValue{attrs}}
	if s.lastAttemptEnd == 0 { // no attempt was recorded, so the span has no length
		p.from = st.from
	}
	s.operation("publish", to, semconv.MessagingOperationTypeSend, p)
}
