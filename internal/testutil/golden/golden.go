// Package golden compares test output with files in testdata.
package golden

import (
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// Equal compares a text with a file in testdata, or writes that file with -update.
func Equal(tb testing.TB, name, got string) {
	tb.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		must.Do(tb, os.WriteFile(path, []byte(got), 0o644))
	}
	want := must.Get(os.ReadFile(path))(tb)
	if got != string(want) {
		tb.Errorf("%s has changed; if that is intended, run with -update. Got:\n%s", path, got)
	}
}

// Written returns what a function writes.
func Written(tb testing.TB, write func(io.Writer) error) string {
	tb.Helper()
	var b strings.Builder
	must.Do(tb, write(&b))
	return b.String()
}
