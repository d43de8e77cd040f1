package broker

import "sync"

// recycled holds deliveries that are done with, so that a message needs no new one.
var recycled = sync.Pool{New: func() any { return new(Delivery) }}

// NewDelivery returns an empty delivery, for a driver to fill.
func NewDelivery() *Delivery { return recycled.Get().(*Delivery) }

// Recycle lets NewDelivery return d again. Its owner may call it once, and uses d no more. The body and the texts that d had stay valid.
func (d *Delivery) Recycle() {
	*d = Delivery{}
	recycled.Put(d)
}
