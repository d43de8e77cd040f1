package traffic

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"spillway/internal/input/recording"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// Profiles with all kinds of file names are stored in a directory that already has files, and read
// back from there.
func TestKeep_arrivals(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	home, dir := filepath.Join(root, "home"), filepath.Join(root, "results")
	for path, text := range map[string]string{
		filepath.Join(home, "day.csv"): "1\n2\n", filepath.Join(home, "days", "mon.csv"): "1\n3\n", filepath.Join(root, "out.csv"): "1\n4\n",
		filepath.Join(home, "series.csv"): "1\n5\n", filepath.Join(home, "mine.csv"): "1\n6\n", filepath.Join(dir, "mine.csv"): "the user's own",
	} {
		must.Do(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600)))
	}
	for name, want := range map[string]string{
		"day.csv": "day.csv", "days/mon.csv": "days/mon.csv", "../out.csv": "out-*.csv", filepath.Join(root, "out.csv"): "out-*.csv",
		"series.csv": "series-*.csv", "mine.csv": "mine-*.csv",
	} {
		text := "name: a\nload: {duration: 10s, shape: [{kind: replay, file: " + name + "}]}\n"
		all := Files{}
		p := must.Get(profile.Parse(profile.Source{Data: []byte(text)}, nil, all.Reader(home)))(t)
		for range 2 { // the second finds the first's copy
			kept := must.Get(all.Keep(dir, p))(t)
			if matched, _ := filepath.Match(want, kept.Load.Shape[0].File); !matched || p.Load.Shape[0].File != name {
				t.Errorf("%s is kept as %s, want %s", name, kept.Load.Shape[0].File, want)
			}
			again := Files{}
			if _, err := profile.Parse(profile.Source{Data: profile.Marshal(kept)}, nil, again.Reader(dir)); err != nil || again.UsedBy(kept)[0].SHA256 != all.UsedBy(p)[0].SHA256 {
				t.Errorf("%s from its copy: %v, %+v", name, err, again.UsedBy(kept))
			}
		}
	}
	if own, err := os.ReadFile(filepath.Join(dir, "mine.csv")); err != nil || string(own) != "the user's own" {
		t.Errorf("a file that was there is %q, %v", own, err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) != 6 {
		t.Errorf("the folder has %s", strings.Join(left, " "))
	}
}

func TestKeep_rejectsChangedFile(t *testing.T) {
	t.Parallel()
	home, dir := t.TempDir(), t.TempDir()
	file := filepath.Join(home, "day.csv")
	must.Do(t, os.WriteFile(file, []byte("1\n2\n"), 0o600))
	all := Files{}
	p := must.Get(profile.Parse(profile.Source{Data: []byte("name: a\nload: {duration: 10s, shape: [{kind: replay, file: day.csv}]}\n")}, nil, all.Reader(home)))(t)
	must.Do(t, os.WriteFile(file, []byte("1\n3\n"), 0o600))
	if _, err := all.Keep(dir, p); !errors.Is(err, errChanged) {
		t.Errorf("got %v", err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) > 0 {
		t.Errorf("half a copy is left: %v", left)
	}
}

func TestReader_limitsTotalArrivals(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	for name, text := range map[string]string{"one.csv": "1\n", "two.csv": "1\n2\n"} {
		must.Do(t, os.WriteFile(filepath.Join(home, name), []byte(text), 0o600))
	}
	all := Files{"full.csv": {Arrivals: recording.Arrivals{Times: make([]time.Duration, maxArrivals-2)}}} // untouched pages use no memory
	for _, file := range []struct {
		name string
		want error
	}{{"one.csv", nil}, {"two.csv", errTooManyArrivals}, {"nosuch.csv", errTooManyArrivals}} {
		if err := all.read(file.name, home, all.readArrivals); !errors.Is(err, file.want) {
			t.Errorf("%s: %v, want %v", file.name, err, file.want)
		}
	}
}

func TestKeep_privateFileStaysPrivate(t *testing.T) {
	t.Parallel()
	for mode, want := range map[os.FileMode]os.FileMode{0o600: 0o600, 0o640: 0o600, 0o444: 0o644} {
		home, dir := t.TempDir(), t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(home, "day.csv"), []byte("1\n2\n"), 0o600))
		must.Do(t, os.Chmod(filepath.Join(home, "day.csv"), mode))
		const text = "name: a\nload: {duration: 10s, shape: [{kind: replay, file: day.csv}]}\n"
		all := Files{}
		p := must.Get(profile.Parse(profile.Source{Data: []byte(text)}, nil, all.Reader(home)))(t)
		must.Get(all.Keep(dir, p))(t)
		if got := must.Get(os.Stat(filepath.Join(dir, "day.csv")))(t).Mode(); got != want {
			t.Errorf("the copy of a file with mode %v has %v, want %v", mode, got, want)
		}
	}
}

func TestKeep_replacesNoEditedCopy(t *testing.T) {
	t.Parallel()
	day, dir := filepath.Join(t.TempDir(), "day.csv"), t.TempDir()
	must.Do(t, os.WriteFile(day, []byte("1\n2\n"), 0o600))
	all := Files{}
	text := "name: a\nload: {duration: 10s, shape: [{kind: replay, file: " + day + "}]}\n"
	p := must.Get(profile.Parse(profile.Source{Data: []byte(text)}, nil, all.Reader(dir)))(t)
	keep := func() string { return filepath.Join(dir, must.Get(all.Keep(dir, p))(t).Load.Shape[0].File) }

	first := keep()
	must.Do(t, os.WriteFile(first, []byte("1\n3\n"), 0o600))
	second := keep()

	if edited, copied := must.Get(os.ReadFile(first))(t), must.Get(os.ReadFile(second))(t); string(edited) != "1\n3\n" || string(copied) != "1\n2\n" {
		t.Errorf("the edited copy has %q, and the new one %q", edited, copied)
	}
}
