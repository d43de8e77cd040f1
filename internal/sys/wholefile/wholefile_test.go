package wholefile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

func TestFailedWrite_leavesNoPart(t *testing.T) { //nolint:paralleltest // the limit is the process's
	const maxBytes = 1 << 20
	var usual syscall.Rlimit
	must.Do(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual))
	must.Do(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: maxBytes, Max: usual.Max}))
	defer func() { must.Do(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual)) }()
	tooMuch := make([]byte, 2*maxBytes)
	path := filepath.Join(t.TempDir(), "answer")

	must.Do(t, Write(path, []byte("head\n")))
	must.Do(t, Append(path, []byte("row\n")))
	if err := Append(path, tooMuch); !errors.Is(err, syscall.EFBIG) {
		t.Errorf("Append: %v", err)
	}
	if got := must.Get(os.ReadFile(path))(t); string(got) != "head\nrow\n" {
		t.Errorf("%d bytes are left", len(got))
	}
	for _, write := range []func(string, []byte) error{Write, Append} {
		err := write(path, tooMuch)
		if _, statErr := os.Stat(path); !errors.Is(err, syscall.EFBIG) || !errors.Is(statErr, fs.ErrNotExist) {
			t.Errorf("the write: %v; the file: %v", err, statErr)
		}
	}
}
