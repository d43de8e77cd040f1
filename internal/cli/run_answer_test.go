package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/rundoc"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestSuggestAfterRun(t *testing.T) {
	t.Parallel()
	var service profile.Profile
	service.Service.Command, service.Service.Queue = []string{"./shop"}, "orders"
	for want, tt := range map[string]struct {
		p   profile.Profile
		res result.Result
	}{
		"spillway search my.yaml --set load.rate=50":                   {res: result.Result{Verdict: result.Pass}},
		"spillway drill my.yaml --keep --set load.rate=50":             {p: service, res: result.Result{Verdict: result.Pass}},
		"spillway search my.yaml --set load.rate=50 --set 'faults=[]'": {p: profile.Profile{Faults: []profile.Fault{{}}}, res: result.Result{Verdict: result.Pass}},
		"spillway explain ./-out":                                      {res: result.Result{Verdict: result.Fail, Dir: "-out", Files: []string{journal.FileTimelines}}},
		"spillway run my.yaml --keep --set load.rate=50 --set workers.prefetch=8": {
			res: result.Result{Verdict: result.Pass, Bottleneck: &result.Bottleneck{Set: []string{"workers.prefetch=8"}}},
		},
		"spillway run my.yaml --keep --set load.rate=50 --set workers.concurrency=6": {res: result.Result{
			Verdict: result.Fail, Files: []string{journal.FileTimelines}, Bottleneck: &result.Bottleneck{Set: []string{"workers.concurrency=6"}},
		}},
		"spillway run my.yaml --keep --rate 50 --busy-machine": {
			res: result.Result{Verdict: result.Invalid, Findings: []result.Finding{{Severity: result.Error, Code: "stolen-cpu"}}},
		},
		"spillway search my.yaml --set load.rate=50 --slo 'parked<1'": {
			res: result.Result{Verdict: result.Fail, Thresholds: []result.ThresholdOutcome{{Expression: "messages.parked<1", Observed: new(2.0)}}},
		},
		"": {res: result.Result{Verdict: result.Invalid}},
	} {
		cmd, _, err := (&app{stdout: io.Discard, stderr: io.Discard, getenv: func(string) string { return "" }}).newRoot().Find([]string{"run"})
		must.Do(t, err)
		must.Do(t, cmd.ParseFlags([]string{"-r", "50", "--keep", "-o", "out", "--upload", "https://bucket.test/?signature=x"}))
		if got := suggestAfterRun(cmd, "my.yaml", &tt.p, &tt.res, false); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}

		choosesRate := strings.HasPrefix(want, "spillway search") || strings.HasPrefix(want, "spillway drill")
		if got := suggestAfterRun(cmd, "my.yaml", &tt.p, &tt.res, true); (got == "") != (choosesRate || want == "") {
			t.Errorf("on a remote host: got %q for %q", got, want)
		}
	}
}

func TestProgramName(t *testing.T) {
	t.Parallel()
	for invoked, want := range map[string]string{"bin/spillway": "bin/spillway", "spillway": "spillway", "/usr/bin/spillway": "spillway", "./cli.test": "spillway"} {
		if got := programName(invoked); got != want {
			t.Errorf("%s: got %s, want %s", invoked, got, want)
		}
	}
}

func TestAnswer_ofReleasedResults(t *testing.T) {
	t.Parallel()
	seen := 0
	must.Do(t, filepath.WalkDir("testdata/releases", func(path string, entry os.DirEntry, err error) error {
		if err != nil || entry.Name() != result.FileResult {
			return err
		}
		res, err := upgrade.ReadResult(path)
		must.Do(t, err)
		seen++
		got := document.Terminal{Columns: 80}.Screen(rundoc.Document(&rundoc.Run{Result: res}))
		if !strings.HasPrefix(got, res.Verdict.Word()+"  ") || strings.Count(got, "\n") > document.ScreenLines || !strings.Contains(got, " offered") || strings.Contains(got, "NaN") {
			t.Errorf("%s:\n%s", path, got)
		}
		return nil
	}))
	if seen < 3 {
		t.Errorf("read %d results, want those of three releases", seen)
	}
}

func TestRun_namesTheRunThatItReplaces(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	finished := time.Date(2026, 3, 1, 12, 0, 0, 0, time.Local)
	// The address is refused after the warning, and before any server is contacted.
	args := []string{"run", "steady", "--quiet", "-o", dir, "--uri", "nats://" + closedAddress(t), "--broker", "kafka"}
	if _, _, errs := runCommand(t, "", args...); strings.Contains(errs, "replace") {
		t.Errorf("an empty directory: %s", errs)
	}
	must.Do(t, result.Write(dir, &result.Result{Verdict: result.Fail, Run: result.Run{ID: "first", Name: "outage", FinishedAt: finished}}))
	want := "this run will replace the run first (outage, finished " + finished.Format("2006-01-02 15:04 MST") + ", FAIL); to keep that, copy " + dir
	if _, _, errs := runCommand(t, "", args...); !strings.Contains(errs, want) {
		t.Errorf("want %q in\n%s", want, errs)
	}
}
