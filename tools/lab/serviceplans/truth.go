package serviceplans

import (
	"container/heap"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"spillway/internal/result"
)

// This file is a plain simulation of a user's service, message by message. It is the truth for plans,
// and shares no code with them.

// service is how a service really behaves.
type service struct {
	each       float64 // messages per second of one instance alone
	contention float64 // share by which each further instance slows all others
	ceiling    float64 // messages per second that its dependency takes; 0 for any
	partitions int     // on Kafka; 0 on RabbitMQ
	hotShare   float64 // of the messages that have one key, and so the first partition
	sigma      float64 // of the logarithm of an attempt's time; 0 if that varies little
	prefetches bool    // the instances get the messages in turn, also while they are busy
	start      float64 // seconds within which its instances begin to work in a run, after they have subscribed

	failShare float64
	delays    []time.Duration // nil if it waits for the end of an outage
	attempts  int

	ttl       float64 // of the work queue, in seconds; 0 for none
	maxLength int
}

// episode is a load on some instances. Its times are in seconds.
type episode struct {
	steps      []step
	backlog    int
	topUp      bool      // during the load, a new message follows each first attempt
	recorded   []float64 // arrivals that replace those of the steps
	startsLate bool
	even       bool // arrivals are evenly spaced
	outageFrom float64
	outageFor  float64
	instances  int
	speed      float64
	timeScale  float64 // of the delays
	cutOff     float64 // no attempt starts later
}

type step struct{ rate, seconds float64 }

// observed is what happened in an episode.
type observed struct {
	offered, handled, parked, failed int
	handledInLoad                    int
	waitingRetries                   int // at the cut-off
	oldest, longestWait              float64
	longestQueue                     int
	storm                            int // most retries delivered in a second
	retries                          []result.ServiceRetry
	sojourns                         []float64
	seconds                          []second
}

// second is a row of a run's series.
type second struct {
	handled int
	wait    float64 // of the oldest message that was waiting at its end
}

// attemptSeconds returns how long an attempt takes when n instances are busy.
func (s *service) attemptSeconds(n int) float64 {
	if s.partitions > 0 {
		n = min(n, s.partitions)
	}
	t := (1 + s.contention*float64(n-1)) / s.each
	if s.ceiling > 0 {
		t = max(t, float64(n)/s.ceiling)
	}
	return t
}

// capacity returns the rate above which one of n instances falls behind.
func (s *service) capacity(n int) float64 {
	share := 1 / float64(n)
	if s.partitions > 0 {
		share = s.hotShare + (1-s.hotShare)*float64((s.partitions+n-1)/n)/float64(s.partitions)
	}
	return 1 / (share * s.attemptSeconds(n))
}

// refusalShare is the time of an attempt in the outage, as a share of a successful one's.
const refusalShare = 0.1

// world is the state of an episode.
type world struct {
	*service
	episode
	observed

	source  *rand.Rand
	pending messageHeap
	freeAt  []float64 // of each instance
	starts  []float64 // of all attempts so far
	storms  map[int]int
	loadEnd float64
}

func (s *service) simulate(e episode, source *rand.Rand) observed {
	w := &world{service: s, episode: e, source: source, freeAt: make([]float64, e.instances), storms: map[int]int{}}
	arrivals := w.arrivals()
	w.offered = len(arrivals)
	w.seconds = make([]second, int(w.loadEnd))
	for i := range w.freeAt {
		if e.startsLate {
			w.freeAt[i] = s.start * source.Float64()
		}
	}
	for len(arrivals) > 0 || len(w.pending) > 0 {
		if len(w.pending) == 0 || (len(arrivals) > 0 && arrivals[0] <= w.pending[0].queuedAt) {
			w.attempt(message{due: arrivals[0], queuedAt: arrivals[0]})
			arrivals = arrivals[1:]
		} else {
			w.attempt(heap.Pop(&w.pending).(message))
		}
	}
	return w.observed
}

func (w *world) arrivals() []float64 {
	times := slices.Repeat([]float64{0}, w.backlog)
	for _, s := range w.steps {
		at := w.loadEnd
		w.loadEnd += s.seconds
		for s.rate > 0 && w.recorded == nil {
			gap := 1.0
			if !w.even {
				gap = w.source.ExpFloat64()
			}
			if at += gap / s.rate; at >= w.loadEnd {
				break
			}
			times = append(times, at)
		}
	}
	return append(times, w.recorded...)
}

