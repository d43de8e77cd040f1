package rabbit

import (
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// incoming assembles deliveries, and messages that come back with basic.return, from frames. The
// goroutine that reads the fastConn owns it.
type incoming struct {
	route      frame.Route      // route of the current delivery
	current    *broker.Delivery // the delivery being assembled; nil between deliveries
	remaining  uint64           // body bytes still to be read
	headerRead bool             // the current delivery's content header has been read
	finished   []*broker.Delivery
	headers    envelope.HeaderReader // headers of the current delivery; a field, because a local would escape to the heap
	arena      arena
}

// handleFrame processes a frame of the channel, and reports whether it is part of a delivery.
func (in *incoming) handleFrame(f *frame.Frame) (bool, error) {
	switch kind := f.Kind(); {
	case kind == frame.Deliver || kind == frame.Return:
		return true, in.begin(f)
	case in.current == nil || f.Type == frame.TypeMethod:
		return false, nil
	case f.Type == frame.TypeHeader:
		return true, in.readHeader(f)
	default:
		in.readBody(f.Payload)
		return true, nil
	}
}

func (in *incoming) begin(f *frame.Frame) error {
	route := &in.route
	if err := route.Read(f); err != nil {
		return err
	}
	in.current, in.headerRead = broker.NewDelivery(), false
	in.current.Tag, in.current.Redelivered = route.Tag, route.Redelivered
	in.current.Exchange, in.current.RoutingKey = route.Exchange, route.RoutingKey
	return nil
}

func (in *incoming) readHeader(f *frame.Frame) error {
	headers := &in.headers
	*headers = envelope.HeaderReader{}
	var h frame.Header
	if err := h.Read(string(f.Payload), headers); err != nil {
		return err
	}
	d := in.current
	d.Headers = headers.Headers()
	d.DeliveryCount, d.AcquiredCount = headers.DeliveryCount, headers.AcquiredCount
	d.MessageID, d.CorrelationID, d.Type, d.ContentType = h.MessageID, h.CorrelationID, h.Type, h.ContentType
	d.Timestamp, d.Expiration, d.Baggage = h.Timestamp, h.Expiration, h.Raw
	d.Priority.Level, d.Priority.IsSet = h.Priority()
	d.Body = in.arena.allocate(h.BodySize)
	in.remaining, in.headerRead = h.BodySize, true
	in.finishIfComplete()
	return nil
}

func (in *incoming) readBody(part []byte) {
	in.current.Body = append(in.current.Body, part...)
	in.remaining -= min(in.remaining, uint64(len(part)))
	in.finishIfComplete()
}

// finishIfComplete moves the current delivery to finished once it is complete.
func (in *incoming) finishIfComplete() {
	if in.headerRead && in.remaining == 0 {
		in.finished = append(in.finished, in.current)
		in.current = nil
	}
}

// takeBatch returns the deliveries completed since the last call, or nil.
func (in *incoming) takeBatch(receivedAt time.Time) []*broker.Delivery {
	if len(in.finished) == 0 {
		return nil
	}
	for _, d := range in.finished {
		d.ReceivedAt = receivedAt
	}
	out := slices.Clone(in.finished)
	clear(in.finished)
	in.finished = in.finished[:0]
	return out
}

// arena allocates bodies from larger chunks, so that several share one allocation. A chunk is freed
// only when all its bodies are, so one slow message can pin a chunk.
type arena struct{ bytes []byte }

const (
	arenaChunkSize = 32 << 10
	// A body above maxArenaBody bytes is allocated separately. At most maxPrealloc bytes are
	// preallocated from the size that a header declares; a larger body grows as it arrives.
	maxArenaBody = arenaChunkSize / 8
	maxPrealloc  = 1 << 20
)

func (a *arena) allocate(size uint64) []byte {
	if size > maxArenaBody {
		return make([]byte, 0, min(size, maxPrealloc))
	}
	n := int(size)
	if len(a.bytes) < n {
		a.bytes = make([]byte, arenaChunkSize)
	}
	buf := a.bytes[:0:n] // capacity is capped, so that an append cannot overwrite the next body
	a.bytes = a.bytes[n:]
	return buf
}
