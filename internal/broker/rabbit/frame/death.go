package frame

import "time"

// FirstDeath returns when the broker first dead-lettered a message, by the x-death of a content header, see Header.Raw. It is zero for one that
// never was, and has whole seconds. The header is an array with a table for each queue that the message died in (RabbitMQ 3.10 to 4.3).
func FirstDeath(raw string) time.Time {
	var h Header
	err := h.Read(raw, nobody{})
	if err != nil {
		return time.Time{}
	}
	var first deathTime
	r := reader{rest: h.others.Fields}
	for len(r.rest) > 0 && r.err == nil {
		key := r.short()
		if key != "x-death" || len(r.rest) == 0 || r.rest[0] != 'A' {
			r.field(key, nobody{})
			continue
		}
		r.take(1)
		for deaths := (reader{rest: r.long()}); len(deaths.rest) > 0 && deaths.octet() == 'F'; {
			_ = eachField(deaths.long(), &first) // what it has told counts
		}
	}
	if first == 0 {
		return time.Time{}
	}
	return time.UnixMicro(int64(first))
}

// deathTime is the least time that it was told, in microseconds; 0 for none.
type deathTime int64

// Text implements Sink.
func (*deathTime) Text(string, string) {}

// Integer implements Sink.
func (t *deathTime) Integer(key string, value int64) {
	if key == "time" && (*t == 0 || value < int64(*t)) {
		*t = deathTime(value)
	}
}
