package cli

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// pageCommands returns the arguments of each command in a page, in a code span or a code block.
func pageCommands(page string) (commands [][]string) {
	word := regexp.MustCompile(`'[^']*'|\S+`)
	for _, match := range regexp.MustCompile("(?:`|\n    )spillway ([^`\n]+)").FindAllStringSubmatch(strings.ReplaceAll(page, "\\\n", ""), -1) {
		args := word.FindAllString(match[1], -1)
		for i := range args {
			args[i] = strings.Trim(args[i], "'")
		}
		commands = append(commands, args)
	}
	return commands
}

// The commands need servers, so this checks their flags, and their profiles with all settings.
func TestManual_pageCommandsMistakesAreAccepted(t *testing.T) {
	t.Parallel()
	_, page, _ := strings.Cut(string(must.Get(os.ReadFile("../../profiles/README.md"))(t)), "\n## Known mistakes\n")
	commands := pageCommands(page)
	if want := strings.Count(page, "spillway "); len(commands) != want || want == 0 {
		t.Fatalf("found %d of %d commands", len(commands), want)
	}
	var written []string
	for _, command := range commands {
		a := &app{getenv: func(string) string { return "" }}
		cmd, args, err := a.newRoot().Find(command)
		must.Do(t, err)
		must.Do(t, cmd.ParseFlags(args))
		names := cmd.Flags().Args()
		must.Do(t, cmd.ValidateArgs(names))
		switch cmd.Name() {
		case "drill":
			must.Get(chosenDrills(a, names, &drillFlags{}))(t)
		case "compare":
			if !slices.Equal(names, written) {
				t.Errorf("%q: the runs before it wrote %q", command, written)
			}
		default:
			validate := []string{"profile", "validate", names[0]}
			for _, s := range shortcuts {
				if cmd.Flags().Changed(s.name) {
					validate = append(validate, "--set", s.path+"="+cmd.Flag(s.name).Value.String())
				}
			}
			for i, arg := range args {
				if arg == "--set" {
					validate = append(validate, arg, args[i+1])
				}
			}
			if code, out, errs := runCommand(t, "", validate...); code != result.ExitPass {
				t.Errorf("%q: exit %d: %s%s", command, code, out, errs)
			}
			if out := cmd.Flag("out"); out.Changed {
				written = append(written, out.Value.String())
			}
		}
	}
}
