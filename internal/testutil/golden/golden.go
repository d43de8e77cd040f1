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

// IsUpdating reports whether the tests run with -update.
func IsUpdating() bool { return *update }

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

// Rendered returns what a renderer writes for a value.
func Rendered[T any](tb testing.TB, render func(io.Writer, T) error, value T) string {
	tb.Helper()
	return Written(tb, func(w io.Writer) error { return render(w, value) })
}

// Shown checks the example in a page of the documentation against a file in testdata. The example is
// the indented block that starts with the file's first line. It may omit lines, but not change them.
func Shown(tb testing.TB, page, name string) {
	tb.Helper()
	text := string(must.Get(os.ReadFile(page))(tb))
	want := string(must.Get(os.ReadFile(filepath.Join("testdata", name)))(tb))
	first, _, _ := strings.Cut(want, "\n")
	_, example, found := strings.Cut(text, "\n    "+first+"\n")
	if !found {
		tb.Fatalf("%s lacks %q", page, first)
	}
	for line := range strings.Lines(example) {
		if line != "\n" && !strings.HasPrefix(line, "    ") {
			return
		}
		if shown := strings.TrimSpace(line); !strings.Contains(want, shown+"\n") {
			tb.Errorf("%s shows %q, which is not in testdata/%s", page, shown, name)
		}
	}
}
