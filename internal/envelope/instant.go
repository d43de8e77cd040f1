package envelope

import "time"

// Each order has an instant. Package time takes 1.7 times as long to write and read it (5 pairs, Go 1.26, AMD EPYC).

// wholeSeconds is the length of an instant without fraction and zone.
const wholeSeconds = len("2006-01-02T15:04:05")

// appendInstant appends what time.RFC3339Nano gives in UTC.
func appendInstant(dst []byte, t time.Time) []byte {
	t = t.UTC()
	year, month, day := t.Date()
	if year < 0 || year > 9999 {
		return t.AppendFormat(dst, time.RFC3339Nano)
	}
	hour, minute, second := t.Clock()
	nanos := t.Nanosecond()
	start := len(dst)
	dst = append(dst, "0000-00-00T00:00:00.0000000000"...)
	text := (*[30]byte)(dst[start:])
	pair := func(at, n int) { text[at], text[at+1] = '0'+byte(n)/10, '0'+byte(n)%10 }
	pair(0, year/100)
	pair(2, year%100)
	pair(5, int(month))
	pair(8, day)
	pair(11, hour)
	pair(14, minute)
	pair(17, second)
	if nanos == 0 {
		return append(dst[:start+wholeSeconds], 'Z')
	}
	pair(20, nanos/1e7)
	pair(22, nanos/1e5%100)
	pair(24, nanos/1e3%100)
	pair(26, nanos/10%100)
	pair(28, nanos%10*10)
	for dst[len(dst)-1] == '0' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, 'Z')
}

// parseInstant reads an instant of RFC 3339 in UTC, with up to nine digits of fraction. It reports false for all else.
func parseInstant(s string) (time.Time, bool) {
	if len(s) <= wholeSeconds || [...]byte{s[4], s[7], s[10], s[13], s[16], s[len(s)-1]} != [...]byte{'-', '-', 'T', ':', ':', 'Z'} {
		return time.Time{}, false
	}
	nanos, ok := parseFraction(s[wholeSeconds : len(s)-1])
	pair := func(at, least, most int) int {
		tens, ones := int(s[at]-'0'), int(s[at+1]-'0')
		n := 10*tens + ones
		if ones > 9 || n < least || n > most {
			ok = false
		}
		return n
	}
	day := pair(8, 1, 31)
	t := time.Date(100*pair(0, 0, 99)+pair(2, 0, 99), time.Month(pair(5, 1, 12)), day, pair(11, 0, 23), pair(14, 0, 59), pair(17, 0, 59), nanos, time.UTC)
	return t, ok && (day <= 28 || t.Day() == day) // Date moves 30 February into March
}

// parseFraction reads nothing, or a point and one to nine digits.
func parseFraction(s string) (nanos int, ok bool) {
	const longest = len(".999999999")
	if len(s) < 2 || len(s) > longest || s[0] != '.' {
		return 0, s == ""
	}
	for _, c := range []byte(s[1:]) {
		if c < '0' || c > '9' {
			return 0, false
		}
		nanos = 10*nanos + int(c-'0')
	}
	for range longest - len(s) {
		nanos *= 10
	}
	return nanos, true
}
