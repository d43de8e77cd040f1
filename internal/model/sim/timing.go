package sim

import (
	"cmp"
	"math/bits"
	"slices"
	"time"
)

// Stage is a place where a message, or a handler, spends time.
type Stage uint8

// Stages.
const (
	InPublisher       Stage = iota // until the message is in its work queue
	InQueue                        // until the broker delivers it
	InWorker                       // prefetched, until a handler takes it; also the time of the other messages in its batch
	AtClassLimit                   // prefetched, until the rate limit of its class lets it pass
	InLinger                       // while a free handler waits for its batch to fill
	AtRateLimit                    // until its call may start
	AtPool                         // until its handler has a connection of the shared pool
	AtOwnPool                      // the same for the pool of its worker
	AtRowLock                      // until its transaction has the stock row
	AtSlots                        // until the dependency takes its call
	AtServers                      // until it is the turn of its commit; see Config.Capacity
	InCall                         // the handler's work and commit
	InRetryDelay                   // between attempts
	InEarlierAttempts              // all other time before its last attempt
	InOutage                       // any wait during an outage in which none of its attempts can succeed
	stageCount
)

// Spent has an amount of time for each Stage.
type Spent [stageCount]float64

// Total returns the sum over all stages.
func (s *Spent) Total() (sum float64) {
	for _, x := range s {
		sum += x
	}
	return sum
}

// Shares returns each stage as a fraction of the total.
func (s *Spent) Shares() (shares Spent) {
	if total := s.Total(); total > 0 {
		shares.add(s, 1/total)
	}
	return shares
}

func (s *Spent) add(other *Spent, weight float64) {
	for stage, x := range other {
		s[stage] += weight * x
	}
}

// Timing says where the time of one class went. Only the ratios between its amounts have a meaning.
type Timing struct {
	Handlers  Spent         // of the handlers that had its messages, failed attempts included, and of its waits AtClassLimit
	Oldest    Spent         // of the message that was finished or parked at the highest age
	OldestAge time.Duration // of that message

	byAge    [ageBuckets]*Spent // the sum of the Shares of a sample of the measured messages
	measured int64
}

// Around returns where the messages spent their time that were finished at about an age, and where the older ones did.
// Either is Oldest if there is no such message.
func (t *Timing) Around(age time.Duration) (at, above Spent) {
	bucket := bucketOf(age)
	for i, spent := range &t.byAge {
		switch {
		case spent == nil:
		case i == bucket:
			at = *spent
		case i > bucket:
			above.add(spent, 1)
		}
	}

	for _, spent := range []*Spent{&at, &above} {
		if spent.Total() == 0 {
			*spent = t.Oldest
		}
	}
	return at, above
}

// Each doubling of the age has 2^bucketBits buckets, so the ages in one differ by about a tenth.
const (
	bucketBits = 3
	ageBuckets = 64 << bucketBits
)

func bucketOf(age time.Duration) int {
	n := uint64(max(age, time.Microsecond))
	length := bits.Len64(n)
	leadingBits := n >> (length - 1 - bucketBits) & (1<<bucketBits - 1)
	return length<<bucketBits | int(leadingBits)
}

// Timing.byAge has the first allSampledUpTo messages of a class, and then one of sampleEvery, which saves time.
const (
	allSampledUpTo = 2000
	sampleEvery    = 8
)

// record adds a message that is finished or parked now, at an age.
func (t *Timing) record(s *simulation, handler *slot, d delivery, age time.Duration, isMeasured bool) {
	if isMeasured {
		t.measured++
	}
	isSampled := isMeasured && (t.measured <= allSampledUpTo || t.measured%sampleEvery == 0)
	if !isSampled && age <= t.OldestAge {
		return
	}

	spent := historyOf(s, handler, d)
	if age > t.OldestAge {
		t.OldestAge = age
		t.Oldest = spent
	}
	if total := spent.Total(); isSampled && total > 0 {
		sum := &t.byAge[bucketOf(age)]
		if *sum == nil {
			*sum = &Spent{}
		}
		(*sum).add(&spent, 1/total)
	}
}

// callWaits are the waits of a handler after it has taken its messages.
type callWaits struct{ pool, rowLock, slots, servers time.Duration }

// addCall adds the time from when a handler took its messages until now.
func (s *Spent) addCall(handler *slot, now time.Duration) {
	waits := &handler.waits
	s[AtRateLimit] += float64(handler.startedAt - handler.takenAt)
	if handler.class.bulkhead.Connections > 0 {
		s[AtOwnPool] += float64(waits.pool)
	} else {
		s[AtPool] += float64(waits.pool)
	}
	s[AtRowLock] += float64(waits.rowLock)
	s[AtSlots] += float64(waits.slots)
	s[AtServers] += float64(waits.servers)
	s[InCall] += float64(max(0, now-handler.startedAt-waits.pool-waits.rowLock-waits.slots-waits.servers))
}

// historyOf divides the age of a message whose attempt ends now.
func historyOf(s *simulation, handler *slot, d delivery) (spent Spent) {
	spent.addCall(handler, s.now)
	otherMessages := min(spent[InCall], float64(s.config.stretched(time.Duration(handler.size-1)*s.config.Batch.PerMessage)))
	spent[InCall] -= otherMessages

	outsideOutage := func(from, until time.Duration) float64 {
		stopped := s.config.timeStopped(handler.class.Name, from, until)
		spent[InOutage] += float64(stopped)
		return float64(until - from - stopped)
	}
	lingersFrom := max(d.passedAt, handler.takenAt-handler.lingered)
	spent[InLinger] = float64(handler.takenAt - lingersFrom)
	spent[InWorker] = outsideOutage(d.passedAt, lingersFrom) + otherMessages
	spent[AtClassLimit] = float64(d.passedAt - d.deliveredAt)
	spent[InQueue] = outsideOutage(d.at, d.deliveredAt)

	due := s.unfinished.dueTime(d.message)
	before := outsideOutage(due, d.at)
	if d.attempt() == 1 {
		spent[InPublisher] = before
		return spent
	}
	spent[InEarlierAttempts] = min(before, float64(max(0, d.at-due-s.unfinished.delaysOf(d.message))))
	spent[InRetryDelay] = before - spent[InEarlierAttempts]
	return spent
}

// timeStopped returns for how much of a period no attempt at a message of a class can succeed.
func (c *Config) timeStopped(class string, from, until time.Duration) (sum time.Duration) {
	for i := range c.Outages {
		o := &c.Outages[i]
		timesOut := c.Timeout > 0 && c.stretched(o.Fail.Delay) >= c.Timeout
		failsEveryAttempt := !isSet(&o.Fail) || o.Fail.Transient >= 1 || timesOut
		if o.Fail.Hits(0, class) && failsEveryAttempt {
			sum += max(0, min(until, o.From+o.For)-max(from, o.From))
		}
	}
	return sum
}

// Sum returns the total of some stages.
func (s *Spent) Sum(stages []Stage) (sum float64) {
	for _, stage := range stages {
		sum += s[stage]
	}
	return sum
}

// Largest returns the largest of some stages.
func (s *Spent) Largest(stages []Stage) Stage {
	return slices.MaxFunc(stages, func(a, b Stage) int { return cmp.Compare(s[a], s[b]) })
}
