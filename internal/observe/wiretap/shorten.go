package wiretap

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker/rabbit/frame"
)

// Shortener shortens the delays of a service. The proxy calls it before it forwards a frame of the service,
// from one goroutine for each connection. Until a call returns, the broker gets nothing more from that connection.
type Shortener interface {
	// Declaring precedes a queue.declare that is not passive. Unless done is nil, it is called from any goroutine
	// when the broker has completed or refused the method, also one with no-wait, or the connection has ended.
	Declaring(queue string) (done func())
	// Binding is the same for a queue.bind or exchange.bind. Equal bindings have equal arguments.
	Binding(arguments string) (done func())
	// Consuming precedes a basic.consume or basic.get.
	Consuming(ctx context.Context, queue string)
	// Rejecting precedes a basic.reject or basic.nack without requeue.
	Rejecting(ctx context.Context)
	// Publishing precedes the properties of a publish, and returns the expiration to forward, which must not
	// be longer. An expiration of 0 stands for none.
	Publishing(ctx context.Context, exchange, key string, expiration time.Duration) time.Duration
}

// shortening is a stage between the service's socket and the relay. It passes on whole frames, after the
// Shortener has seen them. It changes only the digits of an expiration and the no-wait flag, and no length.
type shortening struct {
	src       io.Reader
	shortener Shortener
	responses *responses

	buffer []byte // read from src, and not passed on yet
	ready  int    // how many bytes of buffer may be passed on
	err    error  // of src
	begun  bool   // the protocol header has passed
	opaque bool   // the rest cannot be parsed, which the session reports

	routes map[uint16][2]string // by channel, the exchange and key of a publish that awaits its properties
}

// reader returns the stage as a reader. ctx ends the calls of the Shortener.
func (s *shortening) reader(ctx context.Context) io.Reader {
	s.routes = map[uint16][2]string{}
	return readerFunc(func(p []byte) (int, error) { return s.read(ctx, p) })
}

type readerFunc func(p []byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func (s *shortening) read(ctx context.Context, p []byte) (int, error) {
	for s.ready == 0 {
		s.scan(ctx)
		if s.ready > 0 {
			break
		}
		if s.err != nil {
			return 0, s.err
		}
		s.buffer = slices.Grow(s.buffer, len(p))
		n, err := s.src.Read(s.buffer[len(s.buffer) : len(s.buffer)+len(p)])
		s.buffer = s.buffer[:len(s.buffer)+max(n, 0)]
		s.err = err
	}
	n := copy(p, s.buffer[:s.ready])
	s.buffer = s.buffer[:copy(s.buffer, s.buffer[n:])]
	s.ready -= n
	return n, nil
}

// scan makes the complete frames ready. It stops after a change of the topology, which the broker must get
// before the Shortener can wait for it.
func (s *shortening) scan(ctx context.Context) {
	if !s.begun && len(s.buffer) >= protocolHeaderSize {
		_, err := new(stream).readHeader(s.buffer)
		s.begun = true
		s.opaque = err != nil
		s.ready = protocolHeaderSize
	}
	for s.begun && !s.opaque {
		var f frame.Frame
		complete, err := split(&f, s.buffer[s.ready:])
		s.opaque = err != nil
		if !complete {
			break
		}
		s.ready += f.Size
		if f.Type == frame.TypeHeader {
			s.properties(ctx, &f)
		} else if f.Type == frame.TypeMethod && s.method(ctx, &f) {
			return
		}
	}
	if s.opaque || s.err != nil {
		s.ready = len(s.buffer)
	}
}

// method passes a method to the Shortener, and reports whether it changes the topology.
func (s *shortening) method(ctx context.Context, f *frame.Frame) (changes bool) {
	var m frame.Method
	if m.Read(f) != nil {
		return false
	}
	switch {
	case m.ID == frame.BasicPublish:
		s.routes[f.Channel] = [2]string{strings.Clone(m.Exchange), strings.Clone(m.RoutingKey)}
	case m.ID == frame.BasicConsume, m.ID == frame.BasicGet:
		s.shortener.Consuming(ctx, strings.Clone(m.Queue))
	case (m.ID == frame.BasicReject || m.ID == frame.BasicNack) && !m.Requeue:
		s.shortener.Rejecting(ctx)
	case m.ID == frame.ChannelOpen:
		s.responses.opening(f.Channel)
	case m.ID == frame.QueueDeclare && m.Passive:
		s.responses.await(f, &m, nil)
	case m.ID == frame.QueueDeclare:
		s.responses.await(f, &m, s.shortener.Declaring(strings.Clone(m.Queue)))
		return true
	case m.ID == frame.QueueBind, m.ID == frame.ExchangeBind:
		s.responses.await(f, &m, s.shortener.Binding(string(f.Payload)))
		return true
	}
	return false
}

// properties rewrites the expiration of a publish in place. RabbitMQ reads it as a decimal number of
// milliseconds, and accepts leading zeros.
func (s *shortening) properties(ctx context.Context, f *frame.Frame) {
	route, published := s.routes[f.Channel]
	delete(s.routes, f.Channel)
	var h frame.Header
	if !published || h.Read(f.View(), &headerSink{}) != nil {
		return
	}
	if short := s.shortener.Publishing(ctx, route[0], route[1], h.Expiration); short < h.Expiration {
		digits := h.ExpirationIn(f.Payload)
		copy(digits, fmt.Sprintf("%0*d", len(digits), short.Milliseconds()))
	}
}
