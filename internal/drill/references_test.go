package drill

import (
	"testing"
	"time"

	"spillway/internal/validate/writes"
)

func TestReferenceRun_isSizedByTheMeasuredRate(t *testing.T) {
	t.Parallel()
	for apart, want := range map[time.Duration]int64{20 * time.Millisecond: 500, 100 * time.Millisecond: 100} {
		steady := writes.NewTally(nil, nil)
		for seq := range int64(200) {
			at := time.Unix(1, 0).Add(time.Duration(seq) * apart)
			steady.Named[seq] = &writes.Span{First: at, Last: at.Add(time.Minute)} // a job writes later
		}
		var runs referenceRuns
		if runs.measureRate(steady); runs.longestDrill(50) != want {
			t.Errorf("with a commit every %v: %d messages, want %d", apart, runs.longestDrill(50), want)
		}
	}
}
