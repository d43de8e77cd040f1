package account

// ByClass divides the messages that are known by their ids among n classes. It counts the outcomes and the final
// states. What the Account knows only by number stays as it was found: a message that is counted as queued because the
// broker holds an unreadable one is lost here. A count is therefore valid only if its sum is that of the Account.
func (l Log) ByClass(truth *Truth, n int, classOf func(seq int64) int) []Account {
	all := make([]Account, n)
	var waiting absentWaiting
	for seq := range truth.span {
		entry := l.Entry(seq)
		if !entry.Offered {
			continue
		}
		a := &all[classOf(seq)]
		m := truth.marks.At(seq)
		a.Offered++
		a.countOutcome(entry, m)
		a.countFinalState(seq, entry, m, truth, &waiting)
	}
	return all
}
