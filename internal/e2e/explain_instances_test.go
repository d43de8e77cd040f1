//go:build linux && all

package e2e

import (
	"slices"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// TestExplain_listsIDsOfOtherInstances compares messages.csv with the parking queue. The lead
// derives the ids from due times.
func TestExplain_listsIDsOfOtherInstances(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	x := startWithInstances(t, s, 1, 1, short("--keep", "--set", "expect.parked=any", "--set", "workers.fail.permanent=0.2")...)
	r := readRun(t, x.lead.wait(), x.dir, result.ExitPass)
	defer s.discard(t, r.Run.ID)
	var listed, parked []string
	rows := listedMessages(t, r)
	for _, row := range rows {
		listed = append(listed, row[0])
	}
	const queueColumn = 8
	queue, ch := rows[0][queueColumn], s.channel(t, admin.ScopeOf(r.Run.ID))
	awaitReady(t, ch, queue, len(rows))
	for {
		d, ok, err := ch.Get(queue, true)
		if must.Do(t, err); !ok {
			break
		}
		parked = append(parked, d.MessageId)
	}
	if slices.Sort(parked); !slices.Equal(listed, parked) {
		t.Errorf("messages.csv has %q, and %s has %q", listed, queue, parked)
	}
	wantExplanation(t, []string{r.dir, listed[0]}, "parked: ", "found in: "+queue, "sent", "delivered", "handled    as permanent", "parked     by a worker")
}
