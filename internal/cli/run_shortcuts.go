package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"spillway/internal/loader"
	"spillway/internal/profile"
)

// breakerFlag is the only shortcut that takes no value.
const breakerFlag = "breaker"

// shortcuts are the flags that set a profile key. Their letters follow RabbitMQ's own tools.
var shortcuts = []struct{ name, short, path, usage string }{
	{"broker", "", "broker", "broker `name`: rabbitmq, jetstream, kafka or sqs; defaults to that of --uri"},
	{"rate", "r", "load.rate", "total offered `rate`, in messages per second"},
	{"duration", "z", "load.duration", "`duration` of the measured load, such as 30s"},
	{"size", "s", "load.size", "body size in `bytes`"},
	{"confirm-window", "c", "load.confirm_window", "maximum `number` of unconfirmed messages per publisher"},
	{"workers", "y", "workers.count", "`number` of workers, each with its own connection"},
	{"prefetch", "q", "workers.prefetch", "maximum `number` of unacked deliveries per worker"},
	{"concurrency", "", "workers.concurrency", "`number` of concurrent handlers per worker, at most the prefetch"},
	{breakerFlag, "", "workers.breaker.enabled", "enable the circuit breaker, or with --breaker=false disable it"},
}

func addShortcutFlags(cmd *cobra.Command) {
	for _, s := range shortcuts {
		if usage := s.usage + " (" + s.path + ")"; s.name == breakerFlag {
			cmd.Flags().Bool(s.name, false, usage)
		} else {
			cmd.Flags().StringP(s.name, s.short, "", usage)
		}
	}
}

// overridesOf returns the profile overrides. Shortcut flags override --set, which overrides the
// environment.
func overridesOf(cmd *cobra.Command, sets []string) loader.Overrides {
	o := loader.Overrides{Sets: sets, Shortcuts: map[string]string{}}
	for _, s := range shortcuts {
		o.Shortcuts[s.path] = s.name
		flag := cmd.Flags().Lookup(s.name)
		value := flag.Value.String()
		switch variable := sourceVariable(flag); {
		case variable != "":
			o.Environment = append(o.Environment, profile.Set{Path: s.path, Value: value, Origin: variable + "=" + value})
		case flag.Changed && s.name == breakerFlag:
			o.Flags = append(o.Flags, profile.Set{Path: s.path, Value: value, Origin: strings.TrimSuffix("--"+s.name+"="+value, "=true")})
		case flag.Changed:
			o.Flags = append(o.Flags, profile.Set{Path: s.path, Value: value, Origin: "--" + s.name + " " + value})
		}
	}
	return o
}

// warnIgnoredShortcuts warns of flags for the built-in workers in a run of a user's service. Validation
// has refused all values but the defaults.
func (a *app) warnIgnoredShortcuts(o loader.Overrides, p *profile.Profile) {
	for _, s := range o.Flags {
		if p.Service.Configured() && loader.IsAtOrBelow(s.Path, "workers") {
			a.warn("%s has no effect: it applies only to spillway's own workers; configure your service through service.env", s.Origin)
		}
	}
}

// settingFor returns the --set that stands for a shortcut of run in a command without it, or "".
func settingFor(cmd *cobra.Command, flag string) string {
	for _, s := range shortcuts {
		switch {
		case (flag != s.name && flag != s.short) || cmd.Flags().Lookup("set") == nil:
		case s.name == breakerFlag:
			return "--set " + s.path + "=true"
		default:
			return "--set " + s.path + "=VALUE"
		}
	}
	return ""
}
