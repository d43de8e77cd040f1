package drill

import (
	"bytes"
	"encoding/json"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestRows_drillsThatAwaitAnAnswerShareOne(t *testing.T) {
	t.Parallel()
	saveTwo := func(summary string, awaitsAnswer bool) []byte {
		first := Result{Name: "first", Status: Inconclusive, Attempts: 1, Summary: summary, awaitsAnswer: awaitsAnswer}
		second := first
		second.Name = "second"
		return must.Get(json.Marshal(&Answer{Report: Report{Drills: []Result{first, second}}}))(t)
	}
	const released = "nothing else was found; the verdict needs the same answer"

	for name, tt := range map[string]struct {
		saved []byte
		rows  int
	}{
		"in any words":          {saveTwo("reworded", true), 1},
		"not for their words":   {saveTwo(released, false), 2},
		"as a release saved it": {bytes.ReplaceAll(saveTwo(released, false), []byte("awaits_answer"), []byte("other")), 1},
	} {
		if rows := must.Get(ReadAnswer(upgrade.Answer(tt.saved)))(t).Rows(); len(rows) != tt.rows {
			t.Errorf("%s: %d rows, want %d", name, len(rows), tt.rows)
		}
	}
}
