package envelope

import "strconv"

// AppendSKU appends the name of the i-th article, from 0, with six digits or more. A table of names would cost two cache misses a message.
func AppendSKU(dst []byte, i int) []byte {
	dst = append(dst, "SKU-"...)
	for least := 100_000; least > max(i, 1); least /= 10 {
		dst = append(dst, '0')
	}
	return strconv.AppendInt(dst, int64(i), 10)
}

// SKU returns what AppendSKU appends.
func SKU(i int) string {
	var room [16]byte
	return string(AppendSKU(room[:0], i))
}
