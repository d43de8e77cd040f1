package arrival

import (
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// The probability is 2^-53 per arrival, too low to reproduce with a seed.
func TestADrawOnTheEndDoesNotFallIntoAPauseBehindIt(t *testing.T) {
	t.Parallel()
	flat := must.Get(NewFlat(8, time.Second))(t)
	pause := must.Get(NewFlat(0, time.Second))(t)
	shape := must.Get(NewSequence(flat, pause))(t)
	p := newPoissonProcess(shape.(part), 1)
	p.left = 0
	if due, ok := p.Next(); !ok || due > time.Second {
		t.Errorf("due %s, %v; the pause begins at %s", due, ok, time.Second)
	}
}
