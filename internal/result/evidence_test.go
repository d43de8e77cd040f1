package result

import (
	"testing"

	"spillway/internal/profile"
)

func TestStimuli(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		kind    string
		counter profile.Counter
		want    Stimuli
	}{
		{profile.FaultServiceKill, profile.CounterProcessesEnded, Stimuli{}},
		{profile.FaultServiceKill, profile.CounterMessagesInHand, Stimuli{Crash: true}},
		{profile.FaultCrashAfterCommit, profile.CounterCommitsHeld, Stimuli{Duplicate: true, Crash: true}},
		{profile.FaultCrashAfterCommit, profile.CounterShapes, Stimuli{}},
		{profile.FaultLostCommitResponse, profile.CounterCommitsHeld, Stimuli{Duplicate: true}},
		{profile.FaultServiceLostAck, profile.CounterAcksDropped, Stimuli{Duplicate: true}},
	} {
		r := Result{Faults: []Fault{{Kind: row.kind, Evidence: Evidence{row.counter: 1}}}}
		if got := r.Stimuli(); got != row.want {
			t.Errorf("%s with %s: got %+v, want %+v", row.kind, row.counter, got, row.want)
		}
	}
}
