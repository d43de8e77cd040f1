package ledger_test

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
)

func TestClasses_agesAndBacklogs(t *testing.T) {
	t.Parallel()
	l := ledger.New(nil, 0, 0).WithClasses(2, func(seq int64) int { return int(seq % 2) }, 2)
	for seq := range int64(2) {
		due := time.Duration(1+seq) * time.Second
		l.Arrived(event.Arrival{Seq: seq, Scheduled: due})
		l.Settled(event.Settled{Seq: seq, Scheduled: due, Sent: due, At: due, Outcome: broker.Confirmed, Final: true})
	}
	l.Handled(event.Handled{Seq: 0, Attempt: 1, Result: event.Applied, Finished: 4 * time.Second})

	ages := l.View(10 * time.Second).Classes
	l.TakeEndedByClass(ages)
	if want := []ledger.ClassAge{{Ended: 3 * time.Second}, {Unsettled: 8 * time.Second}}; !slices.Equal(ages, want) {
		t.Errorf("ages %v, want %v", ages, want)
	}
	want := []ledger.ClassBacklog{{Messages: 1, EndedAt: 4 * time.Second}, {Messages: 1, Unresolved: 1}}
	if got := l.BacklogByClass(); !slices.Equal(got, want) {
		t.Errorf("backlogs %v, want %v", got, want)
	}
}
