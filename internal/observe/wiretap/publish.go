package wiretap

import (
	"time"

	"spillway/internal/broker/rabbit/frame"
)

// publish is a publish that awaits its confirm or its commit.
type publish struct {
	seq        int64
	exchange   string
	routingKey string
	mandatory  bool
	returned   bool
	persistent bool
	expiration time.Duration
	origin     Origin
	at         time.Time
}

// publish handles a publish whose content is complete.
func (c *channel) publish(e *Event) {
	c.tracker.notePublish(e.Seq)
	p := publish{seq: e.Seq, exchange: e.Exchange, routingKey: e.RoutingKey, mandatory: e.Mandatory, persistent: e.Persistent, expiration: e.Expiration, origin: e.Origin, at: c.session.at}
	if c.tx.selected {
		c.tx.publishes = append(c.tx.publishes, p)
		return
	}
	if c.confirming {
		c.published++
		c.unconfirmed.add(c.published, p)
	}
	c.emitPublished(&p)
}

func (c *channel) emitPublished(p *publish) {
	c.emit(&Event{
		Kind: Published, Seq: p.seq, Exchange: p.exchange, RoutingKey: p.routingKey,
		Mandatory: p.mandatory, Confirming: c.confirming, Transacted: c.tx.selected, Persistent: p.persistent, Expiration: p.expiration, Origin: p.origin,
	})
}

// returned handles a basic.return whose content is complete. A return has no delivery tag. But it
// comes before the publish's ack, and in the order of publishing, so it belongs to the oldest
// unconfirmed publish that matches.
func (c *channel) returned(e *Event) {
	unconfirmed := c.unconfirmed.all()
	for i := range unconfirmed {
		p := &unconfirmed[i].value
		canReturn := !unconfirmed[i].removed && p.mandatory && !p.returned
		if canReturn && p.matches(e) {
			p.returned = true
			break
		}
	}
	c.emit(e)
}

// matches reports whether an event has the message and the route of p.
func (p *publish) matches(e *Event) bool {
	isSameMessage := p.seq == e.Seq && p.origin == e.Origin
	return isSameMessage && p.exchange == e.Exchange && p.routingKey == e.RoutingKey
}

// confirm handles the broker's ack or nack.
func (c *channel) confirm(m *frame.Method) error {
	kind := Confirmed
	if m.ID == frame.BasicNack {
		kind = Nacked
	}
	covered, _ := c.unconfirmed.covered(m.Tag, m.Multiple)
	if kind == Confirmed && c.tracker.dropsConfirm(covered) {
		return errAckDropped // on the wire, a confirm is the broker's basic.ack
	}
	c.unconfirmed.remove(covered, func(_ uint64, p *publish) {
		if !p.returned {
			c.emit(&Event{Kind: kind, Seq: p.seq, Exchange: p.exchange, RoutingKey: p.routingKey, Origin: p.origin, PublishedAt: p.at})
		}
	})
	return nil
}
