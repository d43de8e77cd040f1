package account

// This file counts what the broker did to messages by itself: it has dropped them, or given them up.

// Drops is what a limit of the work queue has dropped before a consumer finished it.
type Drops struct {
	Setting string // the limit, such as "x-max-length 100"; "" if none has dropped a message or may have
	Unknown bool   // nothing tells whether it has, so the counts are 0
	Lost    int64  // subset of Account.Lost
	Parked  int64  // subset of Account.Parked: a dead-letter route has kept them
}

// MayDrop records a limit that may have dropped messages. known means that Undelivered or Removed tell how many.
func (t *Truth) MayDrop(setting string, known bool) {
	t.drops = Drops{Setting: setting, Unknown: !known}
}

// Undelivered records that the limit has taken a message out of the work queue, unless it is still there. Call it only
// if every queue was read.
func (t *Truth) Undelivered(seq int64) {
	t.undelivered.Set(seq, true)
	if !t.Found(seq) {
		t.Dropped(seq)
	}
}

// Removed records how many messages the limit has dropped, if it is unknown which.
func (t *Truth) Removed(n int64) { t.removed = n }

// MayHideDrops reports whether a missing message may have been dropped, although WasDropped does not say so.
func (t *Truth) MayHideDrops() bool { return t.drops.Unknown || t.removed > 0 }

// GivenUpIn is StoredIn for a message that the broker will not deliver again. Another copy may still be delivered.
func (t *Truth) GivenUpIn(queue string, seq int64, where Place) {
	isOnlyCopy := t.inRange(seq) && (!t.Held(seq) || t.givenUp.At(seq))
	t.StoredIn(queue, seq, where)
	if isOnlyCopy {
		t.givenUp.Set(seq, true)
	}
}

// creditDrops completes a.Drops. Messages that the broker has removed are lost even in a run that checks no effects.
func (a *Account) creditDrops(truth *Truth) {
	settled := min(truth.removed, a.Settled)
	a.Settled -= settled
	a.Lost += settled
	a.Drops.Lost += min(truth.removed, a.Lost)
	unexplained := a.Lost + a.Settled + a.Parked + a.NotAudited
	if a.Drops.Lost+a.Drops.Parked > 0 || (truth.drops.Unknown && unexplained > 0) {
		a.Drops.Setting = truth.drops.Setting
		a.Drops.Unknown = truth.drops.Unknown
	}
}
