package frame

import "time"

// FirstDeath returns when the broker first dead-lettered a message, in whole seconds, or the zero
// time if it never did. It reads x-death from a content header (see Header.Raw), which is an array
// with one table for each queue that dead-lettered the message (RabbitMQ 3.10 to 4.3).
func FirstDeath(raw string) time.Time {
	var h Header
	err := h.Read(raw, discard{})
	if err != nil {
		return time.Time{}
	}
	var first deathTime
	r := reader{rest: h.passthrough.Fields}
	for len(r.rest) > 0 && r.err == nil {
		key := r.shortString()
		if key != "x-death" || len(r.rest) == 0 || r.rest[0] != 'A' {
			r.field(key, discard{})
			continue
		}
		r.take(1)
		for deaths := (reader{rest: r.longString()}); len(deaths.rest) > 0 && deaths.octet() == 'F'; {
			_ = eachField(deaths.longString(), &first) // fields before an error still count
		}
	}
	if first == 0 {
		return time.Time{}
	}
	return time.UnixMicro(int64(first))
}

// deathTime is a Sink that keeps the earliest "time" field, in microseconds; 0 for none.
type deathTime int64

// Text implements Sink.
func (*deathTime) Text(string, string) {}

// Integer implements Sink.
func (t *deathTime) Integer(key string, value int64) {
	if key == "time" && (*t == 0 || value < int64(*t)) {
		*t = deathTime(value)
	}
}
