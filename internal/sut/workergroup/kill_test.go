package workergroup

import (
	"encoding/gob"
	"io"
	"testing"

	"spillway/workers"
)

// On a busy machine, the process can be gone before KillAt looks at it again.
func TestProcesses_KillAt_afterTheExit(t *testing.T) {
	t.Parallel()
	const tries = 100 // select picks one of two ready cases at random
	for _, reachedPoint := range []bool{true, false} {
		for range tries {
			gone := &process{
				commands:     gob.NewEncoder(io.Discard),
				reachedPoint: make(chan struct{}, 1),
				exited:       make(chan struct{}),
			}
			if reachedPoint {
				gone.reachedPoint <- struct{}{}
			}
			close(gone.exited)
			p := &Processes{slots: []*slot{{current: gone}}}
			killed, err := p.KillAt(t.Context(), workers.AfterCommit)
			if err != nil || killed != reachedPoint {
				t.Fatalf("KillAt = %t, %v; want %t", killed, err, reachedPoint)
			}
		}
	}
}
