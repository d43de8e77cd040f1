package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestRun_replayRefusesAnExport(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeTestFile(t, filepath.Join(dir, "day.csv"), "Time,Published\n2026-11-03 00:00:00,52.3\n2026-11-03 00:01:00,52.2\n2026-11-03 00:02:00,47.8\n")
	writeTestFile(t, filepath.Join(dir, "p.yaml"), "name: day\nload: {duration: 3s, shape: [{kind: replay, file: day.csv}]}\n")
	code, _, stderr := runCommand(t, "", "run", filepath.Join(dir, "p.yaml"))
	if code != result.ExitUsage || !strings.Contains(stderr, "a rate or count for each interval") {
		t.Errorf("exit %d: %s", code, stderr)
	}
}
