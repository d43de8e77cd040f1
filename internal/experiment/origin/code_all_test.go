//go:build all

package origin

import (
	"strings"
	"testing"

	"spillway/internal/testutil/gittest"
)

func TestReadCode_inGit(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		command, build, edited string
		commits                bool
		want                   string
	}{
		{command: "sh app.sh", want: "same"},
		{command: "sh app.sh", commits: true, want: "same"},
		{command: "sh app.sh", edited: "new.log", want: "same"},
		{command: "sh app.sh", edited: "out/answer.json", want: "same"},
		{command: "sh app.sh", edited: "library.sh", want: "the working tree has changed"},
		{command: "sh app.sh", edited: "library.sh", commits: true, want: "the Git revision has changed"},
		{command: "sh app.sh", edited: "untracked.sh", want: "the untracked file untracked.sh has changed"},
		{command: "sh installed", want: "unknown"},
		{command: "sh installed", edited: "library.sh", want: "the working tree has changed"},
		{command: "", want: "unknown"},
		{command: "./ignored/docker run --env-file app.sh image", want: "unknown"},
		{command: "./ignored/app", want: "unknown"},
		{command: "./ignored/app", edited: "ignored/app", want: "ignored/app has changed"},
		{command: "./ignored/app", build: "make", want: "same"},
		{command: "./ignored/app", build: "make", edited: "ignored/app", want: "unknown"},
		{command: "./ignored/app", build: "make", edited: "library.sh", want: "the working tree has changed"},
	} {
		repo := gittest.New(t, t.TempDir(), map[string]string{".gitignore": "ignored\n", "app.sh": "", "library.sh": ""})
		repo.Write(t, map[string]string{"ignored/app": "", "ignored/docker": "", "untracked.sh": "", "out/answer.json": ""})
		p := serviceIn(repo, strings.Fields(row.command)...)
		p.Service.Build = strings.Fields(row.build)
		got := judgeChange(t, p, []string{string(repo) + "/out"}, func() {
			if row.edited != "" {
				repo.Write(t, map[string]string{row.edited: "exit 1"})
			}
			if row.commits {
				repo.Git(t, "commit", "--quiet", "--all", "--allow-empty", "--message", "second")
			}
		})
		if !strings.HasSuffix(got, row.want) {
			t.Errorf("%+v: %s", row, got)
		}
	}
}
