package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// replayProfile writes a profile that replays arrivals from a file in the same directory.
func replayProfile(t *testing.T, arrivals string) (profile string) {
	t.Helper()
	dir := t.TempDir()
	profile = filepath.Join(dir, "p.yaml")
	for name, text := range map[string]string{
		profile:                            "name: replay\nload: {duration: 5s, shed_after: 60s, shape: [{kind: replay, file: arrivals.csv}]}\ntopology: {tiers: [50ms, 100ms], jitter: false}\n",
		filepath.Join(dir, "arrivals.csv"): arrivals,
	} {
		must.Do(t, os.WriteFile(name, []byte(text), 0o600))
	}
	return profile
}

// TestReplay_offersExactArrivals offers 120 messages in the first half of a second, none in the
// next three and a half, and 60 in the fifth second; what the file has after that is left out.
func TestReplay_offersExactArrivals(t *testing.T) {
	t.Parallel()
	long(t)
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

func TestReplay_reportsInvalidLine(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ file, says string }{
		"a word":       {"1.0\nsoon\n2.0\n", "line 2"},
		"it goes back": {"1.0\n0.5\n", "line 2"},
		"nothing":      {"# none\n", "no arrival times"},
	} {
		for _, subcommand := range [][]string{{"profile", "validate"}, {"run"}} {
			p := start(t, call{args: append(subcommand, replayProfile(t, row.file))})
			e := p.wait()
			if e.code != 2 || !strings.Contains(e.output(), "load.shape.0.file") || !strings.Contains(e.output(), row.says) {
				t.Errorf("%s, %v: exit %d with %q", name, subcommand, e.code, e.output())
			}
		}
	}
}

func TestReplay_rejectsConflictingFileNames(t *testing.T) {
	t.Parallel()
	end := spillway(t, call{args: []string{"compare", "--run", replayProfile(t, "1\n2\n"), replayProfile(t, "1\n3\n")}})
	if end.code != 2 || !strings.Contains(end.stderr, "give the changed file a new name") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
}
