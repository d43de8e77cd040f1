package rows

import (
	"strings"
	"testing"
)

func TestExamples_keepWhatDiffers(t *testing.T) {
	t.Parallel()
	long := strings.NewReplacer("LONG", strings.Repeat("x", 60))
	keyed := map[string]Table{"t": {Columns: map[string]Column{}, Keys: [][]string{{"id"}}}}
	got := play(0, keyed, lines(long.Replace("1 t > id=LONG-1 v=LONG-a | 2 t > id=LONG-2 v=LONG-a"))...)
	want := play(0, keyed, lines(long.Replace("1 t > id=LONG-1 v=LONG-a | 2 t > id=LONG-2 v=LONG-b"))...)
	cut := "…" + strings.Repeat("x", 46)
	line := "t[message 2: id=" + cut + "-2].v: " + cut + "-a, reference " + cut + "-b"
	if found := Compare(got, want, &Rules{}, nil).Differences; len(found) != 1 || found[0].Lines[0] != line {
		t.Errorf("%+v, want %s", found, line)
	}
}
