package monitor

import (
	"testing"

	"spillway/internal/observe/ledger"
)

func TestIntervalPeaks(t *testing.T) {
	t.Parallel()
	w := &seriesWriter{}
	w.addPeaks(ledger.View{Unsettled: 3 * sec, Work: sec, RetryDebt: 4}, nil)
	w.addPeaks(ledger.View{Unsettled: sec, Work: 2 * sec, Retry: ledger.UnknownAge}, nil)
	if got, want := w.rowPeaks.endInterval(), (peaks{unsettled: 3 * sec, work: 2 * sec, retry: ledger.UnknownAge, debt: 4}); got != want {
		t.Errorf("the first row has %+v, want %+v", got, want)
	}
	if w.addPeaks(ledger.View{Unsettled: 3 * sec, Retry: ledger.UnknownAge}, nil); w.rowPeaks.hasMaximum() {
		t.Error("a value that the first row has needs a final row")
	}
	if w.addPeaks(ledger.View{Unsettled: 4 * sec, Retry: ledger.UnknownAge}, nil); !w.rowPeaks.hasMaximum() {
		t.Error("a new maximum needs no final row")
	}
	if got, want := w.rowPeaks.endInterval(), (peaks{unsettled: 4 * sec, retry: ledger.UnknownAge}); got != want {
		t.Errorf("the second row has %+v, want %+v", got, want)
	}
}
