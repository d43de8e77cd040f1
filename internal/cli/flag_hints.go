package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/profile"
	"spillway/internal/result/exit"
)

// usualFlags lists what RabbitMQ's PerfTest and other tools call a setting. They are hints, not aliases. An entry has a
// flag of spillway, a key for --set, or both.
var usualFlags = []struct{ words, flag, key string }{
	{"time", "duration", "load.duration"},
	{"rps", "rate", "load.rate"},
	{"confirm", "confirm-window", "load.confirm_window"},
	{"consumers replicas", "workers", "workers.count"},
	{"qos", "prefetch", "workers.prefetch"},
	{"threads", "concurrency", "workers.concurrency"},
	{"x producers publishers", "", "load.publishers"},
	{"L consumer-latency", "", "workers.service.mean"},
	{"R consumer-rate", "", "workers.rate_limit"},
	{"A multi-ack-every", "", "workers.ack_batch"},
	{"warmup", "", "load.warmup"},
	{"timeout", "", "workers.handler_timeout"},
	{"attempts", "", "retry.attempts"},
	{"delays backoff", "", "topology.tiers"},
	{"threshold thresholds objective sla", "slo", ""},
	{"output", "out", ""},
}

// flagError marks a flag error as a usage error, with a hint for each unknown flag among the arguments.
func (a *app) flagError(cmd *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return exit.Usage(invalidValueError(invalid))
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return exit.Usage(err)
	}

	hint := flagHint(cmd, unknown.GetSpecifiedName())
	if hint == "" {
		hint = fmt.Sprintf("see %q", cmd.CommandPath()+" --help")
	}
	for _, arg := range a.args { // pflag stops at the first
		typed, _, _ := strings.Cut(arg, "=")
		name := strings.TrimLeft(typed, "-")
		isKnown := cmd.Flags().Lookup(name) != nil || (len(name) == 1 && cmd.Flags().ShorthandLookup(name) != nil)
		if isFurtherFlag := name != typed && name != unknown.GetSpecifiedName(); isFurtherFlag && !isKnown && usualFlagHint(cmd, name) != "" {
			hint += "; for " + typed + ", " + usualFlagHint(cmd, name)
		}
	}
	return exit.Usage(fmt.Errorf("%w; %s", err, hint))
}

func invalidValueError(invalid *pflag.InvalidValueError) error {
	flag := invalid.GetFlag()
	switch _, isQuantity := flag.Value.(*quantityFlag); {
	case isQuantity:
		return fmt.Errorf("--%s: %w", flag.Name, invalid.Unwrap())
	case flag.Value.Type() == "bool":
		return fmt.Errorf("invalid argument %q for --%s; use --%s or --%s=false", invalid.GetValue(), flag.Name, flag.Name, flag.Name)
	default:
		return invalid
	}
}

// flagHint says what to use instead of an unknown flag, or returns "".
func flagHint(cmd *cobra.Command, name string) string {
	if hint := usualFlagHint(cmd, name); hint != "" {
		return hint
	}

	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	if near := profile.Suggest(name, names); near != "" {
		return "did you mean --" + near + "?"
	}
	return ""
}

// usualFlagHint is flagHint for a shortcut of run in a command without it, and for the words of usualFlags.
func usualFlagHint(cmd *cobra.Command, name string) string {
	if setting := settingFor(cmd, name); setting != "" {
		return "use " + setting
	}
	if name == "save" && slices.Contains([]string{"run", "sweep", "plan"}, cmd.Name()) {
		return `leave it out, and run the command "spillway profile set" that the answer has in its line Save`
	}
	for _, usual := range usualFlags {
		switch {
		case !slices.Contains(strings.Fields(usual.words), name):
		case cmd.Flags().Lookup(usual.flag) != nil:
			return "use --" + usual.flag
		case usual.key != "" && cmd.Flags().Lookup("set") != nil:
			return "use --set " + usual.key + "=VALUE"
		}
	}
	return ""
}
