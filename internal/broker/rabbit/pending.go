package rabbit

// pending tracks the unconfirmed publishes of one channel by delivery tag. The broker numbers a
// channel's publishes consecutively from 1, so a tag is an index. Confirms arrive mostly in order,
// each for a single tag or for all tags up to its own. A settled entry is removed once all earlier
// ones are.
//
// The entries are in a ring that doubles when it is full. It holds the unconfirmed publishes, which
// the publisher's window limits, plus the settled ones that are newer than the oldest unconfirmed
// one. Those are at most as many as the broker accepts while it delays one confirm.
type pending struct {
	ring        []slot // length is a power of two
	head        uint64 // tag of the oldest entry; 0 before the first publish
	next        uint64 // tag of the next publish
	unconfirmed int    // number of entries that are not settled
}

// slot is one publish.
type slot struct {
	token   uint64
	id      identity
	settled bool
}

// identity is what a basic.return reveals about its message. Copies of a message share it, and it
// does not matter which of them is reported as returned.
type identity struct {
	exchange, key, messageID string
	seq                      int64
}

// minRing is the initial size of the ring. It equals the default publish window.
const minRing = 256

func (p *pending) slotOf(tag uint64) *slot { return &p.ring[tag&uint64(len(p.ring)-1)] }

// add appends a publish.
func (p *pending) add(s slot) {
	if p.next == 0 {
		p.head, p.next = 1, 1
	}
	if int(p.next-p.head) == len(p.ring) {
		p.grow()
	}
	*p.slotOf(p.next) = s
	p.next++
	p.unconfirmed++
}

func (p *pending) grow() {
	old := *p
	p.ring = make([]slot, max(minRing, 2*len(old.ring)))
	for tag := old.head; tag < old.next; tag++ {
		*p.slotOf(tag) = *old.slotOf(tag)
	}
}

// dropLast removes the last publish if it has this token and is unconfirmed.
func (p *pending) dropLast(token uint64) bool {
	if p.next == p.head {
		return false
	}
	s := p.slotOf(p.next - 1)
	if s.token != token || s.settled {
		return false
	}
	*s = slot{}
	p.next--
	p.unconfirmed--
	return true
}

// settle removes the publishes that a confirm covers and calls onSettled for each, in order.
// Unknown and already settled tags are ignored.
func (p *pending) settle(tag uint64, multiple bool, onSettled func(slot)) {
	if tag == 0 && multiple { // all outstanding publishes (AMQP specification, basic.ack)
		tag = p.next - 1
	}
	if tag < p.head || tag >= p.next {
		return
	}
	from := tag
	if multiple {
		from = p.head
	}
	for ; from <= tag; from++ {
		if s := p.slotOf(from); !s.settled {
			s.settled = true
			p.unconfirmed--
			onSettled(*s)
		}
	}
	p.trim()
}

// trim advances head past settled entries.
func (p *pending) trim() {
	for p.head < p.next && p.slotOf(p.head).settled {
		*p.slotOf(p.head) = slot{} // release its strings
		p.head++
	}
}

// settleAll calls onSettled for every unconfirmed publish and empties the ring.
func (p *pending) settleAll(onSettled func(slot)) {
	if p.next > p.head {
		p.settle(p.next-1, true, onSettled)
	}
}
