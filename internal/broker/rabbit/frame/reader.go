package frame

var errTruncated = malformed("truncated value")

// reader decodes values from a payload. The strings that it returns share the payload's memory.
// After an error the input is empty and every value is zero. take, octet and shortString are kept
// small so that the compiler inlines them.
type reader struct {
	rest string
	err  error
}

// take returns the next n bytes, or sets err if fewer remain.
func (r *reader) take(n uint) (taken string) {
	if n > uint(len(r.rest)) {
		r.rest, r.err = "", errTruncated
		return ""
	}
	taken, r.rest = r.rest[:n], r.rest[n:]
	return taken
}

func (r *reader) octet() byte {
	if b := r.take(1); b != "" {
		return b[0]
	}
	return 0
}

// uint reads an unsigned number of 1, 2, 4 or 8 bytes.
func (r *reader) uint(n uint) uint64 {
	switch b := r.take(n); len(b) {
	case 8:
		return uint64(bigEndian32(b))<<32 | uint64(bigEndian32(b[4:]))
	case 4:
		return uint64(bigEndian32(b))
	case 2:
		return uint64(b[0])<<8 | uint64(b[1])
	case 1:
		return uint64(b[0])
	default:
		return 0
	}
}

func bigEndian32(b string) uint32 {
	return uint32(b[3]) | uint32(b[2])<<8 | uint32(b[1])<<16 | uint32(b[0])<<24
}

func (r *reader) shortString() string {
	s := r.rest
	if s == "" || int(s[0]) >= len(s) {
		r.rest, r.err = "", errTruncated
		return ""
	}
	end := 1 + int(s[0])
	r.rest = s[end:]
	return s[1:end]
}

func (r *reader) longString() string { return r.take(uint(r.uint(4))) }
