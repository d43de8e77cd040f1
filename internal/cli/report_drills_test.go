package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// skippedDrills are drill commands that need no servers.
var skippedDrills = map[string][]string{
	"service":  {"drill", exampleProfile, "--only", "reordering"},
	"built-in": {"drill", "consumer-timeout", "--broker", "sqs"},
}

// releasedDrills returns a copy of the drills that a release has stored.
func releasedDrills(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must.Do(t, os.CopyFS(dir, os.DirFS(filepath.Join(goldenInputs, "drills"))))
	return dir
}

func readText(t *testing.T, path ...string) string {
	t.Helper()
	return string(must.Get(os.ReadFile(filepath.Join(path...)))(t))
}

func TestReport_repeatsTheAnswerOfDrill(t *testing.T) {
	t.Parallel()
	for kind, args := range skippedDrills {
		dir, summary := t.TempDir(), filepath.Join(t.TempDir(), "drills.md")
		code, printed, errs := runCommand(t, "", append(args, "-o", dir, "--markdown", summary, "--verbose")...)
		if code != result.ExitInvalid || !strings.Contains(readText(t, summary), "1 of 1 drill skipped") {
			t.Fatalf("%s: exit %d, %s", kind, code, errs)
		}
		for format, want := range map[string]string{"text": printed, "markdown": readText(t, summary), "json": readText(t, dir, report.FileAnswer)} {
			if code, out, errs := runCommand(t, "", "report", dir, "--format", format); code != result.ExitPass || out != want {
				t.Errorf("%s, %s: exit %d, %s\n%s\nwant:\n%s", kind, format, code, errs, out, want)
			}
		}
		if code, _, errs := runCommand(t, "", "report", dir, "--format", "hdr"); code != result.ExitUsage || !strings.Contains(errs, "no drill was run") {
			t.Errorf("%s, hdr: exit %d, %s", kind, code, errs)
		}
	}
}

func TestDrill_keepsAnotherAnswer(t *testing.T) {
	t.Parallel()
	for _, text := range []string{`{"command":"gate"}`, "mine"} {
		dir := t.TempDir()
		writeTestFile(t, filepath.Join(dir, report.FileAnswer), text)
		code, _, errs := runCommand(t, "", append(skippedDrills["service"], "-o", dir)...)
		if code != result.ExitInvalid || !strings.Contains(errs, "was not replaced") || readText(t, dir, report.FileAnswer) != text {
			t.Errorf("%s: exit %d, %s", text, code, errs)
		}
	}
}

func TestSaveDrills_masksSecrets(t *testing.T) {
	t.Parallel()
	dir, secrets := releasedDrills(t), &secret.Set{}
	secrets.Add("hunter2<&>hunter2")
	answer := must.Get(report.ReadDrills(dir))(t)
	answer.Drills[0].Notes = []string{"connect with hunter2<&>hunter2"}
	must.Do(t, saveDrills(secret.NewContext(t.Context(), secrets), new(app), dir, answer))
	if text := readText(t, dir, report.FileAnswer); strings.Contains(text, "hunter2") || !strings.Contains(text, "connect with ") {
		t.Error("the answer has the password, or lacks the note")
	}
}

func TestReport_omitsReferenceRuns(t *testing.T) {
	t.Parallel()
	dir := releasedDrills(t)
	twin := must.Get(upgrade.ReadResult(filepath.Join(dir, "twins", "calm-200-reversed")))(t)
	for path, want := range map[string]bool{dir: false, twin.Dir: true} {
		if code, out, errs := runCommand(t, "", "report", path, "--format", "openmetrics"); code != result.ExitPass || strings.Contains(out, twin.Run.ID) != want {
			t.Errorf("%s: exit %d, %s; want the reference run: %t", path, code, errs, want)
		}
	}
	if _, out, errs := runCommand(t, "", "report", dir, "--format", "hdr"); !strings.Contains(out, "Total count    =          400]") {
		t.Errorf("want the 200 messages of each of two drills in\n%s%s", out, errs)
	}
}

func TestReport_explainsDamagedDrills(t *testing.T) {
	t.Parallel()
	_, answer, _ := runCommand(t, "", "report", releasedDrills(t), "--format", "json")
	page := readText(t, goldenInputs, "drills", report.FileSuite)
	for want, file := range map[string]struct{ name, text string }{
		"unexpected end of JSON input":            {report.FileAnswer, answer[:100]},
		"it lists no drill":                       {report.FileAnswer, `{"command":"drill","schema":"spillway.drills/1"}`},
		`its schema is "spillway.drills/2"`:       {report.FileAnswer, strings.Replace(answer, "drills/1", "drills/2", 1)},
		`has the unknown status "bad"`:            {report.FileAnswer, strings.Replace(answer, `"status": "fail"`, `"status": "bad"`, 1)},
		`"../a" is not the name of a drill`:       {report.FileAnswer, strings.Replace(answer, `"name": "steady-load"`, `"name": "../a"`, 1)},
		`is missing in "context"`:                 {report.FileAnswer, strings.Replace(answer, `"context"`, `"other"`, 1)},
		"a later command has replaced the run of": {report.FileAnswer, strings.Replace(answer, `"run_id": "2`, `"run_id": "1`, 1)},
		"it is not a complete page of drills":     {report.FileSuite, page[:len(page)/2]},
		"steady-load/result.json is damaged":      {filepath.Join("steady-load", result.FileResult), "{"},
	} {
		dir := releasedDrills(t)
		writeTestFile(t, filepath.Join(dir, file.name), file.text)
		code, out, errs := runCommand(t, "", "report", dir, "--format", "markdown")
		if code != result.ExitUsage || out != "" || !strings.Contains(errs, want) || !strings.Contains(errs, "run the drills again") {
			t.Errorf("exit %d, %q, want %q", code, errs, want)
		}
	}
}

func TestFinishDrills_showsRowsOnlyOnTheTerminal(t *testing.T) {
	t.Parallel()
	const row = "card 4111"
	dir := t.TempDir()
	var screen strings.Builder
	f := &drillFlags{json: filepath.Join(dir, "d.json"), junit: filepath.Join(dir, "d.xml"), markdown: filepath.Join(dir, "d.md")}
	answer := &drill.Answer{Report: drill.Report{Drills: []drill.Result{{Name: "deadlock", Status: drill.Fail, Summary: "rows differ", Diff: []string{row}}}}}
	must.Do(t, finishDrills(t.Context(), &app{stdout: &screen}, dir, answer, f))

	if !strings.Contains(screen.String(), row) {
		t.Errorf("the screen lacks the row:\n%s", &screen)
	}
	for _, name := range []string{"d.json", "d.xml", "d.md", report.FileSuite, report.FileAnswer} {
		if text := readText(t, dir, name); strings.Contains(text, row) || !strings.Contains(text, "rows differ") {
			t.Errorf("%s has the row, or lacks the summary", name)
		}
	}
}
