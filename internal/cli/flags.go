package cli

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
)

// variablePrefix starts the name of each flag's environment variable.
const variablePrefix = "SPILLWAY_"

// variableAnnotation marks a flag whose value came from the environment, and names the variable.
const variableAnnotation = "spillway_variable"

// commandVariableAnnotation marks a flag that has a command-specific variable, because its name has
// another meaning in another command. The annotation's value is the command's name.
const commandVariableAnnotation = "spillway_own_variable"

// useCommandVariable gives a flag a command-specific variable, such as SPILLWAY_REPORT_OUT. The shared
// SPILLWAY_OUT is a directory for "run", so "report" must not write a file there.
func useCommandVariable(flags *pflag.FlagSet, command, name string) {
	_ = flags.SetAnnotation(name, commandVariableAnnotation, []string{command}) // fails only for an unknown flag
	f := flags.Lookup(name)
	f.Usage += " ($" + variableOf(f) + ")"
}

const wholeVariableAnnotation = "spillway-whole-variable"

// keepVariableWhole makes the variable of a repeatable flag one value, which may have spaces and commas.
func keepVariableWhole(flags *pflag.FlagSet, name string) {
	_ = flags.SetAnnotation(name, wholeVariableAnnotation, []string{"true"}) // fails only for an unknown flag
}

// addJSONFlag adds --json to a command that was released without it.
func addJSONFlag(cmd *cobra.Command, command string, asJSON *bool, usage string) {
	cmd.Flags().BoolVar(asJSON, "json", false, usage)
	useCommandVariable(cmd.Flags(), command, "json")
}

// variableOf returns the name of the environment variable that can set a flag: SPILLWAY_MAX_TIME
// for "max-time".
func variableOf(f *pflag.Flag) string {
	if command := f.Annotations[commandVariableAnnotation]; len(command) > 0 {
		return toVariableName(command[0] + "-" + f.Name)
	}
	return toVariableName(f.Name)
}

func toVariableName(flag string) string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// applyEnvironment sets the flags that are not on the command line from their variables. An empty
// variable counts as unset.
//
// Hidden flags are internal and have no variable. A process with a hidden flag was started by
// another spillway process, which passes every setting as a flag, so it ignores the variables that
// it inherited.
func applyEnvironment(cmd *cobra.Command, getenv func(string) string) error {
	var problems []error
	flags := cmd.Flags()
	internal := false
	flags.Visit(func(f *pflag.Flag) { internal = internal || f.Hidden })
	if internal {
		return nil
	}
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Changed || f.Hidden || f.Name == "help" {
			return
		}
		variable := variableOf(f)
		text := getenv(variable)
		if text == "" {
			return
		}
		if err := setFromVariable(flags, f, variable, text); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", variable, err))
		}
	})
	if len(problems) > 0 {
		return exit.Usage(errors.Join(problems...))
	}
	return nil
}

var errBadVariable = errors.New("invalid value")

// setFromVariable sets a flag from the environment. The error quotes the value, but cannot leak a
// secret: secrets go into string flags, which reject no value.
func setFromVariable(flags *pflag.FlagSet, f *pflag.Flag, variable, text string) error {
	values := []string{text}
	if isRepeatable(f) && f.Annotations[wholeVariableAnnotation] == nil {
		values = splitList(text)
	}
	for _, value := range values {
		if err := flags.Set(f.Name, value); err != nil {
			return fmt.Errorf("%w %q; want %s", errBadVariable, value, describeType(f.Value))
		}
	}
	return flags.SetAnnotation(f.Name, variableAnnotation, []string{variable})
}

func describeType(value pflag.Value) string {
	if f, isQuantity := value.(*quantityFlag); isQuantity {
		return f.quantity.Examples()
	}
	switch kind := value.Type(); kind {
	case "bool":
		return "true or false"
	case "duration":
		return "a duration such as 90s"
	case "stringToString":
		return "key=value"
	default:
		return kind
	}
}

func isRepeatable(f *pflag.Flag) bool {
	return slices.Contains([]string{"stringArray", "stringSlice", "stringToString"}, f.Value.Type())
}

const separators = ", \t\n"

// uriStart matches the start of the next URI in a list.
var uriStart = regexp.MustCompile(`(?:^|[, \t\n])[a-z][a-z0-9+.-]*://`)

// splitList splits at spaces and commas, except inside brackets: "topology.tiers=[1s,2s],
// load.rate=5" has two items. A list of URIs is split only where the next URI starts, since a
// password may contain a comma.
func splitList(text string) []string {
	if starts := uriStart.FindAllStringIndex(text, -1); len(starts) > 0 && starts[0][0] == 0 {
		var items []string
		for i, start := range starts {
			end := len(text)
			if i+1 < len(starts) {
				end = starts[i+1][0]
			}
			items = append(items, strings.Trim(text[start[0]:end], separators))
		}
		return items
	}
	depth := 0
	return strings.FieldsFunc(text, func(r rune) bool {
		switch r {
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		}
		return depth <= 0 && strings.ContainsRune(separators, r)
	})
}

// sourceVariable returns the variable that set a flag, or "" if none did.
func sourceVariable(f *pflag.Flag) string {
	if names := f.Annotations[variableAnnotation]; len(names) > 0 {
		return names[0]
	}
	return ""
}

// mentionVariables appends to a usage error the variables that set flags, since a bad value there is
// easy to overlook.
func mentionVariables(cmd *cobra.Command, err error) error {
	if exit.Code(err) != result.ExitUsage {
		return err
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if name := sourceVariable(f); name != "" {
			names = append(names, name)
		}
	})
	var e *exit.Error
	if len(names) == 0 || !errors.As(err, &e) || e.Err == nil {
		return err
	}
	return exit.Usage(fmt.Errorf("%w\n(set in the environment: %s)", e.Err, strings.Join(names, ", ")))
}

// durationFlag parses durations as profiles do: 90 means 90s.
type durationFlag time.Duration

func durationVar(flags *pflag.FlagSet, to *time.Duration, name string, value time.Duration, usage string) {
	*to = value
	flags.Var((*durationFlag)(to), name, usage)
}

func (d *durationFlag) Set(text string) error {
	value, ok := profile.ParseDuration(text)
	if !ok {
		return errors.New("want " + profile.DurationExamples)
	}
	*d = durationFlag(value)
	return nil
}

func (*durationFlag) Type() string { return "duration" }

// String implements pflag.Value. A default of "0" is not shown in the help.
func (d *durationFlag) String() string {
	if *d == 0 {
		return "0"
	}
	return time.Duration(*d).String()
}

func addVerboseFlag(cmd *cobra.Command, verbose *bool) {
	cmd.Flags().BoolVar(verbose, "verbose", false, "print all details, not only the answer that fits a screen, and where the wall time went")
}
