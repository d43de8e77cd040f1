package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestDrill_jsonTakesFileOrNothing(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"drill p --json --quiet": "drill p --json=- --quiet", "drill p --json": "drill p --json=-", "drill p --json -o d": "drill p --json=- -o d",
		"drill --json f p": "drill --json f p", "drill --json - p": "drill --json - p", "drill -- --json": "drill -- --json", "run p --json": "run p --json",
	} {
		if got := strings.Join(withJSONSwitch((&app{getenv: func(string) string { return "" }}).newRoot(), strings.Fields(line)), " "); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
	if code, _, errs := runCommand(t, "", "drill", "--json", exampleProfile); code != result.ExitUsage || !strings.Contains(errs, "put --json after the profile") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

const storedRun = "testdata/releases/16933ef2/drills/steady-load"

func TestJSON_isAllThatIsPrinted(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"report " + storedRun + " --json":            `"verdict": "pass"`,
		"drill --list --json":                        `"name": "crash-after-commit"`,
		"drill " + exampleProfile + " --json --list": `"name": "steady-load"`,
	} {
		if _, out, errs := runCommand(t, "", strings.Fields(line)...); !json.Valid([]byte(out)) || !strings.Contains(out, want) {
			t.Errorf("%s: want JSON with %s, got %.200s%s", line, want, out, errs)
		}
	}
	if code, _, _ := runCommand(t, "", "report", storedRun, "--json", "--format", "csv"); code != result.ExitUsage {
		t.Errorf("exit %d for two formats", code)
	}
	var out strings.Builder
	must.Do(t, printRun(&out, must.Get(upgrade.ReadResult(storedRun))(t), &runFlags{json: true, verbose: true}, "", "next", "dashboard"))
	if !json.Valid([]byte(out.String())) || !strings.Contains(out.String(), `"verdict": "pass"`) {
		t.Errorf("run --json prints %.200s", out.String())
	}
}

func TestRate_precedence(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ variable, flags, want, rerun string }{
		{"", "-r 5 --set load.rate=1", "load.rate=1 load.rate=5", "spillway sweep p --set load.rate=5"},
		{"SPILLWAY_SWEEP_RATE", "--set load.rate=1", "load.rate=9 load.rate=1", ""},
		{"SPILLWAY_RATE", "", "", "spillway sweep p"},
	} {
		var sets []string
		a := &app{getenv: func(name string) string { return map[string]string{tt.variable: "9"}[name] }}
		cmd := &cobra.Command{Use: "sweep", RunE: func(*cobra.Command, []string) error { return nil }}
		cmd.SetContext(t.Context())
		addSetFlag(cmd, &sets)
		addRateFlag(cmd, &sets, "")
		a.configureCommand(cmd)
		must.Do(t, cmd.ParseFlags(strings.Fields(tt.flags)))
		must.Do(t, cmd.RunE(cmd, nil))
		if again := captureCommandLine("p", cmd.Flags()).formatAs("sweep"); !slices.Equal(sets, strings.Fields(tt.want)) || (tt.rerun != "" && again != tt.rerun) {
			t.Errorf("%+v: %q and %q", tt, sets, again)
		}
	}
}

func TestRate_reachesProfile(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"sweep tune-prefetch", "search steady", "drill crash-after-commit", "drill " + exampleProfile, "compare --run steady steady",
		"gate steady --accept first --baseline " + t.TempDir(),
	} {
		if code, _, errs := runCommand(t, "", strings.Fields(line+" --rate many")...); code != result.ExitUsage || !strings.Contains(errs, `load.rate: "many" is not`) {
			t.Errorf("%s: exit %d: %s", line, code, errs)
		}
	}
}

func TestVersion_flagEqualsCommand(t *testing.T) {
	t.Parallel()
	if code, out, errs := runCommand(t, "", "--version"); code != result.ExitPass || out != versionLine()+"\n" {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
}
