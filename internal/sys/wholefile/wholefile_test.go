package wholefile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

func TestFailedWrite_leavesOldContent(t *testing.T) { //nolint:paralleltest // the limit is the process's
	const maxBytes = 1 << 20
	var usual syscall.Rlimit
	must.Do(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual))
	must.Do(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: maxBytes, Max: usual.Max}))
	defer func() { must.Do(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual)) }()
	tooMuch := make([]byte, 2*maxBytes)
	path := filepath.Join(t.TempDir(), "answer")

	must.Do(t, Write(path, []byte("head\n")))
	must.Do(t, Append(path, []byte("row\n")))
	for _, write := range []func(string, []byte) error{Write, Append} {
		for _, target := range []string{path, path + "-new"} {
			if err := write(target, tooMuch); !errors.Is(err, syscall.EFBIG) || !strings.Contains(err.Error(), target) {
				t.Errorf("got %v, want EFBIG for %s", err, target)
			}
		}
	}

	if got := must.Get(os.ReadFile(path))(t); string(got) != "head\nrow\n" {
		t.Errorf("%d bytes are left", len(got))
	}
	if entries := must.Get(os.ReadDir(filepath.Dir(path)))(t); len(entries) != 1 {
		t.Errorf("left %v, want the one file", entries)
	}
}

func TestWrite_keepsLinkAndMode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	link := filepath.Join(dir, "link")
	target := filepath.Join(dir, "target")
	must.Do(t, os.Symlink("target", link))

	must.Do(t, Replace(link, Private, Bytes([]byte("first")))) // the target does not exist yet
	must.Do(t, Write(link, []byte("second")))

	if got := must.Get(os.ReadFile(target))(t); string(got) != "second" {
		t.Errorf("the target has %q", got)
	}
	if mode := must.Get(os.Stat(target))(t).Mode(); mode != Private {
		t.Errorf("mode %v, want %v", mode, Private)
	}
}

// This is --markdown /dev/stdout with the output redirected to a file.
func TestWrite_addsToOpenDescriptor(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "output")
	file := must.Get(os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, Private))(t)
	defer file.Close()

	must.Get(file.WriteString("before "))(t)
	must.Do(t, Write(fmt.Sprintf("/dev/fd/%d", file.Fd()), []byte("report ")))
	must.Get(file.WriteString("after"))(t)

	if got := must.Get(os.ReadFile(path))(t); string(got) != "before report after" {
		t.Errorf("got %q", got)
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "old"), []byte("old"), Private))
	must.Do(t, os.WriteFile(filepath.Join(dir, "read-only"), nil, 0o400))
	must.Do(t, syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600))

	for name, want := range map[string]error{"new": nil, "old": nil, "pipe": nil, "read-only": errReadOnly, "gone/new": fs.ErrNotExist, ".": syscall.EISDIR} {
		if err := Check(filepath.Join(dir, name)); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
	if got := must.Get(os.ReadFile(filepath.Join(dir, "old")))(t); string(got) != "old" || len(must.Get(os.ReadDir(dir))(t)) != 3 {
		t.Errorf("the directory has changed; the file has %q", got)
	}
}
