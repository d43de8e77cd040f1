package wiretap

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

var errFrameType = errors.New("a frame has an unknown type")

// session is the protocol state of one connection. It does no I/O. Only observe and closed take the
// tracker's lock; the other methods need it held.
type session struct {
	tracker      *tracker
	id           int
	clientPort   int
	at           time.Time // time of the read that is being parsed
	streams      [2]stream // by direction
	channels     map[uint16]*channel
	chargedBytes int // memory of the streams, as last counted in tracker.memory

	noGlobalQos   bool // the broker treats a global basic.qos as per consumer
	noSmallFrames bool // see checkFrameMax
	connected     bool
	done          bool // ended or Blind: no more events

	heartbeat time.Duration // the timeout that the service has agreed to; 0 is none
	heardAt   time.Time     // the last read from the service
	blocked   bool          // by an alarm, during which the broker expects no heartbeat
	silenced  bool          // the broker has closed the connection for missed heartbeats

	handshake     []byte // see leavesByAMQP10
	handshakeSeen bool
	farewell      []byte // what the service is sent before its connection is cut; nil for nothing
}

func newSession(t *tracker, id int) *session {
	return &session{tracker: t, id: id, streams: [2]stream{fromService: {needsHeader: true}}, channels: map[uint16]*channel{}}
}

// observe reports the events of one read, and returns how many of its bytes to forward. That is all of them, unless
// a frame is dropped: an ack or confirm that a fault drops, or the opening of another virtual host, also in AMQP 1.0.
// If dropped is true, the caller must end the connection. The peer discards any start of that frame that an earlier
// read has forwarded.
func (s *session) observe(from direction, chunk []byte) (forward int, dropped bool) {
	s.tracker.mu.Lock()
	defer s.tracker.mu.Unlock()
	s.tick(from)
	if from == fromService && s.leavesByAMQP10(chunk) {
		s.end("")
		return 0, true
	}
	for offset := 0; offset < len(chunk) && !s.done; {
		used, err := s.step(from, chunk[offset:])
		if errors.Is(err, errAckDropped) || errors.Is(err, errOtherVhost) {
			s.end("")
			return offset, true
		}
		if err != nil && !s.done {
			s.goBlind(err.Error())
		}
		offset += used
	}
	return len(chunk), false
}

// tick notes the time of a read.
func (s *session) tick(from direction) {
	s.at = s.tracker.now()
	if from == fromService {
		s.heardAt = s.at
	}
}

// step consumes at most one frame.
func (s *session) step(from direction, chunk []byte) (used int, err error) {
	var f frame.Frame
	used, complete, err := s.streams[from].next(chunk, &f)
	s.tracker.charge(&s.chargedBytes, cap(s.streams[fromService].partial)+cap(s.streams[fromBroker].partial))
	if complete {
		err = s.frame(from, &f)
	}
	if err != nil {
		return used, err
	}
	return used, s.tracker.checkLimits()
}

func (s *session) frame(from direction, f *frame.Frame) error {
	var m frame.Method
	switch f.Type {
	case frame.TypeHeartbeat:
		return nil
	case frame.TypeHeader, frame.TypeBody:
	case frame.TypeMethod:
		if err := m.Read(f); err != nil {
			return err
		}
	default:
		return errFrameType
	}
	if m.ID == frame.ConnectionOpen && from == fromService {
		return s.checkOpen(m.Text)
	}
	if f.Channel == 0 {
		s.connectionMethod(from, &m)
		return nil
	}
	if m.ID == frame.ChannelOpen && from == fromService {
		s.openChannel(f.Channel)
	}
	c := s.channels[f.Channel]
	if c == nil { // the broker has closed the channel, and discards what the service still sends
		return nil
	}
	err := c.frame(from, f, &m)
	c.updateMemory()
	return err
}

