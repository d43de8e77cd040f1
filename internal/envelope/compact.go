package envelope

import (
	"bytes"
	"strconv"
	"time"
)

// A compact body is for sizes below MinSize. It is a JSON string with the number of the SKU and the count, in five
// hexadecimal digits each, and padding: "003e700002xxxx" orders 2 units of SKU-000999. The rest of the order follows from the
// message's properties and headers.
const (
	compactDigits = 5 // enough for 1,048,575
	// MinCompactSize is the size of a compact body without padding, in bytes.
	MinCompactSize = 2 + 2*compactDigits
)

// OrderIDPrefix precedes the number of an order in its id.
const OrderIDPrefix = "order-"

// HotKey is the key that many orders of a skewed load have. That of any other order is its id.
const HotKey = "hot"

// AppendCompact appends a compact body of size bytes, and of at least MinCompactSize. sku and count must be below 2^20.
func AppendCompact(dst []byte, sku, count, size int) []byte {
	dst = append(dst, '"')
	for _, n := range [...]int{sku, count} {
		for shift := 4 * (compactDigits - 1); shift >= 0; shift -= 4 {
			dst = append(dst, "0123456789abcdef"[n>>shift&0xf])
		}
	}
	for left := size - MinCompactSize; left > 0; left -= len(padding) {
		dst = append(dst, padding[:min(left, len(padding))]...)
	}
	return append(dst, '"')
}

// DecodeCompact returns the order of a message of spillway's load with a compact body, without what only the message's
// properties say: its id, type and correlation id. It reports false for any other message.
func DecodeCompact(body []byte, h *Headers) (o Order, ok bool) {
	isString := len(body) >= MinCompactSize && body[0] == '"' && body[len(body)-1] == '"'
	if !isString || h.Seq < 0 || !IsMicros(h.ScheduledAt) {
		return o, false
	}

	sku, skuErr := strconv.ParseUint(string(body[1:1+compactDigits]), 16, 32)
	count, countErr := strconv.ParseUint(string(body[1+compactDigits:1+2*compactDigits]), 16, 32)
	pad := body[1+2*compactDigits : len(body)-1]
	hasNumbers := skuErr == nil && countErr == nil
	if !hasNumbers || count == 0 || len(bytes.TrimLeft(pad, "x")) > 0 {
		return o, false
	}

	var buf [48]byte // both names share one allocation
	names := AppendSKU(buf[:0], int(sku))
	skuEnd := len(names)
	text := string(strconv.AppendInt(append(names, OrderIDPrefix...), h.Seq, 10))

	o.SchemaVersion = SchemaVersion
	o.OccurredAt = time.UnixMicro(h.ScheduledAt)
	o.Aggregate = Aggregate{Type: "order", ID: text[skuEnd:], Version: 1}
	o.Data = Data{SKU: text[:skuEnd], Count: int(count)}
	return o, true
}
