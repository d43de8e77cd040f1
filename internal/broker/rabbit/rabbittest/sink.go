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

// sinkRole is the role of a child process that acts as a fake broker.
const sinkRole child.Role = "sink"

// IsSink reports whether this process was started by Sink. The TestMain of a package that uses Sink
// must check this first and, if it is true, call RunSink in place of the tests.
func IsSink() bool { return sinkRole.IsCurrent() }

// Sink starts a process that confirms and discards every message immediately, and returns its URI.
// It allows measuring a publisher's cost at rates that no broker sustains. It has one virtual host
// and accepts any user, password and exchange.
func Sink(tb testing.TB) (uri string) {
	tb.Helper()
	cmd := must.Get(sinkRole.Command())(tb)
	stdin := must.Get(cmd.StdinPipe())(tb)
	stdout := must.Get(cmd.StdoutPipe())(tb)
	exited := must.Get(child.Start(cmd))(tb)
	tb.Cleanup(func() {
		_ = stdin.Close()
		if err := <-exited; err != nil {
			tb.Log("sink exited:", err)
		}
	})
	must.Get(fmt.Fscanln(stdout, &uri))(tb)
	return uri
}

// RunSink is the main function of the sink process. It returns the exit code.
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
			_ = (&sinkConnection{Conn: conn}).serve() // the client reports the closed connection
		}()
	}
}

// sinkConnection is the server side of an AMQP connection.
type sinkConnection struct {
	net.Conn
	response  []byte // bytes to send in response to the last read
	published uint64 // tag of the last complete message
	confirmed uint64
	channel   uint16 // channel of the messages
	remaining uint64 // body bytes of the current message still to be read
}

// Method ids: the class in the upper 16 bits, the method in the lower.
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
	c.appendMethod(0, connectionStart, "\x00\x09"+"\x00\x00\x00\x00"+"\x00\x00\x00\x05PLAIN"+"\x00\x00\x00\x05en_US")
	for buffer, carriedOver := make([]byte, 1<<20), 0; ; {
		if _, err := c.Write(c.response); err != nil {
			return err
		}
		c.response = c.response[:0]
		n, err := c.Read(buffer[carriedOver:])
		if err != nil {
			return err
		}
		unread := buffer[:carriedOver+n]
		for {
			f, complete, err := frame.Split(unread)
			if err != nil {
				return err
			}
			if !complete {
				break
			}
			c.handleFrame(&f)
			unread = unread[f.Size:]
		}
		carriedOver = copy(buffer, unread)
		if c.published > c.confirmed {
			c.confirmed = c.published
			c.response = frame.AppendAck(c.response, c.channel, c.confirmed, true)
		}
	}
}

func (c *sinkConnection) handleFrame(f *frame.Frame) {
	switch f.Type {
	case frame.TypeMethod:
		c.reply(f.Channel, binary.BigEndian.Uint32(f.Payload))
	case frame.TypeHeader:
		c.channel, c.remaining = f.Channel, binary.BigEndian.Uint64(f.Payload[4:])
		c.countBody(0)
	case frame.TypeBody:
		c.countBody(len(f.Payload))
	}
}

// countBody records n body bytes of the current message.
func (c *sinkConnection) countBody(bytes int) {
	if c.remaining -= uint64(bytes); c.remaining == 0 {
		c.published++
	}
}

// reply responds to a synchronous method. The id of a response is that of its request plus one,
// except that connection.tune answers connection.start-ok.
func (c *sinkConnection) reply(channel uint16, method uint32) {
	switch method {
	case connectionStartOK:
		c.appendMethod(0, connectionTune, "\x07\xff"+"\x00\x02\x00\x00"+"\x00\x00") // 2047 channels, 128 KiB frames, no heartbeat
	case connectionOpen:
		c.appendMethod(0, method+1, "\x00")
	case channelOpen:
		c.appendMethod(channel, method+1, "\x00\x00\x00\x00")
	case confirmSelect, channelClose, connectionClose:
		c.appendMethod(channel, method+1, "")
	}
}

// appendMethod adds a method frame to the response.
func (c *sinkConnection) appendMethod(channel uint16, method uint32, arguments string) {
	c.response = append(c.response, frame.TypeMethod)
	c.response = binary.BigEndian.AppendUint16(c.response, channel)
	c.response = binary.BigEndian.AppendUint32(c.response, uint32(4+len(arguments)))
	c.response = binary.BigEndian.AppendUint32(c.response, method)
	c.response = append(append(c.response, arguments...), 0xCE)
}
