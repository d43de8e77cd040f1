package attribution

import "regexp"

// idSegment matches the parts of a routing key that may be ids: a segment with two or more digits, or a lone
// digit. It leaves a version such as v2 alone.
var idSegment = regexp.MustCompile(`[^./]*\d[^./]*\d[^./]*|\b\d\b`)

// RouteName returns an exchange and a routing key as "shop/order.*.paid", with a star for each id.
func RouteName(exchange, key string) string {
	return exchange + "/" + idSegment.ReplaceAllString(key, "*")
}
