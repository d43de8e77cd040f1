//go:build all

package git

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/gittest"
	"spillway/internal/testutil/must"
)

func TestCopy_submoduleThatTheChangeEdits(t *testing.T) {
	t.Parallel()
	inner, other := gittest.New(t, t.TempDir(), files{"code": "inner"}), gittest.New(t, t.TempDir(), files{"code": "other"})
	library := gittest.New(t, t.TempDir(), files{"code": "outer"})
	library.Git(t, "submodule", "--quiet", "add", string(inner), "inner")
	library.Commit(t, "add the inner one", nil)
	const move, remove = "mv vendor/lib vendor/shared", "rm --quiet vendor/lib"
	for name, c := range map[string]struct {
		commands []string
		clone    string // flag of a fresh clone, such as CI makes; "" for none
		want     string // the code of the library, and of its own submodule
		missing  []string
	}{
		"moved":                     {[]string{move}, "", "outer inner", nil},
		"moved, in a fresh clone":   {[]string{move}, "--recurse-submodules", "outer inner", nil},
		"removed":                   {[]string{remove}, "", "outer inner", nil},
		"removed, in a fresh clone": {[]string{remove}, "--recurse-submodules", "", []string{"vendor/lib"}},
		"added again elsewhere":     {[]string{remove, "submodule add " + string(library) + " lib"}, "--recurse-submodules", "outer inner", nil},
		"replaced":                  {[]string{remove, "submodule add --name other " + string(other) + " vendor/lib"}, "", "outer inner", nil},
		"empty on both sides":       {[]string{"submodule deinit --force vendor/lib"}, "", "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			origin := gittest.New(t, t.TempDir(), nil)
			origin.Git(t, "submodule", "add", "--name", "the.library", string(library), "vendor/lib")
			origin.Git(t, "submodule", "update", "--init", "--recursive")
			base := origin.Commit(t, "add the library", nil)
			for _, command := range c.commands {
				origin.Git(t, strings.Fields(command)...)
			}
			origin.Git(t, "commit", "--allow-empty", "--message", "change")
			r, dir := &Repository{Root: string(origin)}, t.TempDir()
			if c.clone != "" {
				r.Root = t.TempDir()
				origin.Git(t, "clone", c.clone, string(origin), r.Root)
			}
			before := checksums(t, r.Root)

			missing := must.Get(r.Copy(t.Context(), base, dir))(t)
			must.Get(r.State(t.Context(), base, func(string) bool { return false }))(t)
			outerCode, _ := os.ReadFile(filepath.Join(dir, "vendor/lib/code"))
			innerCode, _ := os.ReadFile(filepath.Join(dir, "vendor/lib/inner/code"))
			if got := strings.TrimSpace(string(outerCode) + " " + string(innerCode)); got != c.want || !slices.Equal(missing, c.missing) {
				t.Errorf("the copy has %q and lacks %q, want %q and %q", got, missing, c.want, c.missing)
			}
			if !maps.Equal(before, checksums(t, r.Root)) {
				t.Error("files of the repository have changed")
			}
		})
	}
}
