package kafka

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestBacklog_applyShareOffset(t *testing.T) {
	t.Parallel()
	const ended = 10
	for name, row := range map[string]struct {
		lies       backlog
		told       kadm.ShareOffset
		from, size int64
	}{
		"nothing is settled yet":                     {backlog{from: 0, to: ended}, kadm.ShareOffset{StartOffset: -1, Lag: -1}, 0, 10},
		"the first are finished":                     {backlog{from: 0, to: ended}, kadm.ShareOffset{StartOffset: 4, Lag: 6}, 4, 6},
		"others are finished, too":                   {backlog{from: 0, to: ended}, kadm.ShareOffset{StartOffset: 4, Lag: 3}, 4, 3},
		"all are finished, and the start is behind":  {backlog{from: 0, to: ended}, kadm.ShareOffset{StartOffset: 4, Lag: 0}, ended, 0},
		"one has come since all were finished":       {backlog{from: 0, to: ended + 1}, kadm.ShareOffset{StartOffset: 4, Lag: 0}, ended, 1},
		"and was finished before the group answered": {backlog{from: 0, to: ended + 1}, kadm.ShareOffset{StartOffset: ended + 1, Lag: 0}, ended + 1, 0},
		"the oldest were removed":                    {backlog{from: 6, to: ended}, kadm.ShareOffset{StartOffset: 4, Lag: 6}, 6, 4},
	} {
		if row.lies.applyShareOffset(&row.told, ended); row.lies.from != row.from || row.lies.size() != row.size {
			t.Errorf("%s: backlog of %d from offset %d, want %d from offset %d", name, row.lies.size(), row.lies.from, row.size, row.from)
		}
	}
}

func TestShareSession_forgetsUnassignedPartitions(t *testing.T) {
	t.Parallel()
	w := &shareSession{partitions: map[int32]bool{0: true, 1: true}}
	says, forgets := w.partitionChanges([]int32{2, 1}, ackBatches([]*acquiredRecord{{partition: 3, ack: ackAccept}, {partition: 0, ack: ackAccept}, {partition: 1, ack: ackAccept}}))
	told := map[int32]bool{}
	for _, p := range says {
		told[p.Partition] = len(p.AcknowledgementBatches) > 0
	}
	if len(told) != 4 || !told[0] || !told[1] || told[2] || !told[3] || !slices.Equal(forgets, []int32{0, 3}) {
		t.Errorf("the request lists %v and forgets %v", told, forgets)
	}
	if says, forgets = w.partitionChanges([]int32{0, 1}, nil); len(says)+len(forgets) != 0 {
		t.Errorf("without a change, the request lists %v and forgets %v", says, forgets)
	}
}

func TestNotReady(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		err            error
		joining, later bool
	}{
		{kerr.CoordinatorNotAvailable, true, true},
		{kerr.CoordinatorLoadInProgress, true, true},
		{kerr.NotCoordinator, true, false},
		{kerr.UnknownMemberID, false, false},
	} {
		if joining, later := notReady(row.err, false), notReady(row.err, true); joining != row.joining || later != row.later {
			t.Errorf("%v: it waits while joining: %v, later: %v", row.err, joining, later)
		}
	}
}
