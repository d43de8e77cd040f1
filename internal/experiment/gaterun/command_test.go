package gaterun

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestAdviseBaseFlag(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{Service: profile.UserService{Command: []string{"service"}}}
	for path, want := range map[string]int{"service.command": 1, "setup.sql": 1, "service.env.PREFETCH": 0} {
		if got := adviseBaseFlag([]compare.Difference{{Path: path}}, p); len(got) != want {
			t.Errorf("%s: %v, want %d", path, got, want)
		}
	}
}

func TestSameProgram(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"a", "b", "a b"} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), nil, 0o700))
	}
	must.Do(t, errors.Join(os.Symlink("a", filepath.Join(dir, "link")), os.Symlink(".", filepath.Join(dir, "here"))))
	starting := func(words string) *profile.Profile {
		return &profile.Profile{Service: profile.UserService{Command: strings.Split(strings.ReplaceAll(words, "@", dir+"/"), ",")}}
	}
	for _, c := range []struct{ baseline, candidate, want string }{
		{"@a", "@a", "both sides start the same file (@a)"},
		{"@link", "@here/./a", "both sides start the same file (@here/./a)"},
		{"@a", "@b", ""},
		{"@a,--prefetch=1", "@a,--prefetch=2", "both sides start the same file (@a) with different arguments"},
		{"sh,@a", "sh,@link", "both sides start the same file (sh @link)"},
		{"sh,@a", "sh,@b", ""},
		{"sh,@a", "sh,@a b", ""},
		{"sh,-c,exec @a", "sh,-c,exec @b", ""},
		{"sh,--path=@b:@a", "sh,--path=@b:@b", ""},
		{"@missing", "@missing", ""},
	} {
		if got := strings.ReplaceAll(sameProgram(starting(c.baseline), starting(c.candidate)), dir+"/", "@"); got != c.want {
			t.Errorf("%s and %s: %q, want %q", c.baseline, c.candidate, got, c.want)
		}
	}
	if got := sameProgram(&profile.Profile{}, &profile.Profile{}); got != "" {
		t.Errorf("the built-in workers: %q", got)
	}
}
