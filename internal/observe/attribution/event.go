package attribution

import (
	"regexp"
	"slices"

	"spillway/internal/postgres/decoding"
)

// This file has what the events of a service are traced by.

// idSegment matches the parts of a routing key that may be ids.
var idSegment = regexp.MustCompile(`[^./]*\d[^./]*\d[^./]*|\b\d\b`)

// RouteName returns an exchange and a routing key as "shop/order.*.paid", with a star for each id.
func RouteName(exchange, key string) string {
	return exchange + "/" + idSegment.ReplaceAllString(key, "*")
}

// TablesWith returns the tables that the transaction has changed by one of some operations.
func (t *Transaction) TablesWith(ops ...decoding.Op) (tables []string) {
	for w := range t.writes {
		if slices.Contains(ops, w.op) {
			tables = append(tables, intern(w.table))
		}
	}
	return tables
}

// Names reports whether a commit has named a message.
func (l *Log) Names(seq int64) bool { return l.footprints.At(seq) != 0 }
