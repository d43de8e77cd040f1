package rabbit

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"spillway/internal/must"
	"spillway/internal/rawio"
)

// gatheringPair returns a connection that gathers what it reads, and its far end.
func gatheringPair(t *testing.T, delay time.Duration) (g *gatheringConn, far net.Conn) {
	t.Helper()
	near, far := tcpPair(t)
	g = &gatheringConn{Conn: rawio.New(near)}
	g.gather(delay)
	return g, far
}

func TestConnectionsLookAtTheSameInstants(t *testing.T) {
	t.Parallel()
	for now, want := range map[time.Duration]time.Duration{30: 60, 31: 60, 59: 60, 60: 90} {
		if next := now + untilLook(now, 30); next != want {
			t.Errorf("a wait from %v ends at %v, want %v", now, next, want)
		}
	}
}

func TestAGatheringReadBlocksWhenNothingHasCome(t *testing.T) {
	t.Parallel()
	g, far := gatheringPair(t, time.Millisecond)
	read := make(chan []byte, 1)
	go func() {
		buffer := make([]byte, 64)
		n, _ := g.Read(buffer)
		read <- buffer[:n]
	}()
	time.Sleep(50 * time.Millisecond) // many times the delay: the read is past its look, and waits
	must.Get(far.Write([]byte("x")))(t)
	if got := <-read; !bytes.Equal(got, []byte("x")) {
		t.Errorf("read %q: one byte has to end the wait", got)
	}
}

func TestAGatheringReadEndsWithItsConnection(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		end  func(near, far net.Conn)
		want error
	}{
		"closed by the peer":     {func(_, far net.Conn) { _ = far.Close() }, io.EOF},
		"closed by us":           {func(near, _ net.Conn) { _ = near.Close() }, net.ErrClosed},
		"a deadline that passed": {func(near, _ net.Conn) { _ = near.SetReadDeadline(time.Now()) }, os.ErrDeadlineExceeded},
	} {
		g, far := gatheringPair(t, time.Millisecond)
		row.end(g, far)
		if _, err := g.Read(make([]byte, 8)); !errors.Is(err, row.want) {
			t.Errorf("%s: %v, want %v", name, err, row.want)
		}
	}
}

func TestAWindowCanCarrySeveralTimesWhatAQueueTakes(t *testing.T) {
	t.Parallel()
	for window := range 1001 {
		delay := gatherDelay(window)
		if window < gatherFrom && delay != 0 {
			t.Errorf("a window of %d waits for %v, want none", window, delay)
		}
		if rate := float64(window) / delay.Seconds(); window >= gatherFrom && (delay == 0 || rate < 60_000) {
			t.Errorf("a window of %d waits for %v: %.0f messages/s", window, delay, rate)
		}
	}
}
