package tap

import (
	"encoding/binary"
	"io"
	"net"
	"syscall"
	"time"
)

// timestampReader reads a socket with the kernel's receive timestamps (SO_TIMESTAMP, socket(7)).
// The client's latency includes the time that the tap waits for a CPU before it reads, so the tap's
// latency must include it too.
type timestampReader struct {
	raw     syscall.RawConn
	control [64]byte // buffer for one timestamp
}

func newTimestampReader(conn net.Conn) (*timestampReader, error) {
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return nil, err
	}
	return &timestampReader{raw: raw}, raw.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_TIMESTAMP, 1) // if this fails, read uses the current time
	})
}

// read reads into p, and returns when the last of the bytes arrived, or the current time if the
// kernel does not report that.
func (r *timestampReader) read(p []byte) (n int, at time.Time, err error) {
	var controlSize int
	if readErr := r.raw.Read(func(fd uintptr) bool {
		n, controlSize, _, _, err = syscall.Recvmsg(int(fd), p, r.control[:], 0)
		return err != syscall.EAGAIN
	}); readErr != nil {
		return 0, at, readErr
	}
	if err != nil {
		return 0, at, err
	}
	if n == 0 {
		return 0, at, io.EOF
	}
	messages, _ := syscall.ParseSocketControlMessage(r.control[:controlSize])
	for _, m := range messages {
		var stamp syscall.Timeval
		if _, err := binary.Decode(m.Data, binary.NativeEndian, &stamp); err == nil && m.Header.Type == syscall.SCM_TIMESTAMP {
			return n, time.Unix(stamp.Unix()), nil
		}
	}
	return n, time.Now(), nil
}
