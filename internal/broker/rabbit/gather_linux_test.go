package rabbit

import (
	"errors"
	"io"
	"syscall"
	"testing"
	"time"

	"spillway/internal/must"
	"spillway/internal/rawio"
)

// lowWater returns from how many bytes on the kernel wakes a reader of the connection.
func lowWater(t *testing.T, g *gatheringConn) (bytes int) {
	t.Helper()
	var err error
	failed := g.Raw().Control(func(fd uintptr) {
		bytes, err = syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT)
	})
	must.Do(t, errors.Join(failed, err))
	return bytes
}

// TestTheKernelIsQuietWhileAReadGathers: a timer alone would save little, since the process would be woken all the same.
func TestTheKernelIsQuietWhileAReadGathers(t *testing.T) {
	t.Parallel()
	near, far := tcpPair(t)
	g := &gatheringConn{Conn: rawio.New(near)}
	if n := lowWater(t, g); n != 1 {
		t.Fatalf("a connection that does not gather wakes from %d bytes on", n)
	}
	g.gather(time.Millisecond)
	eventually(t, "a connection that gathers wakes from many bytes on", func() bool { // not after a read that found nothing at first
		must.Get(far.Write([]byte("x")))(t)
		must.Get(g.Read(make([]byte, 8)))(t)
		return lowWater(t, g) > 1
	})
}

func TestAGatheringReadWaitsForTheNextLookAndThenTakesWhatHasCome(t *testing.T) {
	t.Parallel()
	const delay = 20 * time.Millisecond
	g, far := gatheringPair(t, delay)
	eventually(t, "one read takes all three portions", func() bool { // a busy kernel may hand one over after the wait
		next := time.Since(firstLook).Truncate(delay) + delay
		for range 3 {
			must.Get(far.Write([]byte("abc")))(t)
		}
		n, err := g.Read(make([]byte, 9))
		if at := time.Since(firstLook); err != nil || at < next {
			t.Fatalf("read %d bytes at %v (%v), want a wait until %v", n, at, err, next)
		}
		must.Get(io.ReadFull(g, make([]byte, 9-n)))(t)
		return n == 9
	})
}

func TestAClosedConnectionKeepsNoAlarm(t *testing.T) {
	t.Parallel()
	early, _ := gatheringPair(t, time.Millisecond)
	late, _ := gatheringPair(t, 0)
	must.Do(t, errors.Join(early.Close(), late.Close()))
	late.gather(time.Millisecond)
	if early.alarm.Sleep(time.Millisecond) || late.alarm != nil {
		t.Error("an alarm is still open")
	}
}
