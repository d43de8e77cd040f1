package ledger

// LivePages returns how many pages still hold full records.
func (l *Ledger) LivePages() (n int) {
	for _, p := range l.table() {
		if p.records != nil {
			n++
		}
	}
	return n
}

// CompactBytes returns the size of the compacted pages' states.
func (l *Ledger) CompactBytes() (n int) {
	for _, p := range l.table() {
		n += len(p.compact)
	}
	return n
}

// PageMessages is how many messages share a page.
const PageMessages = pageSize

// ActivePages returns the number of pages that a scan visits.
func (l *Ledger) ActivePages() int { return len(l.active) }

// AddPages grows the ledger to n pages, one at a time.
func (l *Ledger) AddPages(n int) {
	for i := range n {
		l.page(i)
	}
}
