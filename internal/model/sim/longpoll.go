package sim

import (
	"cmp"
	"slices"
	"time"
)

// LongPolls describes a broker that answers the workers' open requests in an arbitrary order. Each request has a random
// rank, and the highest gets the next message. Those of low rank stay open until they expire, while the worker that
// was just served draws again. So one worker often gets many messages in a row. The zero value means round robin.
type LongPolls struct {
	Wait time.Duration // after which a request expires, and is repeated
	Gap  time.Duration // from a delivery to the worker's next request
}

// openPolls are the long polls of a queue. They all expire at once.
type openPolls struct {
	byRank    []openPoll // the highest last
	expiresAt time.Duration
}

type openPoll struct {
	rank   uint64
	worker int32
}

func compareRanks(a, b openPoll) int { return cmp.Compare(a.rank, b.rank) }

func (q *workQueue) hasWaitingWorker() bool { return q.roundRobin.len() > 0 || len(q.polls.byRank) > 0 }

// nextWorker removes the waiting worker that gets the next message. If no long poll is open, the workers take turns, so
// LongPolls changes no capacity.
func (s *simulation) nextWorker(q *workQueue) (workerIndex int32) {
	if s.config.Broker.LongPolls.Wait == 0 {
		return q.roundRobin.pop()
	}

	s.updatePolls(q)
	if open := q.polls.byRank; len(open) > 0 {
		workerIndex = open[len(open)-1].worker
		q.polls.byRank = open[:len(open)-1]
	} else {
		workerIndex = q.roundRobin.pop()
	}

	s.workers[workerIndex].pollOpensAt = s.now + s.config.Broker.LongPolls.Gap
	return workerIndex
}

// updatePolls repeats the long polls that have expired, and opens those that have reached the broker.
func (s *simulation) updatePolls(q *workQueue) {
	polls := &q.polls
	if s.now >= polls.expiresAt {
		polls.expiresAt = s.now + s.config.Broker.LongPolls.Wait
		for i := range polls.byRank {
			polls.byRank[i].rank = s.rng.Uint64()
		}
		slices.SortFunc(polls.byRank, compareRanks)
	}

	for q.roundRobin.len() > 0 && s.workers[*q.roundRobin.first()].pollOpensAt <= s.now {
		poll := openPoll{rank: s.rng.Uint64(), worker: q.roundRobin.pop()}
		i, _ := slices.BinarySearchFunc(polls.byRank, poll, compareRanks)
		polls.byRank = slices.Insert(polls.byRank, i, poll)
	}
}
