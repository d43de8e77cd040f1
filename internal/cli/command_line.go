package cli

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/secret"
)

// commandLine is a command line that can be varied and printed. Flags from the environment are not part
// of it, since they still apply to the next command.
type commandLine struct {
	profile string
	flags   []flagValue
	names   *profile.Profile // has the names of the classes and queues, once all flags apply; may be nil
}

// flagValue is one flag of a commandLine.
type flagValue struct {
	name  string
	value string // with secrets masked

	implied string // the value of the flag if it is given without one; "" if it needs one
}

// captureCommandLine captures the explicit flags, except the output flags. The profiles identify which values
// are secrets.
func captureCommandLine(arg string, flags *pflag.FlagSet, profiles ...*profile.Profile) commandLine {
	export := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(exportFlags).addFlags(export)
	return captureWithExports(arg, flags, profiles...).filterFlags(func(name string) bool { return export.Lookup(name) == nil })
}

// captureWithExports is captureCommandLine, but keeps the flags that export metrics.
func captureWithExports(arg string, flags *pflag.FlagSet, profiles ...*profile.Profile) commandLine {
	var secrets secret.Set
	for _, p := range profiles {
		p.AddSecrets(&secrets)
	}
	c := commandLine{profile: arg, names: withCommonNames(profiles)}
	var settings []string // of flags that stand for a --set, which a suggestion may then replace
	flags.Visit(func(f *pflag.Flag) {
		if sourceVariable(f) != "" || slices.Contains([]string{"out", "json", "quiet", "verbose"}, f.Name) {
			return
		}
		if key := f.Annotations[settingAnnotation]; key != nil {
			settings = append(settings, key[0]+"="+f.Value.String())
			return
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		if rates, err := flags.GetFloat64Slice(f.Name); err == nil { // GetSlice would format 20 as 20.000000
			values = nil
			for _, rate := range rates {
				values = append(values, plainNumber(rate))
			}
		}
		for _, value := range maskFlags(&secrets, f.Name, values) {
			c.flags = append(c.flags, flagValue{name: f.Name, value: value, implied: f.NoOptDefVal})
		}
	})
	return c.withSets(settings...)
}

// withCommonNames returns the first profile if all have the same classes and queues, and otherwise nil.
func withCommonNames(profiles []*profile.Profile) *profile.Profile {
	hasOtherNames := func(p *profile.Profile) bool {
		return !slices.Equal(p.Load.ClassNames(), profiles[0].Load.ClassNames()) || !slices.Equal(p.Topology.QueueNames(), profiles[0].Topology.QueueNames())
	}
	if len(profiles) == 0 || slices.ContainsFunc(profiles, hasOtherNames) {
		return nil
	}
	return profiles[0]
}

// maskFlags returns the values of a flag with their secrets masked. It must precede the quoting for a
// shell, after which a secret with a quote is no longer recognised.
func maskFlags(secrets *secret.Set, name string, values []string) []string {
	masked := make([]string, len(values))
	for i, value := range values {
		masked[i] = secrets.Redact(maskFlag(name, value))
	}
	return masked
}

// flowEntry is an entry of a YAML flow mapping, as in --set 'service.env={PASSWORD: x}'.
var flowEntry = regexp.MustCompile(`([\w.-]+)("?:\s*)("[^"]*"|'[^']*'|[^,{}\[\]]+)`)

func maskFlag(name, value string) string {
	if key, setting, ok := strings.Cut(value, "="); ok && (name == "set" || name == "vary") {
		values := []string{setting}
		if name == "vary" {
			values = splitList(setting)
		}
		value = key + "=" + strings.Join(profile.RedactedAxes([]profile.Axis{{Key: key, Values: values}})[0].Values, ",")
	}
	if strings.Contains(value, "={") || strings.Contains(value, "=[{") {
		value = flowEntry.ReplaceAllStringFunc(value, func(entry string) string {
			parts := flowEntry.FindStringSubmatch(entry)
			return parts[1] + parts[2] + secret.Mask(parts[1], parts[3])
		})
	}
	return secret.Mask(name, value)
}

// withoutFlags returns the command line without some flags.
func (c commandLine) withoutFlags(names ...string) commandLine {
	return c.filterFlags(func(name string) bool { return !slices.Contains(names, name) })
}

// filterFlags returns the command line with the flags whose names pass a test.
func (c commandLine) filterFlags(keep func(name string) bool) commandLine {
	c.flags = slices.DeleteFunc(slices.Clone(c.flags), func(f flagValue) bool { return !keep(f.name) })
	return c
}

// withoutSets returns the command line without the --set flags of some keys.
func (c commandLine) withoutSets(keys ...string) commandLine {
	c.flags = slices.DeleteFunc(slices.Clone(c.flags), func(f flagValue) bool {
		key, _, _ := strings.Cut(f.value, "=")
		return f.name == "set" && slices.ContainsFunc(keys, func(other string) bool { return c.isSameKey(key, other) })
	})
	return c
}

func (c commandLine) isSameKey(a, b string) bool {
	return a == b || (c.names != nil && c.names.IndexedPath(a) == c.names.IndexedPath(b))
}

// withFlag returns the command line with a flag set, replacing any earlier value.
func (c commandLine) withFlag(name, value string) commandLine {
	c = c.withoutFlags(name)
	c.flags = append(c.flags, flagValue{name: name, value: value})
	return c
}

// withSets returns the command line with key=value settings, replacing earlier ones of the same keys.
func (c commandLine) withSets(settings ...string) commandLine {
	for _, setting := range settings {
		key, _, _ := strings.Cut(setting, "=")
		c = c.withoutSets(key)
		c.flags = append(c.flags, flagValue{name: "set", value: setting})
		if profile.MayRenameItems(key) {
			c.names = nil
		}
	}
	return c
}

// asSettings replaces each shortcut flag by its --set, which other commands accept, and which a
// later --set can override.
func (c commandLine) asSettings() commandLine {
	for _, s := range shortcuts {
		if i := slices.IndexFunc(c.flags, func(f flagValue) bool { return f.name == s.name }); i >= 0 {
			c = c.withoutFlags(s.name).withSets(s.path + "=" + c.flags[i].value)
		}
	}
	return c
}

// formatAs formats the command line for a subcommand, quoted for a shell.
func (c commandLine) formatAs(subcommand string) string {
	return shellCommand(append([]string{subcommand, c.profile}, c.flagWords()...)...)
}

// formatSupportedBy is formatAs for another subcommand, without the flags that it lacks.
func (c commandLine) formatSupportedBy(root *cobra.Command, name string) string {
	cmd, _, _ := root.Find([]string{name}) // name is a constant
	c.flags = slices.DeleteFunc(slices.Clone(c.flags), func(f flagValue) bool { return cmd.Flags().Lookup(f.name) == nil })
	return c.formatAs(name)
}

// flagWords returns the flags as arguments, in their shortest forms.
func (c commandLine) flagWords() (words []string) {
	for i, f := range c.flags {
		switch {
		case f.name == "set" && f.value == compare.SetBusyMachine:
			words = append(words, "--"+busyMachineFlag)
		case f.name == "set" || f.name == "vary":
			words = append(words, "--"+f.name, c.namedSetting(i))
		case f.name == "slo":
			words = append(words, "--slo", profile.WithShortNames(f.value))
		case f.implied == "":
			words = append(words, "--"+f.name, f.value)
		case f.value == f.implied:
			words = append(words, "--"+f.name)
		default: // an optional value cannot be a separate argument
			words = append(words, "--"+f.name+"="+f.value)
		}
	}
	return words
}

// namedSetting returns the i-th flag's key=value with the name of its class or queue, if the item already has that name
// when the flag applies.
func (c commandLine) namedSetting(i int) string {
	mayRename := func(f flagValue) bool {
		key, _, _ := strings.Cut(f.value, "=")
		return (f.name == "set" || f.name == "vary") && profile.MayRenameItems(key)
	}
	key, value, _ := strings.Cut(c.flags[i].value, "=")
	if c.names == nil || slices.ContainsFunc(c.flags[i:], mayRename) {
		return c.flags[i].value
	}
	return c.names.WithItemNames(key) + "=" + value
}

func shellCommand(args ...string) string {
	line := "spillway"
	for _, arg := range args {
		line += " " + profile.ShellWord(arg)
	}
	return line
}
