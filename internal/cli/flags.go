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
)

// variablePrefix starts the name of the variable that stands for a flag.
const variablePrefix = "SPILLWAY_"

// variableAnnotation marks a flag whose value came from the environment, and names the variable.
const variableAnnotation = "spillway_variable"

// environmentHelp ends the help of every verb that has flags.
const environmentHelp = `{{if .HasAvailableLocalFlags}}
Environment: every flag is also SPILLWAY_<NAME>, with _ for -, such as SPILLWAY_OUT for --out. The flag wins. Values of
repeatable flags are separated by spaces or commas.{{end}}
`

// ownVariableAnnotation marks a flag whose name means something else to another subcommand. Its value is the subcommand.
const ownVariableAnnotation = "spillway_own_variable"

// ownVariable gives a flag a variable of its own, since SPILLWAY_OUT, the directory of "run", is no file for "report" to
// write. The shared variable remains as a fallback, see sharedValueFits.
func ownVariable(flags *pflag.FlagSet, verb, name string) {
	_ = flags.SetAnnotation(name, ownVariableAnnotation, []string{verb}) // fails only for an unknown flag
	f := flags.Lookup(name)
	f.Usage += " ($" + variableOf(f) + ")"
}

// variableOf returns the variable of a flag: "max-time" is SPILLWAY_MAX_TIME.
func variableOf(f *pflag.Flag) string {
	if verb := f.Annotations[ownVariableAnnotation]; len(verb) > 0 {
		return variableNamed(verb[0] + "-" + f.Name)
	}
	return variableNamed(f.Name)
}

func variableNamed(flag string) string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// applyEnvironment sets the flags that the command line left out from their variables; an empty variable is as good as
// none. Hidden flags are between spillway and itself and have no variable; a process started with one has been told
// everything by its parent, whose environment it merely inherits.
func (a *app) applyEnvironment(cmd *cobra.Command) error {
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
		variable, text := a.lookupVariable(f)
		if text == "" {
			return
		}
		if err := setFrom(flags, f, variable, text); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", variable, err))
		}
	})
	if len(problems) > 0 {
		return usageError(errors.Join(problems...))
	}
	return nil
}

var errBadVariable = errors.New("bad value")

// setFrom gives a flag its value from the environment. The error does not repeat the value of a text flag, which could
// be a secret: texts are never refused here.
func setFrom(flags *pflag.FlagSet, f *pflag.Flag, variable, text string) error {
	values := []string{text}
	if repeatable(f) {
		values = splitList(text)
	}
	for _, value := range values {
		if err := flags.Set(f.Name, value); err != nil {
			return fmt.Errorf("%w %q; want %s", errBadVariable, value, kindWords(f.Value.Type()))
		}
	}
	return flags.SetAnnotation(f.Name, variableAnnotation, []string{variable})
}

func kindWords(kind string) string {
	switch kind {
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

func repeatable(f *pflag.Flag) bool {
	return slices.Contains([]string{"stringArray", "stringSlice", "stringToString"}, f.Value.Type())
}

const separators = ", \t\n"

// anAddress is where the next address of a list begins.
var anAddress = regexp.MustCompile(`(?:^|[, \t\n])[a-z][a-z0-9+.-]*://`)

// splitList splits at spaces and commas, but not inside brackets: "topology.tiers=[1s,2s], load.rate=5" is two. Addresses are split where
// the next one begins, since a password may hold a comma.
func splitList(text string) []string {
	if starts := anAddress.FindAllStringIndex(text, -1); len(starts) > 0 && starts[0][0] == 0 {
		var all []string
		for i, start := range starts {
			end := len(text)
			if i+1 < len(starts) {
				end = starts[i+1][0]
			}
			all = append(all, strings.Trim(text[start[0]:end], separators))
		}
		return all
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

// variableFrom returns the variable that a flag's value came from, "" for the command line.
func variableFrom(f *pflag.Flag) string {
	if names := f.Annotations[variableAnnotation]; len(names) > 0 {
		return names[0]
	}
	return ""
}

// nameVariables adds to a usage error which variables had a say: a bad value may be in one of them, where nobody looks.
func nameVariables(cmd *cobra.Command, err error) error {
	if exitCode(err) != result.ExitUsage {
		return err
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if name := variableFrom(f); name != "" {
			names = append(names, name)
		}
	})
	var e *exitError
	if len(names) == 0 || !errors.As(err, &e) || e.err == nil {
		return err
	}
	return usageError(fmt.Errorf("%w\n(set in the environment: %s)", e.err, strings.Join(names, ", ")))
}

// overrides are the settings of a command line over a profile, the weakest first.
type overrides struct {
	servers     *serverFlags  // whose addresses choose the broker where nothing else does; nil for none
	environment []profile.Set // shortcut flags that came from the environment
	sets        []string      // --set
	flags       []profile.Set // shortcut flags as written
}

// parse returns all of them in order. The broker of an address that was typed wins over one that the environment names.
func (o overrides) parse() ([]profile.Set, error) {
	sets, err := parseSets(o.sets)
	if err != nil {
		return nil, err
	}
	environment := o.environment
	if o.servers.typed("uri") {
		environment = slices.DeleteFunc(slices.Clone(environment), func(s profile.Set) bool { return s.Path == "broker" })
	}
	return slices.Concat(environment, sets, o.flags), nil
}

// durationFlag reads durations as profiles do: 90 is as good as 90s.
type durationFlag time.Duration

func durationVar(flags *pflag.FlagSet, to *time.Duration, name string, value time.Duration, usage string) {
	*to = value
	flags.Var((*durationFlag)(to), name, usage)
}

func (d *durationFlag) Set(text string) error {
	value, ok := profile.ParseDuration(text)
	if !ok {
		return errors.New("want a duration such as 90s, 1m30s, or 90 for seconds")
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
