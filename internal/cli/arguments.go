package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/result/exit"
)

const profileArgument = `a profile: a file, or a name from "spillway profile list"`

// requiredArguments says what each command needs that cannot run without an argument.
var requiredArguments = map[string]string{
	"spillway run": profileArgument, "spillway search": profileArgument, "spillway sweep": profileArgument,
	"spillway profile show": profileArgument, "spillway profile validate": profileArgument,
	"spillway profile set": "the file of a profile, and KEY=VALUE",
	"spillway compare":     "two directories of results, or --run and two profiles",
	"spillway report":      "a directory of results",
	"spillway explain":     "the directory of a run",
	"spillway push":        "a directory of results",
	"spillway join":        "the address of the lead",
	"spillway dashboards":  "a directory to write to",
	"spillway man":         "a directory to write to",
}

// usageArgs turns a wrong number of arguments into a usage error that says what the command wants.
func usageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if check(cmd, args) == nil {
			return nil
		}
		if i := slices.IndexFunc(args, isSwitchValue); i >= 0 && cmd.Flags().Changed(breakerFlag) {
			return exit.Usage(fmt.Errorf("unexpected argument %q; use --breaker or --breaker=false", args[i]))
		}
		for n := len(args) - 1; n >= 0; n-- {
			if check(cmd, args[:n]) == nil {
				return exit.Usage(fmt.Errorf("unexpected argument %q; usage: %s", args[n], cmd.UseLine()))
			}
		}
		example, _, _ := strings.Cut(cmd.Example, "\n")
		name := strings.TrimPrefix(cmd.CommandPath(), "spillway ")
		return exit.Usage(fmt.Errorf("%s needs %s. For example:\n%s", name, requiredArguments[cmd.CommandPath()], example))
	}
}

// isSwitchValue reports whether an argument looks like the value of a boolean flag, as in --breaker off.
func isSwitchValue(arg string) bool {
	return slices.Contains([]string{"true", "false", "on", "off"}, arg)
}
