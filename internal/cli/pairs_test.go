package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestGate_savesWhatJSONPrints(t *testing.T) {
	t.Parallel()
	g := newGateFixture(t)
	out := filepath.Join(filepath.Dir(g.same), "out")
	args := []string{"gate", "--baseline", g.baseline, "--results", g.slowed, "-o", out}
	code, printed, errs := runCommand(t, "", append(args, "--json")...)
	var answer gate.Answer
	if err := json.Unmarshal([]byte(printed), &answer); err != nil || code != result.ExitMissed {
		t.Fatalf("exit %d, %v\n%s%s", code, err, printed, errs)
	}
	if saved := string(must.Get(os.ReadFile(filepath.Join(out, "answer.json")))(t)); saved != printed {
		t.Errorf("saved\n%s\nprinted\n%s", saved, printed)
	}
	if answer.Command != "gate" || answer.Status != gate.Fail || answer.Candidate.Dirs[0] != "../slowed/01" || len(answer.Metrics[0].ValuesB) != 10 {
		t.Errorf("%+v", answer)
	}
	if _, text, _ := runCommand(t, "", args...); !strings.Contains(text, "# If the change is intended\n         "+answer.Next+"\n") || !strings.Contains(answer.Next, "--accept REASON --results") {
		t.Errorf("the next command is %q, and the text\n%s", answer.Next, text)
	}
}

func TestCompare_json(t *testing.T) {
	t.Parallel()
	g := newGateFixture(t)
	code, printed, errs := runCommand(t, "", "compare", g.same, g.slowed, "--json")
	var answer compare.Answer
	if err := json.Unmarshal([]byte(printed), &answer); err != nil || code != result.ExitPass {
		t.Fatalf("exit %d, %v\n%s%s", code, err, printed, errs)
	}
	if row := answer.Comparisons[0].Rows[0]; answer.Command != "compare" || row.Outcome != "worse" || *row.Change > -0.05 {
		t.Errorf("%+v", answer)
	}
}

func TestAccept_removesOnlyItsOwnOldCopies(t *testing.T) {
	t.Parallel()
	home, baseline := t.TempDir(), t.TempDir()
	accept := func(dir, file, arrivals string) (files []string) {
		t.Helper()
		writeTestFile(t, filepath.Join(dir, "p.yaml"), "name: day\nload: {duration: 3s, shape: [{kind: replay, file: "+file+"}]}\n")
		must.Do(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, file)), 0o755))
		writeTestFile(t, filepath.Join(dir, file), arrivals)
		if code, out, errs := runCommand(t, "", "gate", "--baseline", baseline, "--accept", "why", filepath.Join(dir, "p.yaml")); code != result.ExitPass {
			t.Fatalf("exit %d\n%s%s", code, out, errs)
		}
		for _, entry := range must.Get(os.ReadDir(baseline))(t) {
			if name := entry.Name(); name != "baseline.json" && name != "profile.yaml" && !owned.IsBookkeeping(name) {
				files = append(files, name)
			}
		}
		return files
	}
	accept(home, "data/day.csv", "1\n2\n")
	second := accept(home, "data/day.csv", "1\n1.5\n")
	if len(second) != 1 || len(upgrade.UnlistedCopies(second)) != 1 {
		t.Errorf("after a change of the file: %v", second)
	}
	list := filepath.Join(baseline, "baseline.json") // as an earlier release wrote it
	writeTestFile(t, list, strings.Replace(string(must.Get(os.ReadFile(list))(t)), `"copies"`, `"other"`, 1))
	if got := accept(baseline, "mine.csv", "1\n"); !slices.Equal(got, []string{"mine.csv", "p.yaml"}) {
		t.Errorf("with a profile in the baseline's directory: %v", got)
	}
	if got := accept(home, "night.csv", "2\n"); !slices.Equal(got, []string{"mine.csv", "night.csv", "p.yaml"}) {
		t.Errorf("the user's own file must stay: %v", got)
	}
}

func TestGate_namesBothFilesOfOneName(t *testing.T) {
	t.Parallel()
	home, baseline := t.TempDir(), t.TempDir()
	file, arrivals := filepath.Join(home, "p.yaml"), filepath.Join(home, "day.csv")
	writeTestFile(t, file, "name: day\nload: {duration: 3s, shape: [{kind: replay, file: day.csv}]}\n")
	writeTestFile(t, arrivals, "1\n2\n")
	runCommand(t, "", "gate", "--baseline", baseline, "--accept", "first", file)
	writeTestFile(t, arrivals, "1\n1.5\n")
	code, _, errs := runCommand(t, "", "gate", "--baseline", baseline, file)
	if want := filepath.Join(baseline, "day.csv") + " and " + arrivals; code != result.ExitUsage || !strings.Contains(errs, want) || !strings.Contains(errs, "--accept REASON") {
		t.Errorf("exit %d, want %q in\n%s", code, want, errs)
	}
}

// It is not parallel, because it sets TMPDIR.
func TestLockMachine_endsWithTheCommand(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	if code, _, errs := runCommand(t, "", "search", "steady", "--uri", "invalid", "-o", t.TempDir()); code != result.ExitUsage {
		t.Fatalf("exit %d, want the error of the address: %s", code, errs)
	}
	must.Get(os.Stat(filepath.Join(dir, "spillway-machine.lock")))(t)
	lock := must.Get(stack.LockMachine(canceled(t), "sweep", func(stack.MachineWait) {}))(t) // any wait would fail
	must.Do(t, lock.Close())
}
