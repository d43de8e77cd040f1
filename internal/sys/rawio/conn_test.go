package rawio_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"spillway/internal/sys/rawio"
	"spillway/internal/testutil/must"
)

// pair returns the two ends of a connection.
func pair(t *testing.T, network, address string) (near *rawio.Conn, far net.Conn) {
	t.Helper()
	listener := must.Get(net.Listen(network, address))(t)
	defer listener.Close()
	near = must.Get(rawio.Dial(t.Context(), network, listener.Addr().String()))(t).(*rawio.Conn)
	far = must.Get(listener.Accept())(t)
	t.Cleanup(func() {
		_ = near.Close()
		_ = far.Close()
	})
	return near, far
}

func TestAConnectionCarriesMoreThanTheSocketsHold(t *testing.T) {
	t.Parallel()
	sent := bytes.Repeat([]byte("0123456789"), 1<<20)
	for network, address := range map[string]string{"tcp": "127.0.0.1:0", "unix": filepath.Join(t.TempDir(), "s")} {
		near, far := pair(t, network, address)
		written := make(chan error, 1)
		go func() {
			_, err := near.Write(sent)
			written <- err
		}()
		got := make([]byte, len(sent))
		must.Get(io.ReadFull(far, got))(t)
		must.Do(t, <-written)
		go func() {
			_, err := far.Write(sent)
			written <- errors.Join(err, far.Close())
		}()
		back := must.Get(io.ReadAll(near))(t)
		must.Do(t, <-written)
		if !bytes.Equal(got, sent) || !bytes.Equal(back, sent) {
			t.Errorf("%s: other bytes came than were sent", network)
		}
	}
}

func TestReadReturnsEOFAfterClose(t *testing.T) {
	t.Parallel()
	near, far := pair(t, "tcp", "127.0.0.1:0")
	must.Do(t, far.Close())
	if _, err := near.Read(make([]byte, 8)); !errors.Is(err, io.EOF) { // blocks until the connection ends
		t.Errorf("%v at the end", err)
	}
}

// The errors must match those of package net, because users read them.
func TestErrorsAreThoseOfTheConnection(t *testing.T) {
	t.Parallel()
	tooMuch := make([]byte, 16<<20) // exceeds the socket buffer, so a write blocks until the reset
	for name, row := range map[string]struct {
		end  func(near, far net.Conn) error
		want error
	}{
		"reset":        {func(_, far net.Conn) error { return errors.Join(far.(*net.TCPConn).SetLinger(0), far.Close()) }, syscall.ECONNRESET},
		"closed by us": {func(near, _ net.Conn) error { return near.Close() }, net.ErrClosed},
		"a deadline":   {func(near, _ net.Conn) error { return near.SetDeadline(time.Now()) }, os.ErrDeadlineExceeded},
	} {
		for operation, do := range map[string]func(*rawio.Conn, []byte) (int, error){"read": (*rawio.Conn).Read, "write": (*rawio.Conn).Write} {
			near, far := pair(t, "tcp", "127.0.0.1:0") // one for each: a socket reports a reset only once
			must.Do(t, row.end(near, far))
			_, err := do(near, tooMuch)
			want := operation + " tcp " + near.LocalAddr().String() + "->" + near.RemoteAddr().String() + ": "
			if !errors.Is(err, row.want) || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%s: %v, want %s%v", name, err, want, row.want)
			}
		}
	}
}
