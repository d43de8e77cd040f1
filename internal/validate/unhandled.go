package validate

import (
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

	isAllowed bool
}

// Unhandled is the evidence for result.Unhandled.
type Unhandled struct {
	Messages []UnhandledMessage // oldest first
	// Quantile returns a quantile of the handled messages' latencies in seconds: of a class, or of all for "".
	Quantile func(class string, q float64) float64
}

// Count adds the messages to the totals, classes and queues of res, which must have its latencies and counts.
func (u *Unhandled) Count(res *result.Result, p *profile.Profile) {
	u.excuseUnprocessable(countUnprocessable(p, &res.Messages, 0))
	u.applyAllowances(allowancesOf(p))

	lacksTimes := res.Latency.Sojourn == nil && res.Messages.Applied+res.Messages.Refused+res.Messages.Settled > 0
	count := func(class string, handled *result.Latency, includes func(class int) bool) *result.Unhandled {
		counts, valid := u.tally(includes)
		if counts != nil && !lacksTimes {
			valid.Handled = handled
			valid.Quantile = func(q float64) float64 { return u.Quantile(class, q) }
			counts.Latency = valid.Latency()
		}
		return counts
	}

	res.Unhandled = count("", res.Latency.Sojourn, func(int) bool { return true })
	for i, name := range p.Load.ClassNames() {
		if c := res.Classes[name]; c != nil {
			c.Unhandled = count(name, c.Latency.Sojourn, func(class int) bool { return class == i })
		}
	}
	for i, name := range p.Topology.QueueNames() {
		if q, classes := res.Queues[name], p.ClassesOfQueue(i); q != nil {
			q.Unhandled, _ = u.tally(func(class int) bool { return len(p.Load.Classes) == 0 || slices.Contains(classes, class) })
		}
	}
}

// excuseUnprocessable makes n further parked messages invalid, which are known only by their number.
func (u *Unhandled) excuseUnprocessable(n int64) {
	for i := range u.Messages {
		if m := &u.Messages[i]; n > 0 && m.Fate == account.FateParked && !m.IsInvalid {
			m.IsInvalid = true
			n--
		}
	}
}

// applyAllowances marks the messages that fit every allowance that covers them. The invalid ones come first, since they
// are part of the count that the profile limits.
func (u *Unhandled) applyAllowances(all []allowance) {
	for _, invalid := range []bool{true, false} {
		for i := range u.Messages {
			m := &u.Messages[i]
			if m.IsInvalid != invalid {
				continue
			}

			isCovered, isExcess := false, false
			for j := range all {
				if a := &all[j]; a.covers(m) {
					a.left--
					isCovered = true
					isExcess = isExcess || a.left < 0
				}
			}
			m.isAllowed = isCovered && !isExcess
		}
	}
}

// tally counts the valid messages of some classes. counts is nil without any.
func (u *Unhandled) tally(includes func(class int) bool) (counts *result.Unhandled, valid result.ValidMessages) {
	for _, m := range u.Messages {
		if m.IsInvalid || !includes(int(m.Class)) {
			continue
		}
		if counts == nil {
			counts = &result.Unhandled{}
		}

		isUnfinished := m.Fate == account.FateQueued || m.Fate == account.FateUnknown
		switch {
		case m.isAllowed:
			counts.Allowed++
		case isUnfinished:
			counts.Unfinished++
			counts.OldestSeconds = max(counts.OldestSeconds, m.Age)
		case m.Fate == account.FateLost:
			counts.Lost++
		case m.Fate == account.FateShed, m.Fate == account.FateRejected:
			counts.Shed++
		default:
			counts.Parked++
		}

		switch {
		case m.isAllowed, m.IsWarmup:
		case isUnfinished:
			valid.Ages = append(valid.Ages, m.Age)
		default:
			valid.Failed++
		}
	}
	slices.Sort(valid.Ages)
	return counts, valid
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
