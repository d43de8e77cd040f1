package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/analysis/plan"
	"spillway/internal/report/deploy"
	"spillway/internal/result"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/must"
)

func TestPlan_destroysNoEditedScaler(t *testing.T) {
	t.Parallel()
	const edited = deploy.Header + "\nname: mine\n"
	dir := owned.Dir{Path: t.TempDir()}
	must.Do(t, dir.Write(owned.File{Name: deploy.FileScaler, Data: []byte(deploy.Header)}))
	writeTestFile(t, filepath.Join(dir.Path, deploy.FileScaler), edited)

	code, _, errs := runCommand(t, "", "plan", "--from", "testdata/releases/c2ce80c7/run", "--rate", "10", "-o", dir.Path)
	if code != result.ExitEnvironment || !strings.Contains(errs, deploy.FileScaler+`" was edited since`) {
		t.Errorf("exit %d, want a refusal\n%s", code, errs)
	}

	must.Do(t, os.Remove(filepath.Join(dir.Path, owned.FileRecord))) // earlier releases wrote none
	writeTestFile(t, filepath.Join(dir.Path, deploy.FileAlerts), "mine")
	var backup owned.Backup
	ctx := owned.NewContext(t.Context(), func(b owned.Backup) { backup = b })
	must.Do(t, saveDeployment(ctx, &plan.Plan{}, dir.Path)) // this plan has no such files

	if got := must.Get(os.ReadFile(filepath.Join(backup.Dir, deploy.FileScaler+".bak")))(t); string(got) != edited {
		t.Errorf("the backup has %q", got)
	}
	if got := must.Get(os.ReadFile(filepath.Join(dir.Path, deploy.FileAlerts)))(t); string(got) != "mine" {
		t.Errorf("the user's alerts have become %q", got)
	}
}
