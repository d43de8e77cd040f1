package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/result/exit"
)

// This file has the spellings that make a flag mean the same in every command.

// withJSONSwitch rewrites the --json of drill to --json=- if no value follows it. That flag takes a file,
// but should also work as a switch, as it does in other commands. pflag cannot express both.
func withJSONSwitch(root *cobra.Command, args []string) []string {
	if cmd, _, _ := root.Find(args); cmd.Name() != "drill" { // an unknown command is reported later
		return args
	}
	args = slices.Clone(args)
	for i, arg := range args {
		if arg == "--" {
			break
		}
		isLast := i+1 == len(args)
		precedesFlag := !isLast && args[i+1] != "-" && strings.HasPrefix(args[i+1], "-")
		if arg == "--json" && (isLast || precedesFlag) {
			args[i] = "--json=-"
		}
	}
	return args
}

// settingAnnotation marks a flag that stands for a --set, and names the profile key.
const settingAnnotation = "spillway_setting"

// addRateFlag adds --rate, which is short for --set load.rate, to a command with several runs. cmd must have its RunE.
func addRateFlag(cmd *cobra.Command, sets *[]string, usage string) {
	const key = "load.rate"
	cmd.Flags().StringP("rate", "r", "", usage+", in messages per second ("+key+")")
	useCommandVariable(cmd.Flags(), cmd.Name(), "rate")
	bindFlagToKey(cmd, "rate", key, sets)
}

const busyMachineFlag = "busy-machine"

// addBusyMachineFlag adds --busy-machine to a command that makes runs. cmd must have its RunE.
func addBusyMachineFlag(cmd *cobra.Command, sets *[]string) {
	const key = "expect.busy_machine"
	cmd.Flags().Bool(busyMachineFlag, false, "accept noisy timings, so that other work on the machine makes no run invalid ("+key+")")
	bindFlagToKey(cmd, busyMachineFlag, key, sets)
}

// bindFlagToKey makes a flag stand for a --set. The flag overrides --set, which overrides the flag's variable.
func bindFlagToKey(cmd *cobra.Command, name, key string, sets *[]string) {
	_ = cmd.Flags().SetAnnotation(name, settingAnnotation, []string{key}) // fails only for an unknown flag
	flag := cmd.Flags().Lookup(name)
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if set := key + "=" + flag.Value.String(); sourceVariable(flag) != "" {
			*sets = slices.Insert(*sets, 0, set)
		} else if flag.Changed {
			*sets = append(*sets, set)
		}
		return run(cmd, args)
	}
}

// addJSONFormatFlag adds --json, which is short for --format json. cmd must have its RunE.
func addJSONFormatFlag(cmd *cobra.Command, format *string) {
	flags := cmd.Flags()
	run := cmd.RunE
	asJSON := flags.Bool("json", false, "the same as --format json")
	useCommandVariable(flags, cmd.Name(), "json")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch explicit := flags.Changed("format") && sourceVariable(flags.Lookup("format")) == ""; {
		case *asJSON && !explicit:
			*format = "json"
		case *asJSON && *format != "json" && sourceVariable(flags.Lookup("json")) == "":
			return exit.InvalidUsagef("--json cannot be combined with --format %q", *format)
		}
		return run(cmd, args)
	}
}
