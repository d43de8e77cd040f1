package arrival

import (
	"errors"
	"strings"
	"testing"
	"time"

	"spillway/internal/input/textfile"
	"spillway/internal/testutil/must"
)

func TestAReplayIsReadWithinItsBounds(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name, text string
		times      int
		bytes      int64
		want       error
	}{
		{"as many arrivals as allowed", "1\n2\n3\n", 3, 100, nil},
		{"one more", "1\n2\n3\n4\n", 3, 100, ErrLongReplay},
		{"as many bytes as allowed", "1\n2\n3\n", 9, 6, nil},
		{"one more", "1\n2\n3\n\n", 9, 6, ErrLongReplay},
		{"comments count as bytes", strings.Repeat("#\n", 100), 9, 50, ErrLongReplay},
		{"a line without end", "1\n" + strings.Repeat("2", 1<<17), 9, 1 << 20, textfile.ErrLongLine},
	} {
		found, err := readReplay(strings.NewReader(row.text), row.times, row.bytes)
		if !errors.Is(err, row.want) || (err == nil) != (len(found.Times) == 3) {
			t.Errorf("%s: %d times, error %v, want %v", row.name, len(found.Times), err, row.want)
		}
	}
}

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
