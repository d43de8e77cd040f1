package cli

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/experiment/gaterun"
	"spillway/internal/result"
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
			p := gaterun.BaselineProfile(baseline)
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
		if got := f.suggestNext(cmd, []string{"p.yaml"}, r).Command; got != want {
			t.Errorf("%v: %q, want %q", settings, got, want)
		}
	}
}

func TestGate_refusesSmallLoadOfBaseline(t *testing.T) {
	t.Parallel()
	file, baseline := filepath.Join(t.TempDir(), "p.yaml"), filepath.Join(t.TempDir(), "ci")
	writeTestFile(t, file, "name: mine\nload: {rate: 20, duration: 4s}\n")
	runCommand(t, "", "gate", "--baseline", baseline, "--accept", "first", file)
	const want = "at most 80 messages, and needs 100; accept a new baseline with load.duration=6s"
	if code, out, errs := runCommand(t, "", "gate", "--baseline", baseline, "--uri", "invalid"); code != result.ExitInvalid || !strings.Contains(errs, want) {
		t.Errorf("exit %d, want %q in\n%s%s", code, want, out, errs)
	}
}
