package ledger

import (
	"slices"
	"sort"
	"sync"
	"time"
)

// A message is taken to leave its retry tier when its delay expires. But a broker may return it late. If a poll then
// finds the work queues empty, and messages in the tiers, it was still in its tier.

// tierPolls remembers the recent polls of the queues. It is safe for concurrent use.
type tierPolls struct {
	mu    sync.RWMutex
	polls []tierPoll // oldest first
}

// maxTierPolls covers an hour. A delivery is looked up when its attempt ends, so it is seldom older.
const maxTierPolls = 3600

type tierPoll struct {
	at time.Duration
	lateness
}

// lateness is what the polls up to some time show of late returns.
type lateness struct {
	seenAt   time.Duration // the last poll that found messages only in the tiers
	isLatest bool          // no other poll has followed
}

// leftTier returns when a message left its tier, whose delay expired at due. It returns ifHeld if the message
// was still there at the latest poll.
func (l lateness) leftTier(due, ifHeld time.Duration) time.Duration {
	switch {
	case l.seenAt <= due:
		return due
	case l.isLatest:
		return ifHeld
	default:
		return l.seenAt
	}
}

// Polled records how many messages were ready in the work queues and in the retry tiers. Counts that
// may be stale prove nothing, so it ignores those. Calls must be in the order of their times.
func (l *Ledger) Polled(at time.Duration, inWork, inTiers int) {
	if l.countAge > 0 {
		return
	}
	next := lateness{seenAt: at, isLatest: true}
	if onlyInTiers := inWork == 0 && inTiers > 0; !onlyInTiers {
		next = lateness{seenAt: l.latenessAt(at).seenAt}
	}

	p := &l.tierPolls
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.polls) == maxTierPolls {
		p.polls = slices.Delete(p.polls, 0, 1)
	}
	p.polls = append(p.polls, tierPoll{at, next})
}

// LeftTier returns when a delivered message left its retry tier, whose delay expired at due.
func (l *Ledger) LeftTier(due, delivered time.Duration) time.Duration {
	return l.latenessAt(delivered).leftTier(due, delivered)
}

func (l *Ledger) latenessAt(at time.Duration) lateness {
	p := &l.tierPolls
	p.mu.RLock()
	defer p.mu.RUnlock()
	earlier := sort.Search(len(p.polls), func(i int) bool { return p.polls[i].at > at })
	if earlier == 0 {
		return lateness{}
	}
	return p.polls[earlier-1].lateness
}
