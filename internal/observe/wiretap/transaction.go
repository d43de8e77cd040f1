package wiretap

import "spillway/internal/broker/rabbit/frame"

// transaction is what a channel has done since its last commit or rollback. selected is true after
// tx.select.
type transaction struct {
	selected    bool
	publishes   []publish
	settlements []settlement
}

// settlement is an ack, nack or reject of one delivery.
type settlement struct {
	entry   entry[delivery]
	kind    Kind
	requeue bool
}

func (c *channel) txMethod(id frame.MethodID) {
	switch id {
	case frame.TxSelect:
		c.tx.selected = true
	case frame.TxCommit:
		c.commit()
	case frame.TxRollback:
		c.rollback()
	}
}

// commit reports the transaction's events at tx.commit and not at tx.commit-ok, since returns and
// deliveries of its publishes can arrive before the response.
func (c *channel) commit() {
	for i := range c.tx.publishes {
		c.emitPublished(&c.tx.publishes[i])
	}
	for i := range c.tx.settlements {
		s := &c.tx.settlements[i]
		c.settled(s.kind, &s.entry.value, s.requeue)
	}
	c.tx.clear()
}

// rollback makes the settled deliveries unacked again. The broker does not requeue them.
func (c *channel) rollback() {
	if len(c.tx.settlements) > 0 {
		entries := make([]entry[delivery], len(c.tx.settlements))
		for i := range entries {
			entries[i] = c.tx.settlements[i].entry
		}
		c.unacked.restore(entries)
	}
	c.tx.clear()
}

func (t *transaction) clear() {
	t.publishes = reuse(t.publishes, smallSlice)
	t.settlements = reuse(t.settlements, smallSlice)
}
