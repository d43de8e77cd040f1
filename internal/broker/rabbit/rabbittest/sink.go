package rabbittest

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"testing"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
)

// sink is the role of a process that takes messages in place of a broker.
const sink child.Role = "sink"

// IsSink reports whether this process was started by Sink. The TestMain of whoever calls that asks it first.
func IsSink() bool { return sink.IsOurs() }

// Sink starts a process that confirms every message at once and keeps none, and returns its address. So what a publisher costs can be measured at rates
// that no broker takes. It has one virtual host, any name and password, and all exchanges.
func Sink(tb testing.TB) (uri string) {
	tb.Helper()
	cmd := must.Get(sink.Command())(tb)
	until := must.Get(cmd.StdinPipe())(tb)
	says := must.Get(cmd.StdoutPipe())(tb)
	ended := must.Get(child.Start(cmd))(tb)
	tb.Cleanup(func() {
		_ = until.Close()
		if err := <-ended; err != nil {
			tb.Log("the sink has ended:", err)
		}
	})
	must.Get(fmt.Fscanln(says, &uri))(tb)
	return uri
}

// RunSink is the life of that process. It returns the exit code.
func RunSink() int {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Fprintf(os.Stdout, "amqp://guest:guest@%s/\n", listener.Addr())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = listener.Close()
	}()
	for {
		conn, err := listener.Accept()
		if err != nil {
			return 0
		}
		go func() {
			defer conn.Close()
			_ = (&sinkConnection{Conn: conn}).serve() // whoever sends something else is gone, and says so
		}()
	}
}

// sinkConnection is the broker's end of an AMQP connection.
type sinkConnection struct {
	net.Conn
	answer    []byte // to what was read last
	published uint64 // the tag of the last whole message
	confirmed uint64
	channel   uint16 // of the messages
	left      uint64 // bytes that lack of the present one
}

// Classes and methods, as one number each.
const (
	connectionStart   = 10<<16 | 10
	connectionStartOK = 10<<16 | 11
	connectionTune    = 10<<16 | 30
	connectionOpen    = 10<<16 | 40
	connectionClose   = 10<<16 | 50
	channelOpen       = 20<<16 | 10
	channelClose      = 20<<16 | 40
	confirmSelect     = 85<<16 | 10
)

func (c *sinkConnection) serve() error {
	if _, err := io.ReadFull(c, make([]byte, len("AMQP")+4)); err != nil {
		return err
	}
	c.say(0, connectionStart, "\x00\x09"+"\x00\x00\x00\x00"+"\x00\x00\x00\x05PLAIN"+"\x00\x00\x00\x05en_US")
	for buffer, rest := make([]byte, 1<<20), 0; ; {
		if _, err := c.Write(c.answer); err != nil {
			return err
		}
		c.answer = c.answer[:0]
		n, err := c.Read(buffer[rest:])
		if err != nil {
			return err
		}
		unread := buffer[:rest+n]
		for {
			f, whole, err := frame.Split(unread)
			if err != nil {
				return err
			}
			if !whole {
				break
			}
			c.take(&f)
			unread = unread[f.Size:]
		}
		rest = copy(buffer, unread)
		if c.published > c.confirmed {
			c.confirmed = c.published
			c.answer = frame.AppendAck(c.answer, c.channel, c.confirmed, true)
		}
	}
}

func (c *sinkConnection) take(f *frame.Frame) {
	switch f.Type {
	case frame.TypeMethod:
		c.reply(f.Channel, binary.BigEndian.Uint32(f.Payload))
	case frame.TypeHeader:
		c.channel, c.left = f.Channel, binary.BigEndian.Uint64(f.Payload[4:])
		c.count(0)
	case frame.TypeBody:
		c.count(len(f.Payload))
	}
}

// count notes so many bytes of a message.
func (c *sinkConnection) count(bytes int) {
	if c.left -= uint64(bytes); c.left == 0 {
		c.published++
	}
}

// reply answers a method that asks for one. Its number is the next, but for the login's.
func (c *sinkConnection) reply(channel uint16, method uint32) {
	switch method {
	case connectionStartOK:
		c.say(0, connectionTune, "\x07\xff"+"\x00\x02\x00\x00"+"\x00\x00") // 2047 channels, frames of 128 KiB, no heartbeat of its own
	case connectionOpen:
		c.say(0, method+1, "\x00")
	case channelOpen:
		c.say(channel, method+1, "\x00\x00\x00\x00")
	case confirmSelect, channelClose, connectionClose:
		c.say(channel, method+1, "")
	}
}

// say adds a method with its arguments to the answer.
func (c *sinkConnection) say(channel uint16, method uint32, arguments string) {
	c.answer = append(c.answer, frame.TypeMethod)
	c.answer = binary.BigEndian.AppendUint16(c.answer, channel)
	c.answer = binary.BigEndian.AppendUint32(c.answer, uint32(4+len(arguments)))
	c.answer = binary.BigEndian.AppendUint32(c.answer, method)
	c.answer = append(append(c.answer, arguments...), 0xCE)
}
