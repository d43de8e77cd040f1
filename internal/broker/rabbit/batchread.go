package rabbit

import (
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/rawio"
)

// gatheringConn is a TCP connection that can be read in larger portions: a Read waits a little before it looks, so that more
// has come by then. A busy broker sends in portions of a few messages, each of which otherwise wakes a thread, runs some
// goroutines and lets the process fall asleep again; on two cores these changes took 44 % of the CPU time of a closed
// load (perf). The price is up to the delay in the age of what is read, so nothing that measures latency on a
// schedule asks for it.
//
// While a Read waits, the kernel is told not to wake anybody for less than a full buffer. That is the half of it that saves:
// a timer alone would leave the process to be woken by each segment as before.
type gatheringConn struct {
	*rawio.Conn
	delay atomic.Int64 // nanoseconds; 0 reads at once
	quiet bool         // the kernel has been told to be quiet; of the reading goroutine

	made  sync.Once   // makes the alarm, unless Close came first
	alarm rawio.Alarm // is there before delay is set. The runtime's timer rounds down to milliseconds, and so wakes twice (Go 1.26, epoll)
}

// gather sets the longest wait before each Read. It may be called at any time. Where the kernel has no alarm, nothing is gathered.
func (g *gatheringConn) gather(delay time.Duration) {
	if delay == 0 || g.Raw() == nil {
		return
	}
	g.made.Do(func() { g.alarm = rawio.NewAlarm() })
	if g.alarm != nil {
		g.delay.Store(int64(delay))
	}
}

// Close implements net.Conn.
func (g *gatheringConn) Close() error {
	g.made.Do(func() {})
	if g.alarm != nil {
		defer g.alarm.Close()
	}
	return g.Conn.Close()
}

const (
	// gatherFrom is the window, or prefetch, from which on reads are gathered. Below it the peer may have to wait for us with
	// nothing left to send: a window of one would carry a message per wait, and no more.
	gatherFrom = 100
	// gatherEach is the wait for each message of a window, which could still carry 65,000 messages a second: several times what a queue takes.
	gatherEach = 15 * time.Microsecond
	gatherMost = 5 * time.Millisecond
)

// gatherDelay returns the wait that suits a closed load with a window, or a prefetch.
func gatherDelay(window int) time.Duration {
	if window < gatherFrom {
		return 0
	}
	return min(time.Duration(window)*gatherEach, gatherMost).Truncate(time.Millisecond)
}

// looks is how often a Read waits in vain before it asks the kernel to be woken. A broker that writes to its disk is silent for some milliseconds;
// then it costs more to be woken by the first bytes than to look again.
const looks = 5

// Read implements net.Conn. When nothing has come during the waits it blocks until something does, as any Read: the next one
// waits again.
func (g *gatheringConn) Read(p []byte) (int, error) {
	if delay := time.Duration(g.delay.Load()); delay > 0 {
		g.setQuiet(true)
		for range looks {
			g.alarm.Sleep(untilLook(time.Since(firstLook), delay)) // after Close it fails, and so does the read
			if n, err := g.ReadNow(p); n > 0 || err != nil {
				return n, err
			}
		}
		g.setQuiet(false)
	}
	return g.Conn.Read(p)
}

// firstLook is what all connections count their waits from. So they look at the same instants, and the process wakes once for all of them.
var firstLook = time.Now()

// untilLook returns how long it is from an offset to the next multiple of the delay.
func untilLook(now, delay time.Duration) time.Duration { return delay - now%delay }

// setQuiet tells the kernel how much must have come before it wakes a reader: a full buffer, or anything.
func (g *gatheringConn) setQuiet(quiet bool) {
	if quiet == g.quiet {
		return
	}
	bytes := 1
	if quiet {
		bytes = largestRead
	}
	if wakeFrom(g.Raw(), bytes) == nil { // a kernel that does not know of it costs what it did before
		g.quiet = quiet
	}
}
