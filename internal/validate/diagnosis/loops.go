package diagnosis

import "time"

const (
	// maxLoops bounds the messages whose requeues are counted, to about 5 MiB. The first messages
	// are enough to detect a loop.
	maxLoops = 1 << 16
	// loopThreshold is the number of requeues at which an unhandled message counts as looping.
	loopThreshold = 3
	// A loop is hot if it has at least hotThreshold requeues, less than hotInterval apart on average. A
	// backoff is slower than that.
	hotThreshold = 10
	hotInterval  = 500 * time.Millisecond
)

// loops counts the requeues of each message that had one.
type loops map[int64]loop

type loop struct {
	requeues    int64
	first, last time.Time
}

func (l loops) add(seq int64, at time.Time) {
	entry, known := l[seq]
	if !known {
		if len(l) == maxLoops {
			return
		}
		entry.first = at
	}
	entry.requeues, entry.last = entry.requeues+1, at
	l[seq] = entry
}

func (l loop) hot() bool {
	return l.requeues >= hotThreshold && l.last.Sub(l.first) < time.Duration(l.requeues-1)*hotInterval
}
