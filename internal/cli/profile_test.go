package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/buildinfo"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

// runCommand executes one command line and returns its exit code and what it printed.
func runCommand(t *testing.T, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs strings.Builder
	a := &app{args: args, stdout: &out, stderr: &errs, getenv: func(string) string { return "" }, files: traffic.Files{}}
	root := a.newRoot()
	root.SetArgs(withJSONSwitch(root, args))
	root.SetIn(strings.NewReader(stdin))
	root.SetOut(&out)
	root.SetErr(&errs)
	err := root.ExecuteContext(t.Context())
	if err != nil {
		errs.WriteString(err.Error())
	}
	return exit.Code(err), out.String(), errs.String()
}

// Without service.dir, an example's command would only be found from the repository's root.
func TestExamples_runInTheirOwnDirectories(t *testing.T) {
	t.Parallel()
	paths, _ := filepath.Glob("../../examples/*/*.yaml") // the pattern is valid
	if len(paths) == 0 {
		t.Fatal("no examples")
	}
	for _, path := range paths {
		for set, want := range map[string]string{"seed=1": filepath.Dir(path), "service.dir={{profile_dir}}/..": "../../examples", "service.dir=testdata": "testdata"} {
			p, err := loader.Read(path, []string{set})
			if err != nil {
				t.Fatal(err)
			}
			if commands := strings.Join(append(p.Service.Build, p.Service.Command...), " "); p.Service.Dir != want || strings.Contains(commands, "examples/") {
				t.Errorf("%s with %s runs %q in %q, want %q", path, set, commands, p.Service.Dir, want)
			}
		}
	}
}

func TestProfileList_printsTheQuestionsOfTheREADME(t *testing.T) {
	t.Parallel()
	page := string(must.Get(os.ReadFile("../../profiles/README.md"))(t))
	var want []string
	for _, row := range regexp.MustCompile("(?m)^\\| (.+\\?) \\| `spillway \\w+ ([a-z-]+)").FindAllStringSubmatch(page, -1) {
		want = append(want, fmt.Sprintf("%-16s  %s", row[2], row[1]))
	}
	slices.Sort(want)
	code, out, _ := runCommand(t, "", "profile", "list")
	if code != result.ExitPass || out != strings.Join(want, "\n")+"\n" {
		t.Errorf("exit %d with\n%s\nprofiles/README.md has\n%s", code, out, strings.Join(want, "\n"))
	}
}

func TestProfileShow_printsFileOrEffectiveProfile(t *testing.T) {
	t.Parallel()
	code, out, _ := runCommand(t, "", "profile", "show", "steady")
	if code != result.ExitPass || !strings.HasPrefix(out, "# The baseline: run it first") {
		t.Errorf("exit %d with %q, want the file as it is", code, out)
	}
	code, out, _ = runCommand(t, "", "profile", "show", "profiles/steady.yaml", "--effective", "--set", "topology.tiers=[1s,2s]")
	if code != result.ExitPass || !strings.Contains(out, "  tiers:\n    - 1s\n    - 2s\n") || !strings.Contains(out, "confirm_window: 256") {
		t.Errorf("exit %d with\n%s\nwant defaults and settings written out", code, out)
	}
	p, err := profile.Parse(profile.Source{Name: "shown", Data: []byte(out)}, nil)
	if err != nil || p.Load.Rate <= 0 {
		t.Errorf("what is shown does not read back: %v", err)
	}
}

func TestProfileValidate_reportsAllProblemsOfAllFiles(t *testing.T) {
	t.Parallel()
	bad := filepath.Join(t.TempDir(), "bad.yaml")
	must.Do(t, os.WriteFile(bad, []byte("name: bad\nload: {rate: 0, duration: 1s, sise: 5}\nthresholds: [mesages.lost==0]\n"), 0o600))
	code, out, errs := runCommand(t, "name: x\n", "profile", "validate", bad, "steady", "-", "stedy")
	if code != result.ExitUsage || out != "profiles/steady.yaml: ok\n" {
		t.Errorf("exit %d with %q, want %d and steady alone", code, out, result.ExitUsage)
	}
	for _, want := range []string{
		bad + ":2:14: load.rate: is required, above 0",
		bad + `:2:31: load.sise: unknown key; did you mean "size"?`,
		bad + `:3:14: thresholds.0: "mesages" is no class, since load.classes is empty; did you mean "lost"?`,
		"stdin:1:1: load.rate: is required",
		`"stedy" is neither a file nor a built-in profile; did you mean "steady"?`,
	} {
		if !strings.Contains(errs, want) {
			t.Errorf("%q is not in\n%s", want, errs)
		}
	}
}

func TestJSON_ofProfilesAndVersion(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"version":                               `"version":"` + buildinfo.Version() + `"`,
		"profile list":                          `{"name":"steady","description":"A constant load`,
		"profile show steady --set load.rate=7": `"rate":7,`,
		"profile validate steady -": `[{"name":"profiles/steady.yaml","valid":true,"problems":[],"notices":[]},` +
			`{"name":"-","valid":false,"problems":["stdin:1:1: load.duration: is required`,
	} {
		code, out, errs := runCommand(t, "name: x\n", append(strings.Fields(args), "--json")...)
		var compact bytes.Buffer
		if err := json.Compact(&compact, []byte(out)); err != nil || !strings.Contains(compact.String(), want) || strings.Contains(errs, "required") {
			t.Errorf("%s: %v; want %s in\n%s%s", args, err, want, out, errs)
		}
		if invalid := strings.Contains(args, "validate"); (code == result.ExitUsage) != invalid {
			t.Errorf("%s: exit %d", args, code)
		}
	}
}

func TestProfileSchema_printsSchema(t *testing.T) {
	t.Parallel()
	if code, out, _ := runCommand(t, "", "profile", "schema"); code != result.ExitPass || out != string(profile.Schema()) {
		t.Errorf("exit %d with %q", code, out)
	}
}

func TestProfileKeys_listsKeysOfBuiltInProfilesFirst(t *testing.T) {
	t.Parallel()
	code, out, _ := runCommand(t, "", "profile", "keys")
	if n := strings.Count(out, "\n    "); code != result.ExitPass || n < len(profile.Fields()) {
		t.Errorf("exit %d with %d texts for %d keys", code, n, len(profile.Fields()))
	}
	if rate, mode := strings.Index(out, "\nload.rate "), strings.Index(out, "\nload.catch_up "); rate < 0 || mode < rate {
		t.Errorf("load.rate, which every profile has, is at %d, and load.catch_up, which none has, at %d", rate, mode)
	}
	code, out, _ = runCommand(t, "", "profile", "keys", "RETRY budget of each worker")
	if code != result.ExitPass || !strings.HasPrefix(out, "retry.tokens\n    Retry budget of each worker, across all its messages") {
		t.Errorf("exit %d with\n%s", code, out)
	}
	if code, _, errs := runCommand(t, "", "profile", "keys", "nonsense"); code != result.ExitUsage || !strings.Contains(errs, "`spillway profile keys` lists all") {
		t.Errorf("exit %d with %s", code, errs)
	}
}

func TestProfileShow_masksSecrets(t *testing.T) {
	t.Parallel()
	const text = "name: a\nload: {rate: 1, duration: 1s}\neffect: {kind: command, command: [./handler, --token, hunter2]}\n"
	code, out, errs := runCommand(t, text, "profile", "show", "-")
	if code != result.ExitPass || strings.Contains(out, "hunter2") || !strings.Contains(out, "xxxxx") || !strings.Contains(errs, "--effective") {
		t.Errorf("exit %d with\n%s%s", code, out, errs)
	}
}
