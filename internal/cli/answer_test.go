package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/analysis/gate"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/result/resulttest"
	"spillway/internal/secret"
	"spillway/internal/testutil/must"
)

func passedGate() *gate.Answer {
	return &gate.Answer{Command: "gate", Status: gate.Pass, Headline: "PASS  mine: no regression"}
}

func TestSaveAnswer_masksSecrets(t *testing.T) {
	t.Parallel()
	const password = `hunter2<&>"hunter2`
	secrets, answer, dir := &secret.Set{}, passedGate(), filepath.Join(t.TempDir(), "new")
	secrets.Add(password)
	answer.Parts.Notes = []string{"workers connect with " + password}
	answer.Parts.Verdict = "PASS"
	page := must.Get(saveAnswer(secret.NewContext(t.Context(), secrets), dir, answer))(t)
	for _, path := range []string{page, filepath.Join(dir, report.FileAnswer)} {
		if text := string(must.Get(os.ReadFile(path))(t)); strings.Contains(text, "hunter2") || !strings.Contains(text, "connect with ") {
			t.Errorf("%s has the password, or lacks the note", path)
		}
	}
}

func TestSaveAnswer_keepsThePageOfARun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeTestFile(t, filepath.Join(dir, result.FileResult), "{}")
	writeTestFile(t, filepath.Join(dir, result.FileReport), report.PageMarker)

	_, err := saveAnswer(t.Context(), dir, passedGate())
	if page := readText(t, dir, result.FileReport); exit.Code(err) != result.ExitEnvironment || page != report.PageMarker {
		t.Errorf("%v, and the page holds %.20q", err, page)
	}
}

func TestSaveAnswer_replacesOnlyItsOwnFiles(t *testing.T) {
	t.Parallel()
	for _, name := range []string{report.FileAnswer, result.FileReport} {
		dir := t.TempDir()
		must.Get(saveAnswer(t.Context(), dir, passedGate()))(t)
		must.Get(saveAnswer(t.Context(), dir, passedGate()))(t)
		path := filepath.Join(dir, name)
		must.Do(t, os.WriteFile(path, []byte("mine"), 0o600))
		_, err := saveAnswer(t.Context(), dir, passedGate())
		if text := string(must.Get(os.ReadFile(path))(t)); exit.Code(err) != result.ExitEnvironment || text != "mine" {
			t.Errorf("%s: %v, and the file holds %.20q", name, err, text)
		}
	}
}

func TestReport_rendersAnswer(t *testing.T) {
	t.Parallel()
	dir, elsewhere := t.TempDir(), filepath.Join(t.TempDir(), "page.html")
	page := must.Get(saveAnswer(t.Context(), dir, passedGate()))(t)
	want := string(must.Get(os.ReadFile(page))(t))
	must.Do(t, os.Remove(page))
	for _, c := range []struct {
		args       []string
		out, saved string
	}{
		{[]string{dir}, "PASS  mine: no regression\n\nReport  " + page + "\n", page},
		{[]string{dir, "--format", "html"}, want, ""},
		{[]string{filepath.Join(dir, report.FileAnswer), "--format", "html", "-o", elsewhere}, "", elsewhere},
		{[]string{dir, "--format", "json"}, string(must.Get(os.ReadFile(filepath.Join(dir, report.FileAnswer)))(t)), ""},
	} {
		if code, out, errs := runCommand(t, "", append([]string{"report"}, c.args...)...); code != result.ExitPass || out != c.out {
			t.Errorf("%v: exit %d, %.200q, %s", c.args, code, out, errs)
		}
		if c.saved != "" && string(must.Get(os.ReadFile(c.saved))(t)) != want {
			t.Errorf("%v: the page differs from the one that the command wrote", c.args)
		}
	}
}

func TestReport_countsReusedRunsInMarkdown(t *testing.T) {
	t.Parallel()
	dir, answer := t.TempDir(), passedGate()
	answer.Reused.Runs = 2
	must.Get(saveAnswer(t.Context(), dir, answer))(t)
	if _, out, errs := runCommand(t, "", "report", dir, "--format", "markdown"); !strings.Contains(out, "- **Reused:** 2 runs") {
		t.Errorf("%s%s", out, errs)
	}
}

func TestReport_advisesOnDirectoryWithoutPage(t *testing.T) {
	t.Parallel()
	directory := func(files ...string) string {
		dir := t.TempDir()
		resulttest.Write(t, filepath.Join(dir, "a"), resulttest.Runs(1, 40, 1))
		for i := 0; i < len(files); i += 2 {
			must.Do(t, os.WriteFile(filepath.Join(dir, files[i]), []byte(files[i+1]), 0o600))
		}
		return dir
	}
	released, gated := directory(), directory(report.FileAnswer, `{"command":"gate"}`)
	for want, args := range map[string][]string{
		"compare or gate, repeat the command with -o " + released: {released},
		"holds several runs; open ":                               {directory(result.FileReport, "")},
		"not the report of a sweep":                               {directory(report.FileAnswer, `{"command":"sweep","cells":[{"values":[3]}],"axes":[{"key":"a"}]}`)},
		"not an answer that this build reads":                     {directory(report.FileAnswer, `{"command":"gate","metrics":3}`)},
		"of a gate, which has no --format csv":                    {gated, "--format", "csv"},
		"pass it as the only argument":                            {gated, gated},
		"is not a run directory":                                  {t.TempDir()},
	} {
		if code, out, errs := runCommand(t, "", append([]string{"report"}, args...)...); code != result.ExitUsage || out != "" || !strings.Contains(errs, want) {
			t.Errorf("exit %d, %q, want %q", code, errs, want)
		}
	}
}
