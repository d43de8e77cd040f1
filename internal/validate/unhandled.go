package validate

import (
	"iter"
	"math"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// This file decides which of the messages that were not handled count against an upper limit on latency or age.

// UnhandledMessage is a message that was not handled.
type UnhandledMessage struct {
	Age       float64 // of a queued one, in seconds at the end of the run; 0 if unknown
	Class     int32   // index in load.classes; 0 without any
	Fate      account.Fate
	IsInvalid bool // it can never succeed
	IsWarmup  bool
}

// Unhandled is the evidence for result.Unhandled.
type Unhandled struct {
	// Messages yields the oldest first, and can be iterated repeatedly. It is no list, since a run may have millions. It may be nil.
	Messages iter.Seq[UnhandledMessage]
	// Quantile returns a quantile of the handled messages' latencies in seconds: of a class, or of all for "".
	Quantile func(class string, q float64) float64
}

// Count adds the messages to the totals, classes and queues of res, which must have its latencies and counts.
func (u *Unhandled) Count(res *result.Result, p *profile.Profile) {
	classes := p.Load.ClassNames()
	var total unhandledTally
	byClass := make([]unhandledTally, len(classes))
	byQueue := make([]unhandledTally, len(p.Topology.QueueNames()))
	classesOfQueue := make([][]int, len(byQueue))
	for i := range byQueue {
		classesOfQueue[i] = p.ClassesOfQueue(i)
	}

	for m, isAllowed := range u.validMessages(countUnprocessable(p, &res.Messages, 0), allowancesOf(p)) {
		total.add(m, isAllowed)
		if len(classes) > 0 {
			byClass[m.Class].add(m, isAllowed)
		}
		for i := range byQueue {
			if len(classes) == 0 || slices.Contains(classesOfQueue[i], int(m.Class)) {
				byQueue[i].count(m, isAllowed)
			}
		}
	}

	lacksTimes := res.Latency.Sojourn == nil && res.Messages.Applied+res.Messages.Refused+res.Messages.Settled > 0
	withLatency := func(t *unhandledTally, class string, handled *result.Latency) *result.Unhandled {
		if t.counts != nil && !lacksTimes {
			slices.Sort(t.valid.Ages)
			t.valid.Handled = handled
			t.valid.Quantile = func(q float64) float64 { return u.Quantile(class, q) }
			t.counts.Latency = t.valid.Latency()
		}
		return t.counts
	}

	res.Unhandled = withLatency(&total, "", res.Latency.Sojourn)
	for i, name := range classes {
		if c := res.Classes[name]; c != nil {
			c.Unhandled = withLatency(&byClass[i], name, c.Latency.Sojourn)
		}
	}
	for i, name := range p.Topology.QueueNames() {
		if q := res.Queues[name]; q != nil {
			q.Unhandled = byQueue[i].counts
		}
	}
}

// validMessages yields each valid message, and whether it fits every allowance that covers it. It uses up the allowances.
// The invalid messages take theirs first, since they are part of the count that the profile limits.
func (u *Unhandled) validMessages(unprocessable int64, all []allowance) iter.Seq2[UnhandledMessage, bool] {
	return func(yield func(UnhandledMessage, bool) bool) {
		for m := range u.excusing(unprocessable) {
			if m.IsInvalid {
				takeAllowances(all, &m)
			}
		}
		for m := range u.excusing(unprocessable) {
			if !m.IsInvalid && !yield(m, takeAllowances(all, &m)) {
				return
			}
		}
	}
}

// excusing yields the messages, and makes n further parked ones invalid, which are known only by their number.
func (u *Unhandled) excusing(n int64) iter.Seq[UnhandledMessage] {
	return func(yield func(UnhandledMessage) bool) {
		if u.Messages == nil {
			return
		}
		left := n
		for m := range u.Messages {
			if left > 0 && m.Fate == account.FateParked && !m.IsInvalid {
				m.IsInvalid = true
				left--
			}
			if !yield(m) {
				return
			}
		}
	}
}

// takeAllowances counts a message against the allowances that cover it. It reports whether there is one, and none is exceeded.
func takeAllowances(all []allowance, m *UnhandledMessage) bool {
	isCovered, isExcess := false, false
	for i := range all {
		if a := &all[i]; a.covers(m) {
			a.left--
			isCovered = true
			isExcess = isExcess || a.left < 0
		}
	}
	return isCovered && !isExcess
}

// unhandledTally sums the valid messages of the run, of a class or of a queue.
type unhandledTally struct {
	counts *result.Unhandled // nil without any
	valid  result.ValidMessages
}

func (m *UnhandledMessage) isUnfinished() bool {
	return m.Fate == account.FateQueued || m.Fate == account.FateUnknown
}

// add counts a message, and records it for the latency.
func (t *unhandledTally) add(m UnhandledMessage, isAllowed bool) {
	t.count(m, isAllowed)
	switch {
	case isAllowed, m.IsWarmup:
	case !m.isUnfinished():
		t.valid.Failed++
	case m.Age == 0:
		t.valid.WithoutAge++
	default:
		t.valid.Ages = append(t.valid.Ages, m.Age)
	}
}

func (t *unhandledTally) count(m UnhandledMessage, isAllowed bool) {
	if t.counts == nil {
		t.counts = &result.Unhandled{}
	}
	switch counts := t.counts; {
	case isAllowed:
		counts.Allowed++
	case m.isUnfinished():
		counts.Unfinished++
		counts.OldestSeconds = max(counts.OldestSeconds, m.Age)
	case m.Fate == account.FateLost:
		counts.Lost++
	case m.Fate == account.FateShed, m.Fate == account.FateRejected:
		counts.Shed++
	default:
		counts.Parked++
	}
}

// allowance is a number of messages that a profile allows.
type allowance struct {
	fate      account.Fate
	class     int // -1 for all
	onlyValid bool
	left      int64
}

func (a *allowance) covers(m *UnhandledMessage) bool {
	isOfClass := a.class < 0 || a.class == int(m.Class)
	return m.Fate == a.fate && isOfClass && (!a.onlyValid || !m.IsInvalid)
}

// countedFates has the fate that each count of a result is about.
var countedFates = map[string]account.Fate{
	"messages.parked": account.FateParked, "messages.parked_valid": account.FateParked, "messages.given_up": account.FateGivenUp,
	"messages.shed": account.FateShed, "messages.lost": account.FateLost, "messages.dropped": account.FateLost,
	"messages.queued_at_end": account.FateQueued,
}

// allowancesOf returns the numbers in expect, and the upper limits on counts. The value any is none.
func allowancesOf(p *profile.Profile) (all []allowance) {
	for fate, limit := range map[account.Fate]*int64{
		account.FateParked: p.Expect.Parked, account.FateShed: p.Expect.Shed, account.FateRejected: p.Expect.ConfirmedShortage,
		account.FateLost: &p.Expect.Lost, account.FateQueued: p.Expect.Queued,
	} {
		if limit != nil {
			all = append(all, allowance{fate: fate, class: -1, left: *limit})
		}
	}

	for _, t := range p.ParsedThresholds() {
		class, path := result.SplitClass(t.Path)
		fate, isCount := countedFates[path]
		if !isCount || (!t.IsUpperLimit() && t.Op != "==") {
			continue
		}
		most := math.Floor(t.Value)
		if !t.Holds(most) {
			most--
		}
		all = append(all, allowance{fate, slices.Index(p.Load.ClassNames(), class), path == "messages.parked_valid", int64(most)})
	}
	return all
}
