// Package sparse stores a small value for each message of a run, by sequence number. A page of
// consecutive messages with equal values stores the value once. Nearly all successful messages are
// alike, so memory grows with the exceptions, not with the number of messages.
package sparse

import (
	"iter"
	"slices"
)

// pageSize is the number of messages that can share a value: large enough to keep pages few, and
// small enough that one exception pins little memory.
const pageSize = 1 << pageBits

const pageBits = 12

// Table maps sequence numbers to values, and works best with few distinct values. The zero Table
// maps everything to the zero value. It is not safe for concurrent use.
type Table[T comparable] struct{ pages []page[T] }

// page holds the values of pageSize messages.
type page[T comparable] struct {
	shared T               // the value of every message, if values is nil
	values []T             // one value per message
	counts []valueCount[T] // how often each distinct value occurs in values
}

// valueCount is the number of a page's messages that have a value.
type valueCount[T comparable] struct {
	value T
	n     int
}

// At returns the value of a message, or the zero value if none was set. Any seq is allowed, even a
// negative one.
func (t *Table[T]) At(seq int64) (value T) {
	if seq < 0 || seq>>pageBits >= int64(len(t.pages)) {
		return value
	}
	return t.pages[seq>>pageBits].at(int(seq & (pageSize - 1)))
}

// Set sets the value of a message. seq must not be negative.
func (t *Table[T]) Set(seq int64, value T) {
	i := int(seq >> pageBits)
	if missing := i + 1 - len(t.pages); missing > 0 {
		t.pages = append(t.pages, make([]page[T], missing)...)
	}
	t.pages[i].set(int(seq&(pageSize-1)), value)
}

// All yields the messages with a non-zero value, in sequence order.
func (t *Table[T]) All() iter.Seq2[int64, T] {
	return func(yield func(int64, T) bool) {
		var none T
		for i := range t.pages {
			p := &t.pages[i]
			if p.values == nil && p.shared == none {
				continue
			}
			for k := range pageSize {
				if value := p.at(k); value != none && !yield(int64(i)<<pageBits|int64(k), value) {
					return
				}
			}
		}
	}
}

func (p *page[T]) at(i int) T {
	if p.values == nil {
		return p.shared
	}
	return p.values[i]
}

func (p *page[T]) set(i int, value T) {
	before := p.at(i)
	if before == value {
		return
	}
	if p.values == nil {
		p.values = slices.Repeat([]T{p.shared}, pageSize)
		p.counts = []valueCount[T]{{p.shared, pageSize}}
	}
	p.values[i] = value
	p.count(before, -1)
	if p.count(value, 1) == pageSize {
		*p = page[T]{shared: value}
	}
}

// count adds delta to the count of a value, and returns the new count.
func (p *page[T]) count(value T, delta int) int {
	free := len(p.counts)
	for i := range p.counts {
		k := &p.counts[i]
		if k.value == value && k.n > 0 {
			k.n += delta
			return k.n
		}
		if k.n == 0 {
			free = i
		}
	}
	if free == len(p.counts) {
		p.counts = append(p.counts, valueCount[T]{})
	}
	p.counts[free] = valueCount[T]{value, delta}
	return delta
}
