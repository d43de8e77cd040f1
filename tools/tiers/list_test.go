package main

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"spillway/internal/testutil/must"
)

func TestEveryTestIsInATier(t *testing.T) {
	t.Parallel()
	tests := must.Get(listTests(os.DirFS("../..")))(t)
	if self := (test{"untagged", "tools/tiers/list_test.go", t.Name()}); !slices.Contains(tests, self) {
		t.Errorf("%v is not among the %d tests", self, len(tests))
	}
}

// treeWith returns a repository with one test in a file, and with two nested modules.
func treeWith(file, constraint string) fstest.MapFS {
	source := "package p\n\nfunc TestMain(m *testing.M) {}\n\nfunc TestA(t *testing.T) {}\n\nfunc BenchmarkA(b *testing.B) {}\n"
	if constraint != "" {
		source = "//go:build " + constraint + "\n\n" + source
	}
	const makefile = `
	go test -C run -count=1 .
	go test -tags servers,full,long,nightly -v -run 'TestA/x' ./named
	go test -tags servers,full,long,nightly -run TestB ./unnamed
`
	return fstest.MapFS{file: {Data: []byte(source)}, "Makefile": {Data: []byte(makefile)}, "run/go.mod": {}, "forgotten/go.mod": {}}
}

func TestListTests_tiers(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ file, constraint, tier string }{
		{"p/a_test.go", "", "untagged"},
		{"p/a_linux_test.go", "", "untagged"},
		{"p/a_test.go", "linux && servers", "servers"},
		{"p/a_test.go", "full", "full"},
		{"p/a_test.go", "servers && long", "long"},
		{"named/a_test.go", "nightly", "nightly"},
		{"run/p/a_test.go", "", "module"},
	} {
		got, err := listTests(treeWith(row.file, row.constraint))
		if want := []test{{row.tier, row.file, "TestA"}}; err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %v, %v, want %v", row.constraint, got, err, want)
		}
	}
}

func TestListTests_refusesATestThatNothingRuns(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ file, constraint string }{
		"a misspelt tag":                     {"p/a_test.go", "server"},
		"another system":                     {"p/a_darwin_test.go", ""},
		"a higher tier excludes it":          {"p/a_test.go", "servers && !long"},
		"no nightly target selects the name": {"unnamed/a_test.go", "nightly"},
		"no nightly target has the package":  {"p/a_test.go", "nightly"},
		"no target has the module":           {"forgotten/a_test.go", ""},
		"a tag in a nested module":           {"run/a_test.go", "full"},
	} {
		if _, err := listTests(treeWith(row.file, row.constraint)); !errors.Is(err, errNoTier) || !strings.Contains(err.Error(), row.file) {
			t.Errorf("%s: %v, want errNoTier and the file", name, err)
		}
	}
}
