//go:build all

package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestReplay_offersExactArrivals offers 120 messages in the first half of a second, none in the
// next three and a half, and 60 in the fifth second; what the file has after that is left out.
func TestReplay_offersExactArrivals(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	var file strings.Builder
	for i := range 120 {
		fmt.Fprintf(&file, "%.3f,512\n", 1000+float64(i)/240)
	}
	for i := range 90 {
		fmt.Fprintf(&file, "%.3f,512\n", 1004+float64(i)/60)
	}
	r := runProfile(t, call{args: []string{"run", replayProfile(t, file.String())}, env: s.env()}, 0)
	if m := r.Messages; m.Offered != 180 || m.Applied != 180 || m.Lost != 0 {
		t.Errorf("account %+v, want the 180 of the first five seconds", m)
	}
	// A busy machine may send some messages late, which the result reports. None is sent early.
	if sent := r.Publish.SentEachSecond; len(sent) < 4 || sent[0]+sent[1]+sent[2]+sent[3] > 120 {
		t.Errorf("sent each second: %v, want 120 in the first four", sent)
	} else if sent[0]+sent[1]+sent[2]+sent[3] < 120 && r.Signals.CatchUp.Late == 0 {
		t.Errorf("sent each second: %v, want 120 in the first four, as nothing was late", sent)
	}
	sum := sha256.Sum256([]byte(file.String()))
	if kept, err := os.ReadFile(filepath.Join(r.Dir, "arrivals.csv")); err != nil || string(kept) != file.String() {
		t.Errorf("beside the profile that the run has left: %v, %d bytes of %d", err, len(kept), file.Len())
	}
	if got := r.Run.Replays; len(got) != 1 || got[0].File != "arrivals.csv" || got[0].SHA256 != hex.EncodeToString(sum[:]) || got[0].Arrivals != 210 {
		t.Errorf("replays %+v", got)
	}
}