// instanceFor chooses the first free instance, the next in turn, or on Kafka that of a partition.
func (w *world) instanceFor() int {
	switch {
	case w.partitions > 0 && w.source.Float64() < w.hotShare:
		return 0
	case w.partitions > 0:
		return w.source.IntN(w.partitions) % w.instances
	case w.prefetches && !w.topUp:
		return len(w.starts) % w.instances
	default:
		return slices.Index(w.freeAt, slices.Min(w.freeAt))
	}
}

// spread returns the time of an attempt as a multiple of the mean.
func (w *world) spread() float64 {
	if w.sigma > 0 {
		return math.Exp(w.sigma*w.source.NormFloat64() - w.sigma*w.sigma/2)
	}
	return 0.7 + 0.6*w.source.Float64()
}

func (w *world) attempt(m message) {
	instance := w.instanceFor()
	start := max(m.queuedAt, w.freeAt[instance])
	inOutage := start >= w.outageFrom && start < w.outageFrom+w.outageFor
	if inOutage && w.delays == nil {
		start = w.outageFrom + w.outageFor
		inOutage = false
	}
	w.recordWait(m, start)
	if start > w.cutOff {
		if m.queuedAt > w.cutOff {
			w.waitingRetries++
		}
		return
	}
	w.recordDelivery(m, start)
	length := w.attemptSeconds(w.instances) * w.spread() / w.speed
	if inOutage {
		length = refusalShare / w.each
	}
	end := start + length
	w.freeAt[instance] = end
	w.oldest = max(w.oldest, end-m.due)
	if w.topUp && m.failures == 0 && end < w.loadEnd {
		w.offered++
		heap.Push(&w.pending, message{due: end, queuedAt: end})
	}
	switch {
	case !inOutage && w.source.Float64() >= w.failShare:
		w.handled++
		w.sojourns = append(w.sojourns, end-m.due)
		if int(end) < len(w.seconds) {
			w.handledInLoad++
			w.seconds[int(end)].handled++
		}
	case m.failures+1 >= w.attempts:
		w.parked++
	default:
		w.failed++
		delay := w.timeScale * w.delays[min(m.failures, len(w.delays)-1)].Seconds()
		heap.Push(&w.pending, message{due: m.due, failedAt: end, queuedAt: end + delay, failures: m.failures + 1})
	}
}

func (w *world) recordWait(m message, start float64) {
	for i := int(m.queuedAt); i < min(int(start), len(w.seconds)) && !math.IsInf(w.cutOff, 1); i++ { // only a run has a series
		w.seconds[i].wait = max(w.seconds[i].wait, float64(i+1)-m.queuedAt)
	}
}

func (w *world) recordDelivery(m message, start float64) {
	w.longestWait = max(w.longestWait, start-m.queuedAt)
	ahead := len(w.starts) - sort.SearchFloat64s(w.starts, m.queuedAt)
	w.longestQueue = max(w.longestQueue, ahead)
	w.starts = append(w.starts, start)
	if m.failures == 0 {
		return
	}
	w.storms[int(start)]++
	w.storm = max(w.storm, w.storms[int(start)])
	if m.failures > len(w.retries) {
		w.retries = append(w.retries, result.ServiceRetry{MinWaitSeconds: math.Inf(1)})
	}
	const deliverySeconds = 0.001
	r := &w.retries[m.failures-1]
	r.Messages++
	r.MinWaitSeconds = min(r.MinWaitSeconds, start-m.failedAt+deliverySeconds)
	r.QueueEmpty = r.QueueEmpty || ahead == 0
}

type message struct {
	due, failedAt, queuedAt float64
	failures                int
}

// messageHeap has the retries and top-ups in the order in which they are queued.
type messageHeap []message

func (h *messageHeap) Len() int           { return len(*h) }
func (h *messageHeap) Less(i, j int) bool { return (*h)[i].queuedAt < (*h)[j].queuedAt }
func (h *messageHeap) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *messageHeap) Push(m any)         { *h = append(*h, m.(message)) }

func (h *messageHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
