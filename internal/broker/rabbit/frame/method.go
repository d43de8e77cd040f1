package frame

import (
	"encoding/binary"
	"unsafe"
)

// MethodID is the class of a method in the upper 16 bits, and its number in the lower.
type MethodID uint32

// The methods that a proxy needs to follow a connection (see package wiretap).
const (
	ConnectionStart     MethodID = 10<<16 | 10
	ConnectionTuneOk    MethodID = 10<<16 | 31
	ConnectionOpen      MethodID = 10<<16 | 40
	ConnectionOpenOk    MethodID = 10<<16 | 41
	ConnectionClose     MethodID = 10<<16 | 50
	ConnectionCloseOk   MethodID = 10<<16 | 51
	ConnectionBlocked   MethodID = 10<<16 | 60
	ConnectionUnblocked MethodID = 10<<16 | 61
	ChannelOpen         MethodID = classChannel<<16 | methodOpen
	ChannelClose        MethodID = classChannel<<16 | 40
	ChannelCloseOk      MethodID = classChannel<<16 | 41
	ExchangeDeclare     MethodID = 40<<16 | 10
	ExchangeBind        MethodID = 40<<16 | 30
	ExchangeBindOk      MethodID = 40<<16 | 31
	QueueDeclare        MethodID = 50<<16 | 10
	QueueDeclareOk      MethodID = 50<<16 | 11
	QueueBind           MethodID = 50<<16 | 20
	QueueBindOk         MethodID = 50<<16 | 21
	BasicQos            MethodID = classBasic<<16 | 10
	BasicConsume        MethodID = classBasic<<16 | 20
	BasicConsumeOk      MethodID = classBasic<<16 | 21
	BasicCancel         MethodID = classBasic<<16 | 30
	BasicCancelOk       MethodID = classBasic<<16 | 31
	BasicPublish        MethodID = classBasic<<16 | methodPublish
	BasicReturn         MethodID = classBasic<<16 | methodReturn
	BasicDeliver        MethodID = classBasic<<16 | methodDeliver
	BasicGet            MethodID = classBasic<<16 | methodGet
	BasicGetOk          MethodID = classBasic<<16 | methodGetOk
	BasicGetEmpty       MethodID = classBasic<<16 | methodGetEmpty
	BasicAck            MethodID = classBasic<<16 | methodAck
	BasicReject         MethodID = classBasic<<16 | methodReject
	BasicRecoverAsync   MethodID = classBasic<<16 | 100
	BasicRecover        MethodID = classBasic<<16 | 110
	BasicRecoverOk      MethodID = classBasic<<16 | 111
	BasicNack           MethodID = classBasic<<16 | methodNack
	ConfirmSelect       MethodID = 85<<16 | 10
	TxSelect            MethodID = 90<<16 | 10
	TxCommit            MethodID = 90<<16 | 20
	TxRollback          MethodID = 90<<16 | 30
)

// Reply codes of a close (AMQP 0-9-1).
const (
	AccessRefused      = 403
	NotFound           = 404
	ResourceLocked     = 405
	PreconditionFailed = 406
	FrameError         = 501
	CommandInvalid     = 503
	UnexpectedFrame    = 505
	NotAllowed         = 530
)

// Method holds the arguments of a method frame that a proxy needs to follow a connection; those
// that the method lacks are zero. Its strings share the frame's memory: clone those that outlive
// it.
type Method struct {
	ID          MethodID
	Queue       string
	ConsumerTag string
	Exchange    string
	RoutingKey  string
	Text        string // the reply text of a close or a return; the server's version in connection.start; the virtual host in connection.open
	Tag         uint64 // delivery tag, or sequence number of a confirm
	Prefetch    int
	FrameMax    int      // of connection.tune-ok; 0 is no limit
	Heartbeat   int      // of connection.tune-ok: the timeout in seconds; 0 is none
	Code        int      // the reply code of a close
	Failed      MethodID // the method that caused a close; 0 if none did

	Passive, NoWait, NoAck, Exclusive, Global, Multiple, Requeue, Redelivered, Mandatory bool
}

// View returns the payload without a copy. The string is valid only as long as the bytes that the
// frame was split from are unchanged.
func (f *Frame) View() string { return unsafe.String(unsafe.SliceData(f.Payload), len(f.Payload)) }

// Read decodes a method frame into m. For a method without a MethodID constant it sets only ID, so
// it never reads credentials.
func (m *Method) Read(f *Frame) error {
	r := reader{rest: f.View()}
	*m = Method{ID: MethodID(r.uint(4))}
	if !m.readMessage(&r) {
		m.readControl(&r)
	}
	return r.err
}

