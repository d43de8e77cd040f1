package cli

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result/exit"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/must"
)

func runDashboards(dir string) (string, error) {
	var out strings.Builder
	cmd := newDashboards(new(app))
	cmd.SetArgs([]string{dir})
	cmd.SetOut(&out)
	cmd.SetErr(io.Discard)
	err := cmd.Execute()
	return out.String(), err
}

func TestDashboards_writesAndReplacesFiles(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "new", "grafana")
	must.Get(runDashboards(dir))(t)
	must.Do(t, owned.Dir{Path: dir}.Write(owned.File{Name: "runs.json", Data: []byte("outdated")}))
	out := must.Get(runDashboards(dir))(t)
	sources := append(must.Get(filepath.Glob("../../grafana/dashboards/*.json"))(t), "../stack/compose/alerts.yml")
	for _, source := range sources {
		path := filepath.Join(dir, filepath.Base(source))
		if !bytes.Equal(must.Get(os.ReadFile(path))(t), must.Get(os.ReadFile(source))(t)) {
			t.Errorf("%s differs from %s", path, source)
		}
	}
	if lines := strings.Count(out, "\n"); lines != len(sources)+2 || lines < 6 {
		t.Errorf("printed %q for %d files", out, len(sources))
	}
}

func TestDashboards_writesProvisioning(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	dir := filepath.Join(parent, "a: $b")
	must.Do(t, writeDashboards(owned.Dir{Path: dir}, "http://user:secret@127.0.0.1:9191", io.Discard))
	for name, want := range map[string]string{"dashboards": `path: "` + parent + `/a: $$b"`, "datasources": `url: "http://127.0.0.1:9191"`} {
		if got := must.Get(os.ReadFile(filepath.Join(dir, "provisioning", name, "spillway.yml")))(t); !strings.Contains(string(got), want+"\n") {
			t.Errorf("%s lacks %s:\n%s", name, want, got)
		}
	}
}

func TestDashboards_rejectsInvalidDirectory(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	must.Do(t, os.WriteFile(file, nil, 0o644))
	for dir, want := range map[string]int{"": 2, file: 6} {
		if _, err := runDashboards(dir); exit.Code(err) != want || !strings.Contains(err.Error(), dir) {
			t.Errorf("dashboards %q: %v, want exit code %d", dir, err, want)
		}
	}
}
