package writes

// pair compares one kind between two tallies.
type pair struct {
	got, want *Tally
	kind      Kind
	absent    map[int64]bool // messages of got that are lost, or may be
}

// counts reports whether a message was finished in both runs.
func (p *pair) counts(seq int64) bool {
	return !p.got.unfinished[seq] && !p.want.unfinished[seq] && !p.absent[seq]
}

// hasSameMessages reports whether the totals are those of the same messages.
func (p *pair) hasSameMessages() bool {
	for seq := range p.got.Messages {
		if !p.counts(seq) {
			return false
		}
	}
	return p.got.Messages == p.want.Messages || p.want.Amounts[p.kind][Unowned].Writes == 0
}

func (p *pair) total(t *Tally) Amount {
	sum := t.Amounts[p.kind][Unowned]
	for seq := range p.got.Messages {
		if p.counts(seq) {
			sum = sum.Plus(t.Amounts[p.kind][seq])
		}
	}
	return sum
}

// differences compares message by message, or the totals if some writes have no owner. It returns at most one
// difference in each direction.
func (p *pair) differences(equal func(a, b Amount) bool) (found []Difference) {
	got, want := p.got.Amounts[p.kind], p.want.Amounts[p.kind]
	if got[Unowned].Writes+want[Unowned].Writes > 0 {
		if a, b := p.total(p.got), p.total(p.want); !equal(a, b) {
			found = append(found, p.difference(a, b))
		}
		return found
	}
	index := map[bool]int{} // in found, by direction
	for seq := range p.got.Messages {
		if !p.counts(seq) || equal(got[seq], want[seq]) {
			continue
		}
		d := p.difference(got[seq], want[seq])
		if _, seen := index[d.More]; !seen {
			index[d.More], found = len(found), append(found, d)
		}
		found[index[d.More]].Seqs = append(found[index[d.More]].Seqs, seq)
	}
	return found
}

// difference returns the difference of two amounts. Hashes have no size, so their writes decide.
func (p *pair) difference(got, want Amount) Difference {
	d := Difference{Kind: p.kind, Writes: got.Writes, ReferenceWrites: want.Writes, More: got.Writes > want.Writes}
	if p.got.Columns[p.kind].Numeric || p.want.Columns[p.kind].Numeric {
		d.More = got.size() > want.size()
	}
	return d
}

// alikeApartFromOrder reports whether a kind whose amounts vary between reference runs shows no trace of a defect.
// That is so if each message wrote it as often as in the reference run, as with a random value. It is also so if the
// totals are equal and no message wrote more often than any in a reference run, as when the first one to
// come creates a shared row.
func (p *pair) alikeApartFromOrder(reversed *Tally) bool {
	if len(p.differences(func(a, b Amount) bool { return a.Writes == b.Writes })) == 0 {
		return true
	}
	return p.total(p.got).Equals(p.total(p.want)) && p.mostWrites(p.got) <= max(p.mostWrites(p.want), p.mostWrites(reversed))
}

func (p *pair) mostWrites(t *Tally) (most int64) {
	for seq, a := range t.Amounts[p.kind] {
		if seq != Unowned {
			most = max(most, a.Writes)
		}
	}
	return most
}
