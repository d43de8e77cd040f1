package docs_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// example is a block of commands in a page, with the answer that follows it.
type example struct{ commands, answer string }

var examplePattern = regexp.MustCompile("(?s)```sh\n(.*?)```\n(?:\n```text\n(.*?)```\n)?")

func readmeExamples(t *testing.T) (examples []example) {
	t.Helper()
	for _, found := range examplePattern.FindAllStringSubmatch(string(must.Get(os.ReadFile("../README.md"))(t)), -1) {
		examples = append(examples, example{commands: found[1], answer: found[2]})
	}
	return examples
}

// A command or an answer outside the pattern would escape TestREADME_commands.
func TestREADME_hasOnlyExamplesThatAreRun(t *testing.T) {
	t.Parallel()
	text := string(must.Get(os.ReadFile("../README.md"))(t))
	if rest := examplePattern.ReplaceAllString(text, ""); strings.Contains(rest, "```") || strings.Contains(rest, "\n\n    ") {
		t.Error("README.md has a code block that is neither commands (```sh) nor the answer right below them (```text)")
	}
	if n := len(readmeExamples(t)); n < 7 {
		t.Errorf("%d examples were found", n)
	}
}

// TestREADME_commands runs the commands as a reader would, in the root of a fresh clone. Figures
// depend on the machine, so it compares only the first word of an answer, which is the verdict.
func TestREADME_commands(t *testing.T) { //nolint:paralleltest // each command needs the machine to itself
	if os.Getenv("NIGHTLY") == "" {
		t.Skip("takes 15 minutes: run make readme-nightly")
	}
	for _, e := range readmeExamples(t) {
		if strings.Contains(e.commands, "docker compose") { // make compose-nightly has those, without Grafana
			continue
		}
		cmd := exec.CommandContext(t.Context(), "bash", "-e", "-c", e.commands)
		cmd.Dir = ".."
		cmd.Env = append(os.Environ(), "NIGHTLY=") // make test must not come back here
		output, err := cmd.CombinedOutput()
		t.Logf("%s\n%s", e.commands, output)
		verdict, _, _ := strings.Cut(e.answer, " ")
		if wantFailure := verdict == "FAIL"; (err != nil) != wantFailure {
			t.Errorf("%s: error %v, but the README's answer is %q", e.commands, err, verdict)
		}
		if verdict != "" && !strings.Contains("\n"+string(output), "\n"+verdict+" ") {
			t.Errorf("%s: no line starts with %s", e.commands, verdict)
		}
	}
}
