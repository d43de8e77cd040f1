package attribution

import (
	"hash/fnv"
	"math/big"
	"strconv"
	"strings"
	"time"

	"spillway/internal/postgres/decoding"
	"spillway/internal/validate/writes"
)

func isInteger(typ string) bool { return typ == "integer" || typ == "bigint" || typ == "smallint" }

func isNumber(typ string) bool {
	return isInteger(typ) || typ == "numeric" || typ == "double precision" || typ == "real"
}

// valuer converts the values of a row to numbers that are the same in every run.
type valuer struct {
	names   *Names
	started time.Time
	// ofMessage means that the row names a message. Only then does it count that a time was set: the first
	// message to touch a shared row is an accident.
	ofMessage bool
}

// step returns the amount of a change from one value to another. Either may be nil.
func (v *valuer) step(from, to *decoding.Column) writes.Amount {
	oldWhole, oldFraction := v.number(from)
	whole, fraction := v.number(to)
	a := writes.Amount{Whole: whole - oldWhole, Writes: 1}
	a.Fraction, _ = fraction.Sub(fraction, oldFraction).Float64()
	return a
}

// maxDigits is the length of the longest number that is not just hashed.
const maxDigits = 100

func (v *valuer) number(c *decoding.Column) (whole int64, fraction *big.Rat) {
	fraction = new(big.Rat)
	switch {
	case c == nil || c.Null:
		return 0, fraction
	case isInteger(c.Type):
		whole, _ = strconv.ParseInt(c.Value, 10, 64) // the server has formatted it
		return whole, fraction
	case isNumber(c.Type) && len(c.Value) <= maxDigits:
		if _, ok := fraction.SetString(c.Value); ok { // not NaN or Infinity
			return 0, fraction
		}
	case strings.HasPrefix(c.Type, "timestamp"):
		if t, err := time.Parse(time.DateTime, strings.TrimSuffix(c.Value, "+00")); err == nil {
			return v.instant(t, strings.HasSuffix(c.Value, "+00")), fraction
		}
	}
	return v.hash(c), new(big.Rat)
}

// instant returns a time in seconds, but the same number for all times of the run. A time without a zone
// may be off by that of the service.
func (v *valuer) instant(t time.Time, hasZone bool) int64 {
	slack := time.Minute
	if !hasZone {
		slack += 14 * time.Hour
	}
	const setUp = 10 * time.Minute // the rows of setup.sql are older than the run
	switch {
	case t.Before(v.started.Add(-slack-setUp)) || t.After(time.Now().Add(slack)):
		return t.Unix()
	case v.ofMessage:
		return 1
	default:
		return 0
	}
}

// hash hashes a value. One that names messages stands for them, since their ids differ between runs.
func (v *valuer) hash(c *decoding.Column) int64 {
	var m mentions
	v.names.find(c, &m)
	seqs := m.best()
	if len(seqs) == 0 {
		return hashOf(c.Value)
	}
	var sum int64
	for _, seq := range seqs {
		sum += hashOf("\x00" + strconv.FormatInt(v.names.content(seq), 10))
	}
	return sum
}

func hashOf(text string) int64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text)) // it cannot fail
	return int64(h.Sum64() >> 24)
}
