package validate

import "spillway/internal/result"

// SubscriberGap is the confirmed messages that one subscriber has not received.
type SubscriberGap struct {
	Queue        string
	Messages     int64
	FirstSeq     int64
	WasReadEmpty bool // its consumer had everything that the broker sent, and the queue then held nothing
}

// Subscribers counts the gaps in s. A gap violates a guarantee once its queue was read empty, and is unknown before.
func (f *Findings) Subscribers(s *result.Subscribers, gaps []SubscriberGap) {
	var proven []SubscriberGap
	for _, gap := range gaps {
		if gap.WasReadEmpty {
			proven = append(proven, gap)
			s.Missed += gap.Messages
		} else {
			s.Unknown += gap.Messages
		}
	}

	if s.Unknown > 0 { // the slowest deliveries are not among the samples
		s.Latency = nil
	}
	if len(proven) > 0 {
		f.Broken(result.CodeSubscriberMissed, "%d of %d subscribers missed %s", len(proven), s.Count, result.Plural(int(s.Missed), "confirmed message")).
			WithWhy("%s was read empty, but its consumer never had message %d", proven[0].Queue, proven[0].FirstSeq).
			WithFix("use quorum queues, and keep other consumers off them")
	}
}

// checkSubscribers returns the check of topology.subscribers, if the run had any.
func (j checker) checkSubscribers() result.Checks {
	s := j.result.Subscribers
	if s == nil {
		return nil
	}

	c := result.Check{Name: result.CheckSubscribers}
	switch violation, isViolated := j.findViolation(result.CodeSubscriberMissed); {
	case isViolated:
		c = c.FailedBy(violation)
	case s.Unknown > 0:
		c = c.With(result.CheckUnknown, "%s copies had not arrived, and their queues were not read empty", result.CountText(s.Unknown)).WithFix("raise drain.timeout")
	default:
		c = c.With(result.CheckPass, "each of %s had every confirmed message", result.Plural(int(s.Count), "subscriber"))
	}
	return result.Checks{c}
}
