package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

// resultsDir returns a directory with a run, answers, damaged and unfinished results, and foreign files.
func resultsDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	runs := resulttest.Runs(1, 40, 1)
	runs[0].Run.Name = "<script>\x1b[2J"
	resulttest.Write(t, dir, runs)
	resulttest.Write(t, filepath.Join(dir, "interrupted"), resulttest.Runs(1, 40, 1))
	for path, content := range map[string]string{
		"01/report.html":     "",
		"cut/result.json":    `{"schema":"spill`,
		"binary/answer.json": "\x00\xff\x1b[2J",
		"killed/series.csv":  "",
		"sweep/answer.json":  string(must.Get(os.ReadFile("../report/sweepdoc/testdata/recommended.json"))(t)),
		"a #1/answer.json":   string(must.Get(os.ReadFile("../report/searchdoc/testdata/rates.json"))(t)),
		"a #1/report.html":   "",
		"notes/todo.txt":     "",
		"README.md":          "",
	} {
		must.Do(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(path)), 0o755))
		must.Do(t, os.WriteFile(filepath.Join(dir, path), []byte(content), 0o600))
	}
	must.Do(t, os.CopyFS(filepath.Join(dir, "drills"), os.DirFS("testdata/releases/16933ef2/drills")))
	return dir
}

func TestReport_listsResults(t *testing.T) {
	t.Parallel()
	code, out, errs := runCommand(t, "", "report", resultsDir(t), "--format", "json")
	var entries []report.Entry
	if err := json.Unmarshal([]byte(out), &entries); code != result.ExitPass || err != nil {
		t.Fatalf("exit %d, %v: %s", code, err, errs)
	}
	want := map[string]string{
		"01": "run PASS", "cut": "run DAMAGED", "binary": " DAMAGED", "killed": "run NO ANSWER", "interrupted": " NO ANSWER",
		"sweep": "sweep RECOMMENDED", "a #1": "search LIMIT FOUND", "drills": "drill FAIL",
	}
	for i, e := range entries {
		if got := e.Command + " " + e.Verdict; got != want[filepath.Base(e.Dir)] || e.Summary == "" {
			t.Errorf("%s is %q, want %q: %s", e.Dir, got, want[filepath.Base(e.Dir)], e.Summary)
		}
		if i > 0 && e.StartedAt.After(entries[i-1].StartedAt) {
			t.Errorf("%s is newer than %s, which precedes it", e.Dir, entries[i-1].Dir)
		}
	}
	if len(entries) != len(want) {
		t.Errorf("%d entries, want %d", len(entries), len(want))
	}
}

func TestReport_writesIndexPage(t *testing.T) {
	t.Parallel()
	dir := resultsDir(t)
	path := filepath.Join(dir, report.FileIndex)
	for range 2 { // the second replaces the page of the first
		code, out, errs := runCommand(t, "", "report", dir)
		if code != result.ExitPass || !strings.Contains(out, "2 DAMAGED") || !strings.HasSuffix(out, path+"\n") || strings.Contains(out, "\x1b") {
			t.Fatalf("exit %d, %q, %s", code, out, errs)
		}
	}
	page := string(must.Get(os.ReadFile(path))(t))
	if strings.Contains(page, "<script") || !strings.Contains(page, "&lt;script&gt;") {
		t.Error("the name of a run is not text")
	}
	links := regexp.MustCompile(`href="[^"]*"`).FindAllString(page, -1)
	if len(links) != 3 || !strings.Contains(page, `href="./01/report.html"`) || !strings.Contains(page, `href="./a%20%231/report.html"`) {
		t.Errorf("links = %q, want the three pages that exist", links)
	}
	must.Do(t, os.WriteFile(path, []byte("mine"), 0o600))
	if code, out, errs := runCommand(t, "", "report", dir); code != result.ExitEnvironment || !strings.Contains(out, "PASS") || string(must.Get(os.ReadFile(path))(t)) != "mine" {
		t.Errorf("with a foreign page: exit %d, %q, %s; want the list, and the page kept", code, out, errs)
	}
	if code, _, errs := runCommand(t, "", "report", dir, "--format", "hdr"); code != result.ExitUsage || !strings.Contains(errs, "use text, html or json") {
		t.Errorf("--format hdr: exit %d, %s", code, errs)
	}
}

func TestReport_listsEachGateOfADirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, service := range []string{"billing", "mail"} {
		must.Do(t, os.CopyFS(filepath.Join(dir, "gates", service), os.DirFS(filepath.Join(goldenInputs, "gate"))))
		writeTestFile(t, filepath.Join(dir, "gates", service, result.FileReport), "")
	}

	_, _, errs := runCommand(t, "", "report", dir, "--format", "html", "-o", filepath.Join(dir, "list.html"))
	page := readText(t, dir, "list.html")
	if !strings.Contains(page, ": 2 FAIL<") || !strings.Contains(page, `href="./gates/mail/report.html"`) {
		t.Errorf("want two failed gates with their links in\n%s%s", page, errs)
	}
}

func TestReport_listsAPlanWithItsQuestionAndDate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "plan", report.FileAnswer)
	saved := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	must.Do(t, os.Mkdir(filepath.Dir(path), 0o755))
	writeTestFile(t, path, readText(t, goldenInputs, "plan", report.FileAnswer))
	must.Do(t, os.Chtimes(path, saved, saved))

	if _, out, errs := runCommand(t, "", "report", dir); !strings.Contains(out, "2026-03-01 12:00 UTC") || !strings.Contains(out, "with a database outage of 1 min") {
		t.Errorf("want the time of answer.json, and the question, in\n%s%s", out, errs)
	}
}
