package account

import "spillway/internal/broker"

// Fate is what has kept a message from being handled.
type Fate uint8

// The fates. The zero value is that of a message that was handled, or never offered.
const (
	FateParked  Fate = iota + 1 // also if it has expired since
	FateGivenUp                 // the broker keeps it, and will not deliver it again
	FateShed
	FateRejected // the broker returned or nacked it for good
	FateLost
	FateQueued  // at the broker or in the outbox
	FateUnknown // not found, although it may have been handled
)

// Fate returns the fate of a message. The account must be the one built from truth.
func (l Log) Fate(seq int64, truth *Truth, a *Account) Fate {
	m := truth.marks.At(seq)
	if m&markHandled != 0 {
		return 0
	}

	entry := l.Entry(seq)
	switch p := l.problemsOf(seq, truth, a); {
	case !entry.Offered:
		return 0
	case p&GivenUp != 0:
		return FateGivenUp
	case p&Stuck != 0:
		return FateQueued
	case p&Parked != 0, entry.hasExpired(m):
		return FateParked
	case p&Lost != 0:
		return FateLost
	case entry.Shed:
		return FateShed
	case m&markUnsent != 0:
		return FateQueued
	case entry.Outcome == broker.Returned, entry.Outcome == broker.Nacked:
		return FateRejected
	case p&NotAudited != 0, entry.Outcome != broker.Confirmed, a.OnlyCounted() > 0:
		return FateUnknown
	default: // it has left the queues of a service whose effects are not checked
		return 0
	}
}
