package frame

import (
	"encoding/binary"
	"strings"
)

// flagsOffset is the offset of the property flags in a content header, after class, weight and body size.
const flagsOffset = 2 + 2 + 8

// Content is a content header split into its properties, each in wire format, so that a copy can
// edit some and keep the rest byte for byte.
type Content struct {
	prefix     string     // class, weight, body size
	properties [16]string // by flag bit, from the highest; "" is absent
}

// Indexes of Content.properties.
const (
	headersIndex = 2
	userIDIndex  = 11
)

// SplitContent splits a content header, see Header.Raw.
func SplitContent(raw string) (Content, error) {
	if err := new(Header).Read(raw, discard{}); err != nil {
		return Content{}, err
	}
	r := reader{rest: raw}
	c := Content{prefix: r.take(flagsOffset)}
	flags := uint16(r.uint(2))
	for i := range c.properties {
		from := r.rest
		switch flags & (1 << (15 - i)) {
		case 0:
		case hasHeaders:
			r.longString()
		case hasDeliveryMode, hasPriority:
			r.take(1)
		case hasTimestamp:
			r.take(8)
		default:
			r.shortString()
		}
		c.properties[i] = from[:len(from)-len(r.rest)]
	}
	return c, r.err
}

// String returns the content header.
func (c *Content) String() string {
	var flags uint16
	for i, value := range c.properties {
		if value != "" {
			flags |= 1 << (15 - i)
		}
	}
	return c.prefix + string(binary.BigEndian.AppendUint16(nil, flags)) + strings.Join(c.properties[:], "")
}

// UserID returns the property user_id, and whether it is present.
func (c *Content) UserID() (string, bool) {
	r := reader{rest: c.properties[userIDIndex]}
	return r.shortString(), r.err == nil
}

// DropUserID removes the property user_id.
func (c *Content) DropUserID() { c.properties[userIDIndex] = "" }

// eachHeader calls visit with the name and the encoded value of each header.
func (c *Content) eachHeader(visit func(key, value string)) {
	table := reader{rest: c.properties[headersIndex]}
	for r := (reader{rest: table.longString()}); len(r.rest) > 0; {
		key := r.shortString()
		from := r.rest
		r.field(key, discard{})
		visit(key, from[:len(from)-len(r.rest)])
	}
}

// header returns the encoded value of a header, starting with its type byte, or "" if it is absent.
func (c *Content) header(name string) (found string) {
	c.eachHeader(func(key, value string) {
		if key == name {
			found = value
		}
	})
	return found
}

// HasHeader reports whether a header of any type is present.
func (c *Content) HasHeader(name string) bool { return c.header(name) != "" }

// TextsOf returns the strings in a header that is an array, such as CC.
func (c *Content) TextsOf(name string) []string { return textsIn(c.header(name)) }

// EditHeaders renames each header as rename specifies, removes those for which keep is false, and
// appends what add writes. Values are unchanged.
func (c *Content) EditHeaders(rename func(key string) (name string, keep bool), add func(*Fields)) {
	table := new(Fields).appendTable(nil, func(f *Fields) {
		c.eachHeader(func(key, value string) {
			if name, keep := rename(key); keep {
				f.dst = append(appendShort(f.dst, name), value...)
			}
		})
		add(f)
	})
	c.properties[headersIndex] = string(table)
}

// textsIn returns the strings in an encoded array; nil for a value of another type.
func textsIn(value string) (texts []string) {
	array := reader{rest: value}
	if array.octet() != 'A' {
		return nil
	}
	for r := (reader{rest: array.longString()}); len(r.rest) > 0; {
		if r.rest[0] != 'S' {
			r.field("", discard{})
			continue
		}
		r.take(1)
		texts = append(texts, r.longString())
	}
	return texts
}

// Death is one entry of the header x-death: a queue from which the broker dead-lettered the message.
type Death struct {
	Queue       string
	RoutingKeys []string // the message's key in that queue, followed by its CC keys
}

// Deaths returns the entries of x-death, the most recent first.
func (c *Content) Deaths() (all []Death) {
	array := reader{rest: c.header("x-death")}
	if array.octet() != 'A' {
		return nil
	}
	for r := (reader{rest: array.longString()}); r.octet() == 'F'; {
		from := r.rest
		r.longString()
		var entry Content // an entry is a table like the headers, so Content's methods can read it
		entry.properties[headersIndex] = from[:len(from)-len(r.rest)]
		queue := reader{rest: entry.header("queue")}
		if queue.octet() == 'S' {
			all = append(all, Death{Queue: queue.longString(), RoutingKeys: entry.TextsOf("routing-keys")})
		}
	}
	return all
}
