package sim

import (
	"slices"
	"time"

	"spillway/workers/breaker"
	"spillway/workers/retry"
)

// bulkhead is the state of a Queue.
type bulkhead struct {
	*Queue

	index       int
	queues      []workQueue
	firstWorker int32 // its workers follow each other in simulation.workers
	tokens      *retry.Tokens
	gate        gate
	limiter     limiter
}

// workQueue is one queue at the broker.
type workQueue struct {
	levels     []ring[queued] // by priority, the highest first
	ready      int            // messages in all levels
	roundRobin ring[int32]    // indexes of the workers with credit (unused prefetch), in round-robin order
}

// addBulkhead adds the queues of a Queue, and their workers.
func (s *simulation) addBulkhead(index int, levels int) {
	q := &s.config.Queues[index]
	b := &bulkhead{
		Queue: q, index: index, queues: make([]workQueue, q.Count), firstWorker: int32(len(s.workers)),
		tokens: retry.NewTokens(s.config.Tokens), limiter: newRateLimit(q.RateLimit),
	}
	if q.Breaker != nil {
		b.gate.breaker = breaker.New(*q.Breaker)
	}
	for i := range b.queues {
		queue := &b.queues[i]
		queue.levels = make([]ring[queued], levels)
		for range q.Workers {
			s.workers = append(s.workers, worker{bulkhead: b, queue: queue})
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

// queueOf returns the work queue of a message.
func (s *simulation) queueOf(c *class, m message) *workQueue {
	queues := c.bulkhead.queues
	if len(queues) == 1 {
		return &queues[0]
	}
	return &queues[s.config.QueueOf(m.seq(), len(queues))]
}

// enqueue puts a message at the end of a priority level, and returns its work queue.
func (s *simulation) enqueue(c *class, m message, level int) *workQueue {
	q := s.queueOf(c, m)
	q.levels[level].push(queued{s.now, m})
	q.ready++
	s.ready++
	return q
}

// requeue puts a message at the head of its work queue, whatever its priority.
func (s *simulation) requeue(c *class, m message) {
	q := s.queueOf(c, m)
	q.levels[0].pushFirst(queued{s.now, m})
	q.ready++
	s.ready++
}

// dequeue removes the next message from a work queue that is not empty.
func (s *simulation) dequeue(q *workQueue) message {
	level := 0
	for q.levels[level].len() == 0 {
		level++
	}
	q.ready--
	s.ready--
	return q.levels[level].pop().message
}

// longestWait returns the longest time that a message at the head of a priority level has been in its work queue.
func (s *simulation) longestWait(now time.Duration) (longest time.Duration) {
	for _, b := range s.bulkheads {
		for i := range b.queues {
			for k := range b.queues[i].levels {
				if level := &b.queues[i].levels[k]; level.len() > 0 {
					longest = max(longest, s.ageOf(s.classOf(level.first().message), now-level.first().at))
				}
			}
		}
	}
	return longest
}
