package gate

import (
	"testing"

	"spillway/internal/result"
)

// Each letter is a run that has met a threshold (.), missed it (x), or left it open by its shortened delays (s) or
// without a sample (n).
func TestThreshold_thatShortenedDelaysLeaveOpen(t *testing.T) {
	t.Parallel()
	count := func(letters string) missCounts {
		var runs []*result.Result
		for _, letter := range letters {
			outcome := map[rune]result.ThresholdOutcome{
				'.': {OK: true, Observed: new(1.0)}, 'x': {Observed: new(3.0)}, 's': {Undecided: true, UndecidedBy: result.ByShortening}, 'n': {Undecided: true},
			}[letter]
			outcome.Expression = "p99<2s"
			runs = append(runs, &result.Result{Thresholds: []result.ThresholdOutcome{outcome}})
		}
		return countThresholdMisses(runs, "p99<2s")
	}

	for _, row := range []struct {
		baseline, candidate string
		want                Status
	}{
		{".s..", ".s..", Unknown},
		{"ss..", ".s..", Unknown},
		{"....", ".s..", Invalid},
		{".s..", ".ss.", Invalid},
		{".s..", ".sx.", Invalid},
		{".s..", ".x..", Invalid},
		{"sn..", "sn..", Invalid},
		{"ssss", "ssss", Invalid},
	} {
		if got := (thresholdCounts{"p99<2s", count(row.baseline), count(row.candidate)}).judgeThreshold(1); got.Status != row.want {
			t.Errorf("%s against %s: %s (%s), want %s", row.candidate, row.baseline, got.Status, got.Reason, row.want)
		}
	}
}
