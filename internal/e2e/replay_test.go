//go:build servers

package e2e

import (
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
