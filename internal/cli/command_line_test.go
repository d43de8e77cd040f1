package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// parsePasted returns the command that a shell would run for a printed line, with its flags and arguments checked.
func parsePasted(t *testing.T, line string) *cobra.Command {
	t.Helper()
	words := must.Get(exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+line).Output())(t)
	root := (&app{getenv: func(string) string { return "" }}).newRoot()
	cmd, args, err := root.Find(withJSONSwitch(root, strings.Split(strings.TrimSuffix(string(words), "\n"), "\n")[1:]))
	if err == nil {
		err = cmd.ParseFlags(args)
	}
	if err == nil {
		err = cmd.ValidateArgs(cmd.Flags().Args())
	}
	if slos, _ := cmd.Flags().GetStringArray("slo"); err == nil {
		_, err = parseSLOs(slos)
	}
	if err != nil {
		t.Errorf("%s: %v", line, err)
	}

	sets, _ := cmd.Flags().GetStringArray("set")
	for _, set := range must.Get(loader.ParseSets(sets))(t) {
		if _, isKey := profile.FieldAt(itemInKey.ReplaceAllString(set.Path, "$1[]")); !isKey && !strings.HasPrefix(set.Path, "service.env.") {
			t.Errorf("%s: %s is no key", line, set.Path)
		}
	}
	return cmd
}

// printedCommand matches a command on a line of its own or after a label, in JSON, and between backticks.
var printedCommand = regexp.MustCompile("(?m)^(?:[A-Z][a-z]+:?)? +(spillway [a-z]+ .*)$|\"(?:command|next)\": \"(spillway [^\"\\\\]*)\"|`(spillway [a-z]+ [^`]*)`")

func TestGolden_commandsCanBePasted(t *testing.T) {
	t.Parallel()
	var lines []string
	for _, file := range must.Get(filepath.Glob("testdata/golden/*.txt"))(t) {
		for _, groups := range printedCommand.FindAllStringSubmatch(string(must.Get(os.ReadFile(file))(t)), -1) {
			lines = append(lines, strings.Join(groups[1:], ""))
		}
	}
	slices.Sort(lines)
	if lines = slices.Compact(lines); len(lines) < 20 {
		t.Errorf("only %d commands were found", len(lines))
	}
	for _, line := range lines {
		parsePasted(t, line)
	}
}

func TestCommandLine_canBePasted(t *testing.T) {
	t.Parallel()
	p := must.Get(loader.Read("priority", nil))(t)
	for typed, want := range map[string]string{
		"run p --ui":                 "run p --ui",
		"run p --ui=127.0.0.1:9":     "run p --ui=127.0.0.1:9",
		"run p --breaker=false":      "run p --breaker=false",
		"run p --busy-machine":       "run p --busy-machine",
		"search p --max-rate 1M/day": "search p --max-rate 1M/day",
		"search p --rates 1k,60/min": "search p --rates 1000 --rates 1",

		"sweep p --vary load.classes.0.priority=1,2":                     "sweep p --vary load.classes.reset.priority=1,2",
		"run p --set load.classes.1.share=1":                             "run p --set load.classes.newsletter.share=1",
		"run p --set load.classes.1.share=1 --set load.classes.1.name=a": "run p --set load.classes.1.share=1 --set load.classes.1.name=a",
	} {
		cmd := parsePasted(t, "spillway "+typed)
		printed := captureCommandLine("p", cmd.Flags(), p).formatAs(cmd.Name())
		if printed != "spillway "+want {
			t.Errorf("%s is printed as %s, want %s", typed, printed, want)
		}
		parsePasted(t, printed)
	}
}

func TestCommandLine_replacesASettingUnderEitherName(t *testing.T) {
	t.Parallel()
	cmd := parsePasted(t, "spillway run p --set load.classes.reset.priority=1")
	got := captureCommandLine("p", cmd.Flags(), must.Get(loader.Read("priority", nil))(t)).withSets("load.classes.0.priority=2").formatAs("run")
	if want := "spillway run p --set load.classes.reset.priority=2"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// itemInKey matches the index or the name of an item.
var itemInKey = regexp.MustCompile(`(load\.classes|topology\.queues|faults)\.[\w-]+`)
