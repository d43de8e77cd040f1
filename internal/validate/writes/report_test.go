package writes

import "testing"

func TestIsBurst(t *testing.T) {
	t.Parallel()
	every := func(step, from, until int64) (seqs []int64) {
		for seq := from; seq < until; seq += step {
			seqs = append(seqs, seq)
		}
		return seqs
	}
	for name, c := range map[string]struct {
		seqs []int64
		want bool
	}{
		"an outage": {every(1, 300, 600), true}, "a filter": {every(10, 3, 1000), false}, "one message": {[]int64{500}, false},
		"sold out": {every(1, 500, 1000), false}, "the first of each key": {every(1, 0, 50), false}, "a rare filter": {[]int64{400, 450}, false},
	} {
		if got := isBurst(c.seqs, 1000); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestWritesLine_quotesOddNames(t *testing.T) {
	t.Parallel()
	const want = `writes: {effects: [stock.reserved], ignore: ["a, b]\x3b c"]}`
	if got := writesLine([]string{"stock.reserved", "stock.reserved"}, []string{"a, b]; c"}); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