// readMessage reads a method that carries or settles a message, and reports whether it is one.
func (m *Method) readMessage(r *reader) bool {
	switch m.ID {
	case BasicDeliver:
		m.ConsumerTag = r.shortString()
		fallthrough
	case BasicGetOk:
		m.Tag, m.Redelivered = r.uint(8), bit(r.octet(), 0)
		m.Exchange, m.RoutingKey = r.shortString(), r.shortString()
	case BasicPublish:
		r.take(2) // reserved
		m.Exchange, m.RoutingKey, m.Mandatory = r.shortString(), r.shortString(), bit(r.octet(), 0)
	case BasicReturn:
		r.take(2) // reply code
		m.Text, m.Exchange, m.RoutingKey = r.shortString(), r.shortString(), r.shortString()
	case BasicAck:
		m.Tag, m.Multiple = r.uint(8), bit(r.octet(), 0)
	case BasicReject:
		m.Tag, m.Requeue = r.uint(8), bit(r.octet(), 0)
	case BasicNack:
		m.Tag = r.uint(8)
		flags := r.octet()
		m.Multiple, m.Requeue = bit(flags, 0), bit(flags, 1)
	default:
		return false
	}
	return true
}

func (m *Method) readControl(r *reader) {
	switch m.ID {
	case ConnectionStart:
		r.take(2) // protocol version
		version := textFinder{name: "version"}
		_ = eachField(r.longString(), &version) // the version is optional
		m.Text = version.text
	case ConnectionTuneOk:
		r.take(2) // channel-max
		m.FrameMax = int(r.uint(4))
		m.Heartbeat = int(r.uint(2))
	case ConnectionOpen:
		m.Text = r.shortString()
	case ConnectionClose, ChannelClose:
		m.Code, m.Text, m.Failed = int(r.uint(2)), r.shortString(), MethodID(r.uint(4))
	case ExchangeDeclare:
		r.take(2) // reserved
		m.Exchange = r.shortString()
		r.shortString() // type
		m.Passive = bit(r.octet(), 0)
	case QueueDeclare:
		r.take(2) // reserved
		m.Queue = r.shortString()
		flags := r.octet()
		m.Passive, m.NoWait = bit(flags, 0), bit(flags, 4)
	case QueueBind, ExchangeBind:
		r.take(2)       // reserved
		r.shortString() // destination
		m.Exchange, m.RoutingKey, m.NoWait = r.shortString(), r.shortString(), bit(r.octet(), 0)
	case QueueDeclareOk:
		m.Queue = r.shortString()
	case BasicQos:
		r.take(4) // prefetch size
		m.Prefetch, m.Global = int(r.uint(2)), bit(r.octet(), 0)
	case BasicConsume:
		r.take(2) // reserved
		m.Queue, m.ConsumerTag = r.shortString(), r.shortString()
		flags := r.octet()
		m.NoAck, m.Exclusive, m.NoWait = bit(flags, 1), bit(flags, 2), bit(flags, 3)
	case BasicConsumeOk, BasicCancelOk:
		m.ConsumerTag = r.shortString()
	case BasicCancel:
		m.ConsumerTag, m.NoWait = r.shortString(), bit(r.octet(), 0)
	case BasicGet:
		r.take(2) // reserved
		m.Queue, m.NoAck = r.shortString(), bit(r.octet(), 0)
	}
}

// ClearNoWait changes a queue.declare, queue.bind or exchange.bind in place, so that the broker responds to it.
func (f *Frame) ClearNoWait() {
	var m Method
	r := reader{rest: f.View()}
	m.ID = MethodID(r.uint(4))
	if m.readControl(&r); r.err != nil {
		return
	}
	flags := &f.Payload[len(f.Payload)-len(r.rest)-1] // the last argument that is read of each
	switch m.ID {
	case QueueDeclare:
		*flags &^= 1 << 4
	case QueueBind, ExchangeBind:
		*flags &^= 1
	}
}

// AppendConnectionClose appends the connection.close with which a broker refuses a method.
func AppendConnectionClose(dst []byte, code uint16, text string, failed MethodID) []byte {
	dst, start := beginFrame(dst, TypeMethod, 0)
	dst = binary.BigEndian.AppendUint32(dst, uint32(ConnectionClose))
	dst = appendShort(binary.BigEndian.AppendUint16(dst, code), text)
	return endFrame(binary.BigEndian.AppendUint32(dst, uint32(failed)), start)
}

// bit returns one of the flags that are packed into an octet, from the lowest.
func bit(flags byte, n int) bool { return flags>>n&1 != 0 }
