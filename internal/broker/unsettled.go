package broker

import (
	"iter"
	"maps"
)

// Unsettled assigns tags to a consumer's unsettled deliveries, for drivers of brokers without
// delivery tags. M is what the driver needs to settle one. The zero value is ready to use. It is
// not safe for concurrent use.
type Unsettled[M any] struct {
	open  map[uint64]M
	first uint64 // all lower tags are settled
	last  uint64 // the highest tag assigned
}

// Add records a delivery and returns its tag. Tags start at 1.
func (u *Unsettled[M]) Add(m M) (tag uint64) {
	if u.open == nil {
		u.open = map[uint64]M{}
	}
	u.last++
	u.open[u.last] = m
	return u.last
}

// Take removes and returns the delivery with this tag or, with multiple, all deliveries up to it,
// in order. Settled and unknown tags are skipped.
func (u *Unsettled[M]) Take(tag uint64, multiple bool) (taken []M) {
	from := tag
	if multiple {
		from = u.first
	}
	for t := from; t <= min(tag, u.last); t++ {
		if m, open := u.open[t]; open {
			taken = append(taken, m)
			delete(u.open, t)
		}
	}
	for u.first <= u.last && !u.has(u.first) {
		u.first++
	}
	return taken
}

func (u *Unsettled[M]) has(tag uint64) bool {
	_, open := u.open[tag]
	return open
}

// Len returns the number of unsettled deliveries.
func (u *Unsettled[M]) Len() int { return len(u.open) }

// All iterates over the unsettled deliveries in no particular order.
func (u *Unsettled[M]) All() iter.Seq[M] { return maps.Values(u.open) }
