package redrive

import "context"

// nextPrefetch returns how many deliveries to ask for. With a limit, that is the number of messages
// still to select. Each message that the filter has passed over adds one, so that a long search
// takes few round trips, and reads at most twice as far as it must.
func (r *redriver) nextPrefetch() int {
	if r.o.Limit == 0 {
		return prefetch
	}
	wanted := min(r.o.Limit-r.summary.Selected, prefetch)
	passedOver := r.summary.Seen - r.summary.Selected
	return int(min(wanted+passedOver, prefetch))
}

// holdsMoves reports whether moves wait for the end of the reading. Each ack lets the broker send
// another message, so the last moves before a limit wait until the reader is cancelled.
func (r *redriver) holdsMoves() bool {
	notStarted := r.o.Limit - r.summary.Selected + int64(len(r.selected))
	isNearLimit := r.o.Limit > 0 && notStarted <= prefetch && !r.doneReading()
	return r.checking() || (isNearLimit && !r.starved)
}

// isPrefetchFull reports whether the reader can receive no more, and no move will change that.
func (r *redriver) isPrefetchFull() bool {
	isMoving := len(r.freeSlots) < window || (len(r.selected) > 0 && !r.holdsMoves())
	return r.credit <= 0 && !isMoving
}

// adjustReader stops reading at the limit, and reads on if the prefetch is used up before it.
func (r *redriver) adjustReader(ctx context.Context) error {
	switch {
	case r.limitReached():
		r.cancelReader(ctx)
	case r.isPrefetchFull() && !r.sawAll():
		return r.openReader(ctx)
	}
	return nil
}
