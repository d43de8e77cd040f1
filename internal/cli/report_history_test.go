package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestReport_chartsAHistory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path, page := filepath.Join(dir, "main.csv"), filepath.Join(dir, "main.html")
	writeTestFile(t, path, string(must.Get(os.ReadFile("../report/historydoc/testdata/drift.csv"))(t)))
	code, out, errs := runCommand(t, "", "report", path)
	if html, _ := os.ReadFile(page); code != result.ExitPass || !strings.HasPrefix(out, "DRIFT") || !strings.Contains(string(html), "<figure") {
		t.Fatalf("exit %d, a page of %d bytes: %s%s", code, len(html), out, errs)
	}

	writeTestFile(t, page, "mine")
	if code, _, _ := runCommand(t, "", "report", path); code == result.ExitPass || string(must.Get(os.ReadFile(page))(t)) != "mine" {
		t.Errorf("exit %d beside a page of the user's", code)
	}
	writeTestFile(t, path, "day,orders\n1,2\n")
	if code, _, errs := runCommand(t, "", "report", path); code != result.ExitUsage || !strings.Contains(errs, "is not the history of a gate") {
		t.Errorf("another table: exit %d: %s", code, errs)
	}
}
