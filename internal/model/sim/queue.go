package sim

import (
	"slices"
	"time"

	"spillway/workers/retry"
)

// bulkhead is the state of a Queue.
type bulkhead struct {
	*Queue

	queues  []workQueue
	limiter limiter
	retries int // those that have got a partition
}

// workQueue is one queue at the broker.
type workQueue struct {
	levels     []ring[queued] // by priority, the highest first
	ready      int            // messages in all levels
	roundRobin ring[int32]    // indexes of the workers with credit (unused prefetch), in round-robin order
	polls      openPolls      // those that have left roundRobin for a long poll
}

// addBulkhead adds the queues of a Queue, and their workers.
func (s *simulation) addBulkhead(index int, levels int) {
	q := &s.config.Queues[index]
	b := &bulkhead{Queue: q, queues: make([]workQueue, q.Count), limiter: newRateLimit(q.RateLimit)}
	for i := range b.queues {
		queue := &b.queues[i]
		queue.levels = make([]ring[queued], levels)
		for range q.Workers {
			w := worker{bulkhead: b, queue: queue, gate: newGate(q.Breaker), tokens: retry.NewTokens(q.tokens), pool: &s.sharedPool}
			if q.Connections > 0 {
				w.pool = &pool{free: q.Connections}
			}
			s.workers = append(s.workers, w)
		}
	}

	s.bulkheads = append(s.bulkheads, b)
}

// priorityLevels returns the priorities of the classes, the highest first, and each once.
func priorityLevels(classes []Class) (levels []int) {
	for i := range classes {
		levels = append(levels, classes[i].Priority)
	}
	slices.Sort(levels)
	slices.Reverse(levels)
	return slices.Compact(levels)
}

// broker moves messages into and out of the work queues.
type broker struct {
	queueOf func(seq int64, queues int) int // Config.QueueOf
	ready   int                             // messages in all work queues
	repeats int                             // those of them that were handled before
}

// find returns the work queue of a message.
func (b *broker) find(c *class, m message) *workQueue {
	queues := c.bulkhead.queues
	partitions := c.bulkhead.Partitions
	switch {
	case len(queues) == 1:
		return &queues[0]
	case partitions == 0:
		return &queues[b.queueOf(m.seq(), len(queues))]
	case m.attempt() == 1:
		return &queues[b.queueOf(m.seq(), partitions)%len(queues)]
	default:
		c.bulkhead.retries++
		return &queues[c.bulkhead.retries%partitions%len(queues)]
	}
}

// enqueue puts a message at the end of a priority level, and returns its work queue.
func (b *broker) enqueue(c *class, m message, level int, now time.Duration) *workQueue {
	q := b.find(c, m)
	q.levels[level].push(queued{now, m})
	q.ready++
	b.ready++
	return q
}

// dequeue removes the next message from a work queue that is not empty.
func (b *broker) dequeue(q *workQueue) queued {
	level := 0
	for q.levels[level].len() == 0 {
		level++
	}
	q.ready--
	b.ready--

	m := q.levels[level].pop()
	if m.isRepeat() {
		b.repeats--
	}
	return m
}

// longestWait returns the longest time that a message at the head of a priority level has been in its work queue.
func (s *simulation) longestWait(now time.Duration) (longest time.Duration) {
	for _, b := range s.bulkheads {
		for i := range b.queues {
			for k := range b.queues[i].levels {
				if level := &b.queues[i].levels[k]; level.len() > 0 {
					longest = max(longest, s.config.ageOf(s.classOf(level.first().message), now-level.first().at))
				}
			}
		}
	}
	return longest
}
