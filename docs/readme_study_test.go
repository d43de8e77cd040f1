//go:build all

package docs_test

import (
	"errors"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
)

// TestREADME_commands runs the commands of each page as a reader would, in the root of a fresh clone.
func TestREADME_commands(t *testing.T) { //nolint:paralleltest // each command needs the machine to itself
	programtest.Study(t, "readme")
	isOverBudget := programtest.Budget(t)
	skipIfOverBudget := func(t *testing.T) {
		t.Helper()
		if isOverBudget() {
			t.Skip("the rest of this page is left out for lack of time; BUDGET=0 runs all")
		}
	}

	for _, page := range programtest.Rotated(t, testedPages(t)) {
		t.Run(path.Base(page), func(t *testing.T) {
			skipIfOverBudget(t)
			sh := newShell(t)
			examples := examplesOf(t, page)
			if !strings.Contains(examples[0].commands, "make demo") { // the reader comes from the first guide
				sh.checkExample(t, example{commands: "make setup\nexport PATH=$PWD/bin:$PATH\n"})
			}
			for i, e := range examples {
				skipIfOverBudget(t)
				if strings.Contains(e.commands, "docker compose") {
					t.Run("compose", func(t *testing.T) { sh.checkCompose(t, e.commands) })
				} else {
					t.Run(strconv.Itoa(i+1), func(t *testing.T) { sh.checkExample(t, e) })
				}
			}
		})
	}
}

// shell is a reader's terminal: a clone, and the variables that earlier commands have exported.
type shell struct{ clone, variables string }

// newShell clones the repository, with the changes that are not committed.
func newShell(t *testing.T) *shell {
	t.Helper()
	dir := t.TempDir()
	sh := &shell{clone: filepath.Join(dir, "spillway"), variables: filepath.Join(dir, "variables")}
	// The README's make test must not get the ONLY of make lab STUDY=readme. With -trimpath, the build cache serves every clone.
	must.Do(t, os.WriteFile(sh.variables, []byte(`export ONLY= MAKEFLAGS= GOFLAGS="$GOFLAGS -trimpath"`), 0o600))
	const script = `git clone --quiet . "$0" && git ls-files -z --modified --others --exclude-standard | tar --null --ignore-failed-read -T - -c | tar -x -C "$0"`
	clone := exec.CommandContext(t.Context(), "bash", "-c", script, sh.clone)
	clone.Dir = ".."
	if output, err := clone.CombinedOutput(); err != nil {
		t.Fatalf("clone: %v\n%s", err, output)
	}
	return sh
}

// run runs commands until one fails, and returns their output and exit code. args are $1 and so on.
func (sh *shell) run(t *testing.T, commands string, args ...string) (output string, code int) {
	t.Helper()
	script := `. "$0"; trap 'export -p >"$0"' EXIT` + "\n" + commands
	cmd := exec.Command("bash", slices.Concat([]string{"-e", "-c", script, sh.variables}, args)...) // no context, since a cleanup runs after the test's has ended
	cmd.Dir = sh.clone
	text, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Fatal(err)
	}
	t.Logf("%s\n%s", commands, text)
	return "\n" + string(text), cmd.ProcessState.ExitCode()
}

var (
	// undecidedAnswer matches the first line of an answer with exit code 5. An error has no such line.
	undecidedAnswer = regexp.MustCompile(`(?i)\n(undecided|invalid|inconclusive)\b`)
	// blamesMachine matches the words with which an answer puts its doubt down to the machine.
	blamesMachine = regexp.MustCompile(`(?i)busy[\s_]+machine|machine\s+was\s+busy|\bnois[ey]\b|\bdisturbed\b`)
	// exitCodesOfVerdict has the verdicts whose exit code is not 0.
	exitCodesOfVerdict = map[string][]int{
		"FAIL":      {result.ExitMissed, result.ExitBroken},
		"MISSED":    {result.ExitMissed},
		"UNDECIDED": {result.ExitInvalid},
	}
)

// checkExample runs the commands of an example. The last one must exit as the page's verdict says,
// and the output must have each line of the page's answer. Any other command must succeed, or
// answer that its runs decide nothing, which depends on the machine.
func (sh *shell) checkExample(t *testing.T, e example) {
	t.Helper()
	var outputs strings.Builder
	commands := shellCommand.FindAllString(e.commands, -1)
	for i, command := range commands {
		output, code := sh.run(t, command)
		outputs.WriteString(output)
		if e.answer != "" && i == len(commands)-1 {
			checkVerdict(t, strings.Fields(e.answer)[0], output, code)
		} else if code != result.ExitPass && !isUndecided(output, code) {
			t.Errorf("%s: exit code %d", command, code)
		}
		if code == result.ExitPass && strings.Contains(command, "spillway stack up") {
			t.Cleanup(func() { sh.run(t, "spillway stack down") })
		}
	}
	for _, line := range findUnprintedLines(e.answer, outputs.String()) {
		t.Errorf("the page has a line that was not printed, even within %.0f %%: %s", 100*tolerance, line)
	}
}

func isUndecided(output string, code int) bool {
	return code == result.ExitInvalid && undecidedAnswer.MatchString(output)
}

// checkVerdict compares an exit code with a page's verdict. It skips the test if the machine was
// too busy for a verdict.
func checkVerdict(t *testing.T, verdict, output string, code int) {
	t.Helper()
	want, found := exitCodesOfVerdict[verdict]
	if !found {
		want = []int{result.ExitPass}
	}
	switch {
	case slices.Contains(want, code):
	case isUndecided(output, code) && blamesMachine.MatchString(output):
		t.Skipf("the machine was too busy to confirm the page's %s", verdict)
	default:
		t.Errorf("exit code %d, but the page's answer is %s", code, verdict)
	}
}

// checkCompose has tools/compose.sh provide a container engine, and ask Prometheus for the four measures.
func (sh *shell) checkCompose(t *testing.T, commands string) {
	t.Helper()
	if _, code := sh.run(t, `tools/compose.sh -c "$1"`, commands); code != 0 {
		t.Errorf("%s: exit code %d", commands, code)
	}
}