func (s *session) connectionMethod(from direction, m *frame.Method) {
	if from == fromService {
		if m.ID == frame.ConnectionClose {
			s.eachChannel((*channel).startClosing)
		}
		if m.ID == frame.ConnectionTuneOk {
			s.heartbeat = time.Duration(m.Heartbeat) * time.Second
		}
		s.checkFrameMax(m.FrameMax)
		return
	}
	switch m.ID {
	case frame.ConnectionStart:
		s.noGlobalQos = isAtLeast(m.Text, 4, 3) // RabbitMQ 4.3 denies the deprecated feature global_qos by default
		s.noSmallFrames = isAtLeast(m.Text, 4, 1)
	case frame.ConnectionOpenOk:
		if !s.connected {
			s.connected = true
			s.tracker.connections.Add(1)
			s.tracker.turnedAway.Store(false)
			s.emit(&Event{Kind: Connected, Seq: envelope.NoSeq, ClientPort: s.clientPort})
		}
	case frame.ConnectionBlocked:
		s.blocked = true
		s.emit(&Event{Kind: Blocked, Seq: envelope.NoSeq})
	case frame.ConnectionUnblocked:
		s.blocked = false
		s.emit(&Event{Kind: Unblocked, Seq: envelope.NoSeq})
	case frame.ConnectionClose, frame.ConnectionCloseOk:
		s.noteRefusal(0, m)
		s.end(strings.Clone(m.Text))
	}
}

func isAtLeast(version string, major, minor int) bool {
	var has [2]int
	_, _ = fmt.Sscanf(version, "%d.%d", &has[0], &has[1]) // an unknown version is 0.0
	return slices.Compare(has[:], []int{major, minor}) >= 0
}

func (s *session) openChannel(number uint16) {
	if old := s.channels[number]; old != nil {
		old.end()
	}
	s.channels[number] = &channel{session: s, tracker: s.tracker, number: number}
}

// eachChannel visits the channels in the order of their numbers, so that the events have a fixed order.
func (s *session) eachChannel(visit func(*channel)) {
	for _, number := range slices.Sorted(maps.Keys(s.channels)) {
		c := s.channels[number]
		visit(c)
		c.updateMemory()
	}
}

// closed handles the end of one direction. After the service's direction ends, deliveries may still
// arrive, but none can be acked.
func (s *session) closed(from direction) {
	s.tracker.mu.Lock()
	defer s.tracker.mu.Unlock()
	s.tick(from)
	if from == fromService {
		s.heartbeat = 0 // what follows is the service's doing
		s.eachChannel((*channel).startClosing)
		return
	}
	// For missed heartbeats the broker closes the socket, and gives its reason only in its log (rabbit_reader.erl).
	s.silenced = s.heartbeat > 0 && !s.blocked && s.at.Sub(s.heardAt) >= s.heartbeat
	s.end("")
}

// end ends all channels, reports Disconnected, and frees the session's memory.
func (s *session) end(reason string) {
	s.eachChannel((*channel).end)
	if s.connected {
		s.emit(&Event{Kind: Disconnected, Seq: envelope.NoSeq, Text: reason, MissedHeartbeat: s.missedHeartbeat()})
		s.connected = false
		s.tracker.connections.Add(-1)
	}
	s.done = true
	s.streams = [2]stream{}
	s.tracker.charge(&s.chargedBytes, 0)
}

// missedHeartbeat returns Event.MissedHeartbeat.
func (s *session) missedHeartbeat() time.Duration {
	if !s.silenced {
		return 0
	}
	return s.heartbeat
}

func (s *session) goBlind(reason string) {
	s.tracker.incomplete.CompareAndSwap(nil, &reason)
	s.emit(&Event{Kind: Blind, Seq: envelope.NoSeq, Text: reason})
	s.done = true // the outcome of the session's deliveries is unknown, so none is Released
	s.end("")
}

func (s *session) emit(e *Event) {
	if !s.done {
		e.At = s.at
		e.Connection = s.id
		s.tracker.emit(e)
	}
}
