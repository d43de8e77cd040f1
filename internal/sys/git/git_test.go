//go:build all

package git

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"spillway/internal/sys/fspath"
	"spillway/internal/testutil/gittest"
	"spillway/internal/testutil/must"
)

type files = map[string]string

func TestMergeBase_andTrailersOfTheChange(t *testing.T) {
	t.Parallel()
	origin := gittest.New(t, t.TempDir(), nil)
	fork := origin.Commit(t, "merged\n\nSpillway-Accept: earlier", nil)
	tip := origin.Commit(t, "moved on\n\nSpillway-Accept: another's", nil)
	origin.Git(t, "switch", "--quiet", "--create", "change", fork)
	accepting := origin.Commit(t, "change\n\nSpillway-Accept: in the text\n\nspillway-accept: two\n lines\nSpillway-Accept:", nil)
	origin.Commit(t, "more", nil)
	r := &Repository{Root: string(origin)}
	check := func(want string) {
		t.Helper()
		got, trailers := must.Get(r.MergeBase(t.Context(), "main"))(t), must.Get(r.Trailers(t.Context(), "main", "Spillway-Accept"))(t)
		if got != want || !slices.Equal(trailers, []Trailer{{accepting, "in the text", false}, {accepting, "two lines", false}, {accepting, "Spillway-Accept:", true}}) {
			t.Errorf("base %s, want %s; trailers %v", got, want, trailers)
		}
	}
	check(fork)
	origin.Git(t, "switch", "--quiet", "--detach", "main") // as in the job of a pull request
	origin.Git(t, "merge", "--quiet", "--message", "merge", "change")
	check(tip)

	shallow := &Repository{Root: t.TempDir()}
	origin.Git(t, "clone", "--quiet", "--depth=2", "file://"+r.Root, shallow.Root)
	for ref, want := range map[string]error{"HEAD^": ErrShallow, "nosuch": ErrUnknownRevision, "--all": ErrUnknownRevision} {
		if _, err := shallow.MergeBase(t.Context(), ref); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", ref, err, want)
		}
	}
}

func TestCopy_leavesTheRepositoryAlone(t *testing.T) {
	t.Parallel()
	library := gittest.New(t, t.TempDir(), files{"code": "old"})
	origin := gittest.New(t, t.TempDir(), files{"dir/code": "old", ".gitignore": "built"})
	origin.Git(t, "submodule", "--quiet", "add", string(library), "dir/library")
	base := origin.Commit(t, "add the library", nil)
	origin.Git(t, "tag", "v1")
	gittest.Repository(filepath.Join(string(origin), "dir/library")).Commit(t, "change", files{"code": "new"})
	origin.Write(t, files{"dir/code": "new", "built": "", ".gitignore": "built"})
	r, dir := &Repository{Root: string(origin)}, t.TempDir()
	before := checksums(t, r.Root)

	must.Get(r.Copy(t.Context(), base, dir))(t)
	must.Get(r.State(t.Context(), base, func(string) bool { return false }))(t)
	for name, want := range (files{"dir/code": "old", "dir/library/code": "old", "built": ""}) {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want || (err == nil) != (want != "") {
			t.Errorf("%s is %q, want %q: %v", name, got, want, err)
		}
	}
	if got := gittest.Repository(dir).Git(t, "describe", "--tags", "--dirty"); got != "v1" {
		t.Errorf("the copy is at %s", got)
	}
	if !maps.Equal(before, checksums(t, r.Root)) {
		t.Error("files of the repository have changed")
	}
}

func checksums(t *testing.T, root string) files {
	t.Helper()
	sums := files{}
	must.Do(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		sums[path] = fspath.Checksum(path)
		return err
	}))
	return sums
}

func TestState_ChangedSince(t *testing.T) {
	t.Parallel()
	origin := gittest.New(t, t.TempDir(), files{"code": "old"})
	r, base := &Repository{Root: string(origin)}, origin.Git(t, "rev-parse", "HEAD")
	state := func() *State { return must.Get(r.State(t.Context(), base, func(string) bool { return false }))(t) }
	for _, step := range []struct {
		change func()
		want   string
	}{
		{func() { origin.Write(t, files{"code": "old"}) }, ""},
		{func() { origin.Write(t, files{"code": "new"}) }, "the working tree"},
		{func() { origin.Commit(t, "change", nil) }, ""},
		{func() { origin.Write(t, files{"more": "1"}) }, ""},
		{func() { origin.Write(t, files{"more": "2"}) }, "the untracked file more"},
		{func() { base = origin.Git(t, "rev-parse", "HEAD") }, "the Git revision"},
	} {
		earlier := state()
		step.change()
		if got := state().ChangedSince(earlier); got != step.want {
			t.Errorf("%q, want %q", got, step.want)
		}
	}
}

func TestEdited_leavesOutTouchedFiles(t *testing.T) {
	t.Parallel()
	origin := gittest.New(t, t.TempDir(), files{"committed": "old", "dir/uncommitted": "old", "removed": "old", "touched": "old", "other": "old"})
	r, base := &Repository{Root: string(origin)}, origin.Git(t, "rev-parse", "HEAD")
	origin.Commit(t, "change", files{"committed": "new", "other": "new"})
	origin.Write(t, files{"dir/uncommitted": "new"})
	must.Do(t, errors.Join(os.Remove(filepath.Join(r.Root, "removed")), os.Chtimes(filepath.Join(r.Root, "touched"), time.Time{}, time.Unix(1, 0))))
	got := must.Get(r.Edited(t.Context(), base, func(path string) bool { return path != "other" }))(t)
	if want := []string{"committed", "dir/uncommitted", "removed"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestTrailers_onAnyLine(t *testing.T) {
	t.Parallel()
	origin := gittest.New(t, t.TempDir(), nil)
	r := &Repository{Root: string(origin)}
	const line = "Spillway-Allow: parked by 5%; why"
	for message, isRead := range map[string]bool{
		line:                                true,
		"Subject\n" + line + "\nCloses #12": true,
		"Subject\r\n\r\n" + line + "\r\n":   true,
		"Squashed:\n\ncommit 1\n\n    One\n\n    " + line + "\n    Closes #12\n\ncommit 2": true,
		"Subject (#7)\n\n* " + line + "\n\n* Two":                                          true,
		"Subject\n\n`" + line + "`":                                                        true,
		"Subject\n\nSpillway-Allow: parked\n  by 5%; why":                                  true,
		"Subject\n\nIt needs no " + line:                                                   false,
		"Subject\n\nSpillway-Allow parked by 5%":                                           false,
	} {
		origin.Commit(t, message, nil)
		found := must.Get(r.Trailers(t.Context(), "HEAD^", "Spillway-Allow"))(t)
		if len(found) != 1 || found[0].Malformed == isRead || (isRead && found[0].Value != "parked by 5%; why") {
			t.Errorf("%q: %+v", message, found)
		}
	}
}
