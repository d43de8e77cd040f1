package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/loader"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
)

func TestCheckLoadSize(t *testing.T) {
	t.Parallel()
	for load, want := range map[string]string{
		"rate: 20, duration: 4s":                                         "at most 80 messages, and needs 100; load.duration=6s",
		"rate: 99, duration: 1s":                                         "at most 99 messages, and needs 100; load.duration=2s",
		"rate: 20, duration: 5s":                                         "",
		"rate: 20, duration: 4s, warmup: 10s":                            "at most 80 messages, and needs 100; load.duration=6s",
		"rate: 20, duration: 5s, warmup: 330ms":                          "",
		"rate: 20, duration: 4s, arrivals: poisson":                      "at most 80 messages",
		"rate: 20, duration: 4s, warmup: 10s, arrivals: poisson":         "",
		"rate: 20, duration: 4s, shape: [{kind: flat, level: 2}]":        "",
		"rate: 20, duration: 8s, shape: [{kind: ramp}]":                  "at most 80 messages, and needs 100; load.duration=12s",
		"mode: closed, rate: 1, duration: 1s":                            "",
		"backlog: 100, duration: 1s":                                     "",
		"backlog: 99, duration: 1s":                                      "at most 99 messages, and needs 100; load.backlog=120",
		"backlog: 1000, rate: 20, duration: 4s":                          "at most 80 messages",
		"duration: 3s, shape: [{kind: replay, file: two.csv}]":           "at most 2 messages, and needs 100; load.shape=SHAPE",
		"duration: 3s, rate: 1, shape: [{kind: replay, file: many.csv}]": "",
	} {
		dir := t.TempDir()
		writeTestFile(t, filepath.Join(dir, "p.yaml"), "name: mine\nload: {"+load+"}\n")
		writeTestFile(t, filepath.Join(dir, "two.csv"), "1\n2\n")
		writeTestFile(t, filepath.Join(dir, "many.csv"), strings.Repeat("1\n", 99)+"2\n")
		a := &app{stdout: t.Output(), stderr: t.Output(), getenv: func(string) string { return "" }, files: traffic.Files{}}
		p := must.Get(a.loader().Load(filepath.Join(dir, "p.yaml"), nil, loader.Overrides{}))(t)
		if err := checkLoadSize(&p.Load, a.files, "%s"); errors.Is(err, errSmallLoad) != (want != "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", load, err, want)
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
