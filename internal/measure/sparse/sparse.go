// Package sparse keeps a small value for each message of a run, by its sequence. Neighbours that all have the same one, as nearly all messages do that
// came through, share it: so memory grows with what is unusual, and not with the messages.
package sparse

import (
	"iter"
	"slices"
)

// pageSize is the number of messages that may share a value: large enough that pages are few, small enough that one unusual message keeps little
// alive.
const pageSize = 1 << pageBits

const pageBits = 12

// Table has a value for each message. The zero value has the zero value for all of them. There should be few different ones. It is not safe for
// concurrent use.
type Table[T comparable] struct{ pages []page[T] }

// page has the values of pageSize messages.
type page[T comparable] struct {
	all   T         // what each message has, where each is nil
	each  []T       // by message
	kinds []kind[T] // the different values in each
}

// kind is how many messages of a page have a value.
type kind[T comparable] struct {
	value T
	n     int
}

// At returns the value of a message, which may be any number.
func (t *Table[T]) At(seq int64) (value T) {
	if seq < 0 || seq>>pageBits >= int64(len(t.pages)) {
		return value
	}
	return t.pages[seq>>pageBits].at(int(seq & (pageSize - 1)))
}

// Set gives a message a value. Its sequence is 0 or more.
func (t *Table[T]) Set(seq int64, value T) {
	i := int(seq >> pageBits)
	if missing := i + 1 - len(t.pages); missing > 0 {
		t.pages = append(t.pages, make([]page[T], missing)...)
	}
	t.pages[i].set(int(seq&(pageSize-1)), value)
}

// All gives every message whose value is not the zero value, in the order of their sequences.
func (t *Table[T]) All() iter.Seq2[int64, T] {
	return func(yield func(int64, T) bool) {
		var none T
		for i := range t.pages {
			p := &t.pages[i]
			if p.each == nil && p.all == none {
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
	if p.each == nil {
		return p.all
	}
	return p.each[i]
}

func (p *page[T]) set(i int, value T) {
	before := p.at(i)
	if before == value {
		return
	}
	if p.each == nil {
		p.each, p.kinds = slices.Repeat([]T{p.all}, pageSize), []kind[T]{{p.all, pageSize}}
	}
	p.each[i] = value
	p.count(before, -1)
	if p.count(value, 1) == pageSize {
		*p = page[T]{all: value}
	}
}

// count adds to how many messages have a value, and returns how many these are now.
func (p *page[T]) count(value T, more int) int {
	free := len(p.kinds)
	for i := range p.kinds {
		k := &p.kinds[i]
		if k.value == value && k.n > 0 {
			k.n += more
			return k.n
		}
		if k.n == 0 {
			free = i
		}
	}
	if free == len(p.kinds) {
		p.kinds = append(p.kinds, kind[T]{})
	}
	p.kinds[free] = kind[T]{value, more}
	return more
}
