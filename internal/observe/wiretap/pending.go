package wiretap

import (
	"cmp"
	"slices"
)

// smallSlice is the capacity up to which a slice is kept for reuse however empty it is.
const smallSlice = 64

// pending holds a channel's deliveries or publishes that await an ack, in tag order. Its memory is
// proportional to their number, even if the oldest is never acked. The zero value is empty.
type pending[T any] struct {
	entries []entry[T]
	head    int // all entries before this index are removed
	live    int
}

type entry[T any] struct {
	tag     uint64
	removed bool
	value   T
}

// add appends a value. Its tag must be greater than all before.
func (p *pending[T]) add(tag uint64, value T) {
	p.entries = append(p.entries, entry[T]{tag: tag, value: value})
	p.live++
}

// all returns the entries, with some removed ones among them.
func (p *pending[T]) all() []entry[T] { return p.entries[p.head:] }

// covered returns the entries that an ack refers to, and whether its tag is pending. With multiple,
// tag 0 covers all entries.
func (p *pending[T]) covered(tag uint64, multiple bool) (entries []entry[T], isPending bool) {
	all := p.all()
	if multiple && tag == 0 {
		return all, true
	}
	i, found := slices.BinarySearchFunc(all, tag, func(e entry[T], tag uint64) int { return cmp.Compare(e.tag, tag) })
	switch {
	case !found && multiple:
		return all[:i], false
	case !found:
		return nil, false
	case multiple:
		return all[:i+1], !all[i].removed
	default:
		return all[i : i+1], !all[i].removed
	}
}

// remove removes entries, a subslice of p.all(), and calls visit for each one that was still
// pending.
func (p *pending[T]) remove(entries []entry[T], visit func(tag uint64, value *T)) {
	for i := range entries {
		if e := &entries[i]; !e.removed {
			visit(e.tag, &e.value)
			*e = entry[T]{tag: e.tag, removed: true}
			p.live--
		}
	}
	for p.head < len(p.entries) && p.entries[p.head].removed {
		p.head++
	}
	if len(p.entries) > 2*p.live {
		p.compact()
	}
}

func (p *pending[T]) compact() {
	p.entries = slices.DeleteFunc(p.entries, func(e entry[T]) bool { return e.removed })
	p.head = 0
	if cap(p.entries) > keptCapacity+4*p.live {
		p.entries = append([]entry[T](nil), p.entries...)
	}
}

// keptCapacity is the unused capacity that compact leaves, so that a consumer that acks in batches
// causes no allocations.
const keptCapacity = 512

// restore puts back entries that were removed, for a rollback.
func (p *pending[T]) restore(entries []entry[T]) {
	p.compact()
	p.entries = append(p.entries, entries...)
	p.live += len(entries)
	slices.SortFunc(p.entries, func(a, b entry[T]) int { return cmp.Compare(a.tag, b.tag) })
}
