package cli

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/input/secret"
	"spillway/internal/loader"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// commandLine is a command line that can be varied and printed. Flags from the environment are not part
// of it, since they still apply to the next command.
type commandLine struct {
	profile string
	flags   [][2]string // name and value, with secrets masked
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
	r := commandLine{profile: arg}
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
			r.flags = append(r.flags, [2]string{f.Name, value})
		}
	})
	return r.withSets(settings...)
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
	if strings.Contains(value, "={") || strings.Contains(value, "=[{") {
		value = flowEntry.ReplaceAllStringFunc(value, func(entry string) string {
			parts := flowEntry.FindStringSubmatch(entry)
			return parts[1] + parts[2] + secret.Mask(parts[1], parts[3])
		})
	}
	if key, setting, ok := strings.Cut(value, "="); ok && (name == "set" || name == "vary") {
		value = key + "=" + profile.RedactedAxes([]profile.Axis{{Key: key, Values: []string{setting}}})[0].Values[0]
	}
	return secret.Mask(name, value)
}

// withoutFlags returns the command line without some flags.
func (r commandLine) withoutFlags(names ...string) commandLine {
	return r.filterFlags(func(name string) bool { return !slices.Contains(names, name) })
}

// filterFlags returns the command line with the flags whose names pass a test.
func (r commandLine) filterFlags(keep func(name string) bool) commandLine {
	r.flags = slices.DeleteFunc(slices.Clone(r.flags), func(f [2]string) bool { return !keep(f[0]) })
	return r
}

// withoutSets returns the command line without the --set flags of some keys.
func (r commandLine) withoutSets(keys ...string) commandLine {
	r.flags = slices.DeleteFunc(slices.Clone(r.flags), func(f [2]string) bool {
		key, _, _ := strings.Cut(f[1], "=")
		return f[0] == "set" && slices.Contains(keys, key)
	})
	return r
}

// withFlag returns the command line with a flag set, replacing any earlier value.
func (r commandLine) withFlag(name, value string) commandLine {
	r = r.withoutFlags(name)
	r.flags = append(r.flags, [2]string{name, value})
	return r
}

// withSets returns the command line with key=value settings, replacing earlier ones of the same keys.
func (r commandLine) withSets(settings ...string) commandLine {
	for _, setting := range settings {
		key, _, _ := strings.Cut(setting, "=")
		r = r.withoutSets(key)
		r.flags = append(r.flags, [2]string{"set", setting})
	}
	return r
}

// formatAs formats the command line for a subcommand, quoted for a shell.
func (r commandLine) formatAs(subcommand string) string {
	return shellCommand(append([]string{subcommand, r.profile}, r.flagWords()...)...)
}

// flagWords returns the flags as arguments.
func (r commandLine) flagWords() (words []string) {
	for _, f := range r.flags {
		if f[1] == "true" || f[1] == "false" { // a boolean takes no separate value
			words = append(words, "--"+f[0]+"="+f[1])
		} else {
			words = append(words, "--"+f[0], f[1])
		}
	}
	return words
}

func shellCommand(args ...string) string {
	line := "spillway"
	for _, arg := range args {
		line += " " + profile.ShellWord(arg)
	}
	return line
}

// suggestAfterSearch returns the commands to suggest after a search. For an incomplete search, that is the
// command to resume it.
func suggestAfterSearch(s *search.Series, r commandLine, f *searchFlags, complete bool) []series.Next {
	last := s.Searches[len(s.Searches)-1]
	if s.BrokenDir != "" {
		return []series.Next{{Why: "Inspect the run that broke a guarantee", Command: shellCommand("report", s.BrokenDir)}}
	}
	if s.TooBusy() {
		return []series.Next{
			{Why: acceptNoise, Command: r.withSets(compare.SetBusyMachine).formatAs("search")},
			{Why: "Or continue when the machine is less busy", Command: r.withFlag("out", s.Dir).formatAs("search")},
		}
	}
	if !complete || len(last.Probes) == 0 {
		return []series.Next{{Why: "Continue the search", Command: r.withFlag("out", s.Dir).formatAs("search")}}
	}
	if r.profile == loader.Stdin { // standard input cannot be read again, but each run has a copy of the profile
		r.profile = filepath.Join(s.Dir, last.Probes[0].Dir, result.FileProfile)
	}
	next := suggestFurtherSearch(last, r, f)
	p := last.ProfileFor(last.First)
	if low, _ := last.Answer(); low > 0 && f.goal == forRate && p.Broker == profile.BrokerRabbitMQ && !p.Service.Configured() {
		args := []string{"plan", "--from", s.Dir, "--rate", plainNumber(last.Clamp(2 * low))}
		for _, slo := range f.slos {
			args = append(args, "--slo", slo)
		}
		next = append(next, series.Next{Why: "Size the system for twice this rate, or for your own", Command: shellCommand(args...)})
	}
	if len(next) > 0 {
		return next
	}
	_, high := last.Answer()
	failed := max(0, slices.IndexFunc(last.Probes, func(p search.Probe) bool { return p.Value == high && !p.Holds }))
	return []series.Next{{Why: "Inspect the run at " + last.ValueText(last.Probes[failed].Value), Command: shellCommand("report", filepath.Join(s.Dir, last.Probes[failed].Dir))}}
}

// suggestFurtherSearch returns a search that may get further than this one, if there is any.
func suggestFurtherSearch(finished *search.Search, r commandLine, f *searchFlags) []series.Next {
	low, high := finished.Answer()
	b, _ := finished.Bottleneck()
	var why string
	switch unbounded := result.Number(high) == nil; {
	case finished.LongerRuns() > 0:
		why = "Test lower rates with longer runs"
		r = r.withSets("load.duration=" + finished.LongerRuns().String())
	case unbounded && f.goal == forOutage:
		why = "Test longer outages"
		r = r.withFlag("longest", (2 * f.longest).String())
	case unbounded:
		why = "Test higher rates"
		r = r.withSets("load.rate=" + plainNumber(finished.Clamp(2*low)))
	case b != nil && len(b.Set) > 0:
		why = "Search again with the advised setting"
		r = r.withSets(b.Set...)
		if f.goal == forRate {
			r = r.withSets("load.rate=" + plainNumber(high))
		}
	default:
		return nil
	}
	return []series.Next{{Why: why, Command: r.formatAs("search")}}
}
