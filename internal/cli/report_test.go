package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

// The latency log is unreadable, so any format that reads it fails.
func TestReport_readsLatencyLogsOnlyForCharts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	resulttest.Write(t, dir, resulttest.Runs(1, 40, 1))
	run := filepath.Join(dir, "01")
	must.Do(t, os.MkdirAll(filepath.Join(run, result.DirLatency, "sojourn.hlog"), 0o755)) // a directory cannot be read as a log
	for format, f := range reportFormats {
		read, err := f.read(run)
		if err != nil || (len(read.Damage) > 0) != (format == "html") {
			t.Errorf("%s: notes %q, %v", format, read.Damage, err)
		}
	}
}

// The directories do not exist, so reading them would give a different error.
func TestReport_rejectsTooManyRunsBeforeReading(t *testing.T) {
	t.Parallel()
	for format, row := range map[string]struct {
		runs int
		says string
	}{"html": {rundoc.MaxRuns + 1, "too many runs for one page: 7, want 1 to 6"}, "hdr": {2, "writes one run, not 2"}} {
		args := []string{"report", "--format", format}
		for range row.runs {
			args = append(args, filepath.Join(t.TempDir(), "nothing"))
		}
		if code, _, errs := runCommand(t, "", args...); code != result.ExitUsage || !strings.Contains(errs, row.says) {
			t.Errorf("%s: exit %d, %s, want %q", format, code, errs, row.says)
		}
	}
}
