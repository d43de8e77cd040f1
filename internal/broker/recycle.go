package broker

import "sync"

// deliveryPool avoids one allocation per message.
var deliveryPool = sync.Pool{New: func() any { return new(Delivery) }}

// NewDelivery returns an empty delivery, for a driver to fill.
func NewDelivery() *Delivery { return deliveryPool.Get().(*Delivery) }

// Recycle returns d to the pool behind NewDelivery. The owner may call it once and must not use d
// afterwards. The body and strings that d referred to stay valid.
func (d *Delivery) Recycle() {
	*d = Delivery{}
	deliveryPool.Put(d)
}
