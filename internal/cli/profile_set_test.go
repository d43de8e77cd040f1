package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/loader"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

const mailProfile = "# Mails.\nload:\n  rate: 5\n  duration: 9s\n  classes: [{name: reset}, {name: news}]\nworkers: {count: 4} # pods\n"

func writeProfile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mail.yaml")
	must.Do(t, os.WriteFile(file, []byte(text), 0o640))
	return file
}

func TestProfileSet_keepsEncodingModeAndLink(t *testing.T) {
	t.Parallel()
	windows := "\xef\xbb\xbf" + strings.ReplaceAll(mailProfile, "\n", "\r\n")
	file := writeProfile(t, windows)
	link := filepath.Join(t.TempDir(), "link.yaml")
	must.Do(t, os.Symlink(file, link))

	code, stdout, stderr := runCommand(t, "", "profile", "set", link, "workers.count=3", "seed=7")
	want := strings.Replace(windows, "count: 4", "count: 3", 1) + "seed: 7\r\n"
	if got := string(must.Get(os.ReadFile(file))(t)); code != 0 || got != want {
		t.Errorf("exit %d with %s%s and %q, want %q", code, stdout, stderr, got, want)
	}
	if target, mode := must.Get(os.Readlink(link))(t), must.Get(os.Stat(file))(t).Mode(); target != file || mode != 0o640 {
		t.Errorf("the link leads to %s, and the file has the mode %v", target, mode)
	}
}

func TestProfileSet_writesAllOrNothing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text, setting string
		mode          os.FileMode
		code          int
		want          string
	}{
		{mailProfile, "load.classes.rest.share=2", 0o644, result.ExitUsage, `"rest" is no class`},
		{mailProfile, "workers.count", 0o644, result.ExitUsage, "want KEY=VALUE"},
		{mailProfile, "workers.count=2", 0o444, result.ExitEnvironment, "read-only"},
		{"\xff\xfe" + strings.Join(strings.Split(mailProfile, ""), "\x00") + "\x00", "workers.count=2", 0o644, result.ExitUsage, "is not UTF-8"},
		{strings.Replace(mailProfile, "\n", "\r\n", 1), "workers.count=2", 0o644, result.ExitUsage, "one kind of line ending"},
	} {
		file := writeProfile(t, c.text)
		must.Do(t, os.Chmod(file, c.mode))
		code, _, stderr := runCommand(t, "", "profile", "set", file, "seed=7", c.setting)
		files := must.Get(os.ReadDir(filepath.Dir(file)))(t)
		if got := string(must.Get(os.ReadFile(file))(t)); code != c.code || !strings.Contains(stderr, c.want) || got != c.text || len(files) != 1 {
			t.Errorf("exit %d with %s, %d files and %q; want %d with %s", code, stderr, len(files), got, c.code, c.want)
		}
	}
	if code, _, stderr := runCommand(t, "", "profile", "set", "steady", "seed=7"); code != result.ExitUsage || !strings.Contains(stderr, "profile show steady >") {
		t.Errorf("a built-in profile gives exit %d with %s", code, stderr)
	}
}

func TestSave_hasSettingsButNoConditions(t *testing.T) {
	t.Parallel()
	file := writeProfile(t, mailProfile)
	cmd := parsePasted(t, "spillway run p --rate 9 --busy-machine --concurrency 2 --set load.classes.1.backlog=5k --set load.classes.0.priority=9")
	p := must.Get(loader.Read(file, nil))(t)

	got := captureCommandLine(file, cmd.Flags(), p).formatAsSave([]string{"workers.count=4", "workers.prefetch=4", "workers.ack_batch=4"})
	if want := "spillway profile set " + file + " load.classes.reset.priority=9 workers.concurrency=2 workers.prefetch=4"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	parsePasted(t, got)

	for arg, recommended := range map[string]string{"priority": "workers.prefetch=2", loader.Stdin: "workers.prefetch=2", file: "load.rate=3"} {
		if got := captureCommandLine(arg, cmd.Flags(), p).formatAsSave([]string{recommended}); got != "" {
			t.Errorf("%s with %s gives %s", arg, recommended, got)
		}
	}
}
