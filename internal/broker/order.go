package broker

import "spillway/internal/envelope"

// Order decodes the delivery's order, from a whole body or a compact one. Its errors are those of envelope.Decode.
func (d *Delivery) Order() (envelope.Order, error) {
	o, isCompact := envelope.DecodeCompact(d.Body, &d.Headers)
	if !isCompact {
		return envelope.Decode(d.Body)
	}
	o.ID = d.MessageID
	o.Type = d.Type
	o.CorrelationID = d.CorrelationID
	return o, nil
}
