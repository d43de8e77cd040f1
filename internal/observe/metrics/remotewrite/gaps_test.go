package remotewrite

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// every returns the times from one to another, in milliseconds.
func every(step, from, to int64) (times []int64) {
	for at := from; at <= to; at += step {
		times = append(times, at)
	}
	return times
}

func TestGaps(t *testing.T) {
	t.Parallel()
	r := &Run{times: every(1000, 0, 100_000)}
	for name, row := range map[string]struct {
		held []int64
		want string // in seconds
	}{
		"nothing":                 {nil, "0-100"},
		"pushed":                  {r.times, ""},
		"pushed at 30 s":          {append(every(30_000, 0, 90_000), 100_000), ""},
		"pushed in part":          {every(1000, 0, 40_000), "41-100"},
		"live":                    {every(1000, -700, 100_300), ""},
		"live without its end":    {every(1000, 300, 98_300), "100-100"},
		"live until 40 s":         {every(1000, 300, 40_300), "46-100"},
		"live from 40 s":          {every(1000, 40_300, 100_300), "0-35"},
		"live with a gap":         {append(every(1000, 300, 20_300), every(1000, 60_300, 100_300)...), "26-55"},
		"scraped every 15 s":      {every(15_000, 12_300, 102_300), ""},
		"scraped without its end": {every(15_000, 3300, 93_300), "100-100"},
	} {
		var got []string
		for _, gap := range r.gaps(row.held, time.Second) {
			got = append(got, fmt.Sprintf("%d-%d", gap.times[0]/1000, gap.end()/1000))
		}
		if strings.Join(got, " ") != row.want {
			t.Errorf("%s: gaps %v, want %q", name, got, row.want)
		}
	}
}

func TestGaps_onePushFillsThemAndAvoidsLiveSamples(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	r := &Run{times: every(1000, 0, 300_000)}
	for range 500 {
		lostFrom := random.Int64N(300_000)
		lostTo := lostFrom + random.Int64N(300_000)
		live := every(1000*(1+random.Int64N(60)), 1+random.Int64N(999), 302_000)
		live = slices.DeleteFunc(live, func(at int64) bool { return lostFrom <= at && at <= lostTo })

		held := slices.Clone(live)
		for _, gap := range r.gaps(live, time.Duration(1+random.IntN(20))*time.Second) {
			held = append(held, gap.times...)
			overlaps := func(at int64) bool { return gap.times[0]-5000 <= at && at <= gap.end()+5000 }
			if gap.times[0] != r.end() && slices.ContainsFunc(live, overlaps) {
				t.Fatalf("%v is sent beside %v", gap.times, live)
			}
		}

		slices.Sort(held)
		if again := r.gaps(held, 20*time.Second); held[len(held)-1] < r.end() || slices.ContainsFunc(again, func(gap *Run) bool { return len(gap.times) > 1 }) {
			t.Fatalf("after %v, the receiver has %v, and %d gaps", live, held, len(again))
		}
	}
}
