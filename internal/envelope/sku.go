package envelope

import "strconv"

// AppendSKU appends the name of the i-th SKU (stock keeping unit, a product), counted from 0, with
// at least six digits. It formats the name each time, because a lookup table would cost two cache
// misses per message.
func AppendSKU(dst []byte, i int) []byte {
	dst = append(dst, "SKU-"...)
	for threshold := 100_000; threshold > max(i, 1); threshold /= 10 {
		dst = append(dst, '0')
	}
	return strconv.AppendInt(dst, int64(i), 10)
}

// SKU returns what AppendSKU appends.
func SKU(i int) string {
	var buf [16]byte
	return string(AppendSKU(buf[:0], i))
}
