package cli

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestAccept_keepsCommandUnlessSet(t *testing.T) {
	t.Parallel()
	for key, text := range map[string]string{
		"service.command": "message: {routing_key: q, body: m.json}\nservice: {queue: q, command: [after]}\n",
		"effect.command":  "effect: {kind: command, command: [after]}\n",
	} {
		home, baseline := t.TempDir(), t.TempDir()
		file := filepath.Join(home, "p.yaml")
		writeTestFile(t, file, "name: mine\nload: {rate: 10, duration: 3s}\n"+text)
		writeTestFile(t, filepath.Join(home, "m.json"), "{}")
		for _, step := range []struct{ set, want, says string }{
			{"load.rate=10", "after", "The baseline has the profile's " + key + ", [after]"},
			{key + "=[before]", "before", ""},
			{"load.rate=20", "before", "The baseline keeps its " + key + ", [before]"},
			{key + ".0=other", "other", ""},
			{key + "=[after]", "after", ""},
		} {
			code, out, errs := runCommand(t, "", "gate", "--baseline", baseline, "--accept", "why", file, "--set", step.set)
			p := baselineProfile(baseline)
			got := slices.Concat(p.Service.Command, p.Effect.Command)
			if code != result.ExitPass || !slices.Equal(got, []string{step.want}) || !strings.Contains(out, step.says) {
				t.Errorf("--set %s: exit %d, command %v, want %s and %q in\n%s%s", step.set, code, got, step.want, step.says, out, errs)
			}
		}
	}
}

func TestGateNext_neverAcceptsCandidateCommand(t *testing.T) {
	t.Parallel()
	f := gateFlags{baseline: "base", sets: []string{"service.command=[after]", "service.count=1"}}
	command, count := compare.Difference{Path: "service.command"}, compare.Difference{Path: "service.count"}
	for want, settings := range map[string][]compare.Difference{
		"spillway gate --baseline base --accept REASON p.yaml --set service.count=1": {command, count},
		"": {command},
	} {
		r := &gate.Report{Status: gate.Fail, Comparison: &compare.Comparison{Settings: settings}}
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		if got := f.next(cmd, []string{"p.yaml"}, r).Command; got != want {
			t.Errorf("%v: %q, want %q", settings, got, want)
		}
	}
}

func TestPointToBase(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{Service: profile.UserService{Command: []string{"service"}}}
	for path, want := range map[string]int{"service.command": 1, "setup.sql": 1, "service.env.PREFETCH": 0} {
		if got := pointToBase([]compare.Difference{{Path: path}}, p); len(got) != want {
			t.Errorf("%s: %q, want %d", path, got, want)
		}
	}
}

func TestBuild_refusesToOverwrite(t *testing.T) {
	t.Parallel()
	built := func(flag string) *profile.Profile {
		return &profile.Profile{Service: profile.UserService{Build: []string{"make", flag}, Command: []string{"./service"}}}
	}
	if err := new(app).build(t.Context(), io.Discard, built("FAST=1"), built("FAST=0")); !errors.Is(err, errTwoBuilds) {
		t.Error(err)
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
