package attribution

import (
	"fmt"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/postgres/decoding"
	"spillway/internal/validate/rows"
)

func TestTally_showsUnfinishedRowsOfAnIgnoredOutbox(t *testing.T) {
	t.Parallel()
	const messages = 3
	// play commits an order and an outbox row for each message, and deletes the first rows some time later.
	play := func(relayed int64, lag time.Duration) *Tally {
		start := time.Now()
		tally := NewTally(&rows.Rules{Ignore: []string{"outbox"}}, NewNames("run", nil, func() int64 { return messages }, nil), start)
		tx := tally.NewTransaction()
		for seq := range int64(messages) {
			row := []decoding.Column{{Name: "id", Type: "uuid", Value: envelope.Identity{Run: "run", Seq: seq}.MessageID(start)}}
			tx.Reset()
			tx.Add(&decoding.Change{Table: "orders", New: row})
			tx.Add(&decoding.Change{Table: "outbox", New: row})
			tally.Add(tx, start, true)
			if tx.Reset(); seq < relayed {
				tx.Add(&decoding.Change{Table: "outbox", Op: decoding.Delete, Old: row, WholeOld: true})
				tally.Add(tx, start.Add(lag), false)
			}
		}
		return tally
	}
	for lag, want := range map[time.Duration]string{time.Second: "map[2:true]", time.Millisecond: "map[]"} { // a job, and the handler itself
		got := play(messages-1, lag).Unfinished(play(messages, lag).JobEndings(), func(int64) bool { return false })
		if fmt.Sprint(got) != want {
			t.Errorf("after %v: %v, want %s", lag, got, want)
		}
	}
}
