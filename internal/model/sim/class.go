package sim

import (
	"math"
	"slices"
	"time"
)

// class is the state of a Class.
type class struct {
	*Class

	index       int
	bulkhead    *bulkhead
	level       int       // index of its priority in workQueue.levels
	hasWork     bool      // Work is not zero
	isSteady    bool      // its waits do not grow with the length of the load; see stretch.go
	results     []*Result // those that count its messages: the total, and its own if there are classes
	timing      *Timing
	backlogLeft int64 // its unfinished messages of Config.Backlog
	oldest      int64 // lowest sequence number that may be an unfinished message of it
}

// addClasses adds the classes, with the bulkheads that take them.
func (s *simulation) addClasses() {
	levels := priorityLevels(s.config.Classes)
	if s.config.Broker.RedeliversFirst {
		const redeliveryPriority = math.MaxInt // above that of every class
		levels = slices.Insert(levels, 0, redeliveryPriority)
	}

	for i := range s.config.Queues {
		s.addBulkhead(i, len(levels))
	}

	for i := range s.config.Classes {
		c := &s.config.Classes[i]
		results := []*Result{s.out}
		if s.config.ClassOf != nil {
			s.out.Classes = append(s.out.Classes, newResult(s.config, s.config.classStep()))
			results = append(results, s.out.Classes[i])
		}

		s.out.Timings = append(s.out.Timings, &Timing{})
		s.classes = append(s.classes, class{
			Class: c, index: i, bulkhead: s.bulkheads[c.Queue], level: slices.Index(levels, c.Priority), hasWork: !c.Work.IsZero(), results: results,
			isSteady: len(s.config.steady) > 0 && s.config.steady[i], timing: s.out.Timings[i],
		})
	}
}

// nextClass returns the class of the next message.
func (s *simulation) nextClass() *class {
	if s.config.ClassOf == nil {
		return &s.classes[0]
	}
	return &s.classes[s.config.ClassOf(s.unfinished.next)]
}

// admit registers the next message, and returns it with its class.
func (s *simulation) admit(due time.Duration) (message, *class) {
	c := s.nextClass()
	for _, r := range c.results {
		r.Offered++
	}
	if max(0, due) < s.config.Warmup { // a backlog is due before the start
		s.measuredFrom++
	}
	return s.unfinished.add(due, c.index), c
}

// classOf returns the class of an unfinished message.
func (s *simulation) classOf(m message) *class { return &s.classes[s.unfinished.classOf(m)] }

// finish records that a message was applied, refused or parked.
func (s *simulation) finish(c *class, m message) {
	// If retry delays are shortened, a retried message may finish between two samples, so its age is recorded here.
	if skipsDelays := c.isSteady || s.config.MaxDelay > 0; skipsDelays && m.attempt() > 1 {
		for _, r := range c.results {
			r.stepAt(s.now).observeAge(s.config.ageOf(c, s.now-s.unfinished.dueTime(m)))
		}
	}

	s.unfinished.finish(m)
	if m.seq() >= s.config.Backlog {
		return
	}
	c.backlogLeft--
	if c.backlogLeft == 0 && s.config.ClassOf != nil {
		s.out.Classes[c.index].Drained = s.now
	}
}

// sampleAges records the oldest age of each class, and of the total.
func (s *simulation) sampleAges() {
	inEndingStep := s.sampleAt - 1 // sampleAt itself belongs to the next step
	for i := range s.classes {
		c := &s.classes[i]
		due, ok := s.unfinished.oldestDueTimeOf(i, &c.oldest)
		if !ok {
			due = s.sampleAt
		}
		for _, r := range c.results {
			step := r.stepAt(inEndingStep)
			step.At = s.sampleAt
			step.observeAge(s.config.ageOf(c, s.sampleAt-due))
		}
	}

	if s.nextDue < s.sampleAt { // the next message is due, but not yet queued
		s.out.stepAt(inEndingStep).observeAge(s.config.ageOf(s.nextClass(), s.sampleAt-s.nextDue))
	}
}
