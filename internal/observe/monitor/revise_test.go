package monitor

import (
	"testing"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
)

// TestRevise has one message, due at 1 s and done at 2.5 s, which a poll finds only after 4 s.
func TestRevise(t *testing.T) {
	t.Parallel()
	h, a := lifecycle.NewHistory(), &ages{}
	h.Done(time.Second, 2500*time.Millisecond)
	var rows []result.Row
	for at := time.Second; at <= 4*time.Second; at += time.Second {
		a.add(ledger.View{At: at, WorkBound: at - time.Second})
		rows = append(rows, result.Row{Elapsed: at.Seconds(), OldestWork: result.Seconds(at - time.Second)})
	}
	if got := a.revised(h); got.Unsettled.Max != 1.5 || got.Work.Max != 1 || got.Unsettled.End != 0 {
		t.Errorf("unsettled %+v, work %+v; want at most 1.5 s and 1 s", got.Unsettled, got.Work)
	}
	a.reviseRows(rows, h)
	for i, want := range []struct{ applied, age, work float64 }{{0, 0, 0}, {0, 1, 1}, {1, 1.5, 0}, {0, 0, 0}} {
		if row := rows[i]; *row.Applied != want.applied || *row.OldestUnsettled != want.age || *row.OldestWork != want.work {
			t.Errorf("row %d: %v applied, ages %v and %v; want %+v", i, *row.Applied, *row.OldestUnsettled, *row.OldestWork, want)
		}
	}
	if a.reviseRows(rows[:2], h); *rows[1].OldestUnsettled != 1.5 {
		t.Errorf("the last row has the age %v, want that of the message that ended after it", *rows[1].OldestUnsettled)
	}
	if h.Undated = true; a.revised(h).Unsettled != nil {
		t.Error("an undated history has ages")
	}
}
