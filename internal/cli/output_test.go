package cli

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/result"
	"spillway/internal/sys/interrupt"
	"spillway/internal/testutil/must"
)

// failingWriter accepts some bytes and then fails every write.
type failingWriter struct {
	room int
	err  error
}

func (w *failingWriter) Write(p []byte) (int, error) {
	if w.room < len(p) {
		return 0, &fs.PathError{Op: "write", Path: "/dev/stdout", Err: w.err}
	}
	w.room -= len(p)
	return len(p), nil
}

func TestOutput_writeErrorFailsEveryCommand(t *testing.T) {
	t.Parallel()
	for _, args := range []string{
		"version", "profile show steady", "profile schema", "profile validate steady", "help", "run --help", "stack", "completion bash",
	} {
		for cause, want := range map[error]int{syscall.ENOSPC: result.ExitEnvironment, syscall.EPIPE: result.ExitPass} {
			var errs strings.Builder
			code := Run(t.Context(), strings.Fields(args), &failingWriter{err: cause}, &errs)
			if told := strings.Contains(errs.String(), cause.Error()); code != want || told != (want != result.ExitPass) {
				t.Errorf("%s after %v: exit %d, want %d; told %q", args, cause, code, want, errs.String())
			}
		}
	}
}

func TestInterrupt_endsBlockedFileRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"result.json", "profile.yaml", "baseline.json"} { // pipes without a writer: reads block forever
		pipe := filepath.Join(dir, name)
		must.Do(t, syscall.Mkfifo(pipe, 0o600))
		t.Cleanup(func() { // unblock the readers
			if file, err := os.OpenFile(pipe, os.O_RDWR, 0); err == nil {
				_ = file.Close()
			}
		})
	}
	interrupted, cancel := context.WithCancelCause(t.Context())
	cancel(interrupt.ErrInterrupted)
	profile := filepath.Join(dir, "profile.yaml")
	for _, args := range [][]string{
		{"report", dir}, {"compare", dir, dir}, {"plan", "--from", dir, "--rate", "10"}, {"gate", "--results", dir, "--against", dir},
		{"profile", "validate", profile}, {"profile", "show", profile}, {"run", profile}, {"search", profile}, {"sweep", profile},
		{"gate", "--baseline", dir, "--accept", "why", profile},
	} {
		var out, errs strings.Builder
		if code := Run(interrupted, args, &out, &errs); code != result.ExitInterrupted || out.String()+errs.String() != "" {
			t.Errorf("%v: exit %d, want %d and no word of %q", args, code, result.ExitInterrupted, out.String()+errs.String())
		}
	}
}

func TestCheckWritable_keepsALinkToAMissingFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	link := filepath.Join(dir, "link.md")
	must.Do(t, os.Symlink("target.md", link))
	must.Do(t, checkWritable(link))
	if entries := must.Get(os.ReadDir(dir))(t); len(entries) != 1 || entries[0].Name() != "link.md" {
		t.Errorf("the directory has %v, want only the link", entries)
	}
}
