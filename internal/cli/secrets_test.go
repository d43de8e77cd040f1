package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/secret"
	"spillway/internal/testutil/must"
)

func TestOutput_masksSecrets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.yaml")
	writeTestFile(t, path, "name: a\nload: {rate: 1, duration: 1s} # hunter2\n")
	t.Setenv("SPILLWAY_PASSWORD", "hunter2")
	var out, errs strings.Builder
	if code := Run(t.Context(), []string{"profile", "show", path}, &out, &errs); code != 0 || !strings.HasSuffix(out.String(), "# xxxxx\n") {
		t.Errorf("exit %d with\n%s%s", code, out.String(), errs.String())
	}
}

func TestRunner_warnsOfMaskedSecretEvenIfQuiet(t *testing.T) {
	t.Parallel()
	const text = "name: a\nload: {rate: 1, duration: 1s}\neffect: {kind: http, url: 'http://localhost/?token=xxxxx'}\n"
	p := must.Get(profile.Parse(profile.Source{Data: []byte(text)}, nil))(t)
	var out, errs strings.Builder
	a := &app{stdout: &out, stderr: &errs, getenv: func(string) string { return "" }}
	defer a.machineLock.Release()
	if _, err := a.newRunner(canceled(t), &seriesFlags{servers: serverFlags{uris: []string{"invalid"}}, quiet: true}, "compare", p, p); err == nil {
		t.Fatal("want an error before any server is used")
	}
	if strings.Count(errs.String(), "warning: effect.url: a secret was masked") != 1 {
		t.Errorf("want one warning, got %q", errs.String())
	}
}

func TestInvalidProfile_showsNoSecret(t *testing.T) {
	t.Parallel()
	const text = "unknown: 1\nload: {rate: 1, duration: 1s}\nservice: {env: {DB_PASSWORD: hunter, PAT: Zq81}}\n"
	if _, out, _ := runCommand(t, text, "profile", "show", "-"); secret.Untagged(out) != strings.NewReplacer("hunter", "xxxxx", "Zq81", "xxxxx").Replace(text) {
		t.Errorf("profile show prints\n%s", out)
	}

	for _, args := range [][]string{{"run", "steady", "--set", "service.envv.A=http://host/Zq81"}, {"sweep", "steady", "--vary", "service.env.A=Zq81,Zq81"}} {
		if _, _, errs := runCommand(t, "", args...); strings.Contains(errs, "Zq81") || !strings.Contains(errs, "xxxxx") {
			t.Errorf("%s prints %s", args[0], errs)
		}
	}
}
