package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"spillway/internal/report/document"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Layout of the help, in columns.
const (
	helpWidth  = 100
	flagColumn = 34 // where the descriptions of flags start

	// maxSyntaxWidth leaves two spaces on each side of a flag. A longer one gets a line of its own.
	maxSyntaxWidth = flagColumn - 4
)

// environmentHelp ends the help of every command that has flags.
const environmentHelp = `Every flag can also be set as SPILLWAY_<NAME>, with _ for -, such as SPILLWAY_OUT for --out. The
command line takes precedence. Separate the values of a repeatable flag with spaces or commas.
A flag that names its own variable uses that one.`

// flagGroup is a section of a command's help. names are separated by spaces, in display order.
type flagGroup struct{ title, names string }

// commandFlagGroups groups the flags of each command that has many. In the help, sharedFlagGroups
// come after these.
var commandFlagGroups = map[string][]flagGroup{
	"spillway run": {
		{"Load", "broker rate duration size confirm-window workers prefetch concurrency breaker set slo busy-machine max-time"},
		{"Output", "out json strict keep quiet verbose ui upload"},
		{"Tracing and profiling", "otlp otlp-every observers cpuprofile"},
	},
	"spillway drill": {
		{"Drills", "list all only random seed again parallel broker rate set busy-machine"},
		{"Output", "out json markdown junit strict keep quiet verbose"},
	},
	"spillway init": {{"Service", "queue broker framework message request running uri management allow-host"}},
	"spillway join": {{"Instance", "role name join-timeout"}},
	"spillway search": {
		{"Search", "for slo fault longest rate max-rate rates set busy-machine stop-early"},
		{"Output", "out json quiet verbose"},
	},
	"spillway sweep": {
		{"Sweep", "vary rate max-rate set slo busy-machine repeat sample seed pairs stop-early budget"},
		{"Output", "out json quiet verbose"},
	},
	"spillway plan": {
		{"Input", "from set busy-machine check scenario predict"},
		{"Load and objectives", "rate size peak peak-for day traffic outage outage-of outage-class outage-calls backlog within spare slo"},
		{"Capacity", "max-connections start-time brokers queues disk memory"},
		{"Runs", "verify verify-for max-rate"},
		{"Output", "out markdown junit json quiet verbose"},
	},
	"spillway compare": {
		{"Comparison", "metric paired"},
		{"Run", "run rate set busy-machine pairs max-time"},
		{"Output", "out json quiet"},
	},
	"spillway gate": {
		{"Baseline", "base baseline accept valid-days"},
		{"Run", "rate max-rate set busy-machine drills parallel pairs max-time stop-early results against more-to-come"},
		{"Criteria", "metric min-effect min-counted-effect min-tail-effect min-wait-effect max-noise own-cost undecided"},
		{"Output", "out json markdown junit bench csv quiet verbose"},
	},
	"spillway doctor": {{"Checks", "profile set clean run json"}},
	"spillway redrive": {
		{"Queues", "from to vhost"},
		{"Filters", "type error-class id ids id-at run older-than younger-than"},
		{"Redrive", "rate limit stop-share routing-key drop-user-id allow-discard work remove dry-run show-body json"},
	},
}

// sharedFlagGroups have the same meaning in every command that has them.
var sharedFlagGroups = []flagGroup{
	{"Server", "uri postgres management allow-host source root"},
	{"Login and TLS", "username password-file credentials tls-ca tls-cert tls-key tls-server-name"},
	{"Metrics", "label metrics-addr remote-write remote-write-interval grafana"},
	{"Multi-instance", "load-instances work-instances listen join-timeout"},
}

// flagSection is a flagGroup resolved for one command.
type flagSection struct {
	heading string
	flags   []*pflag.Flag
	shared  bool // from sharedFlagGroups
}

// flagSections returns the visible flags of cmd by section. A flag appears in the first group that
// names it. Ungrouped flags come last.
func flagSections(cmd *cobra.Command) (sections []flagSection) {
	var rest []*pflag.Flag
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			rest = append(rest, f)
		}
	})
	commandGroups, grouped := commandFlagGroups[cmd.CommandPath()]
	if !grouped {
		return []flagSection{{heading: "Flags", flags: rest}}
	}
	for i, group := range slices.Concat(commandGroups, sharedFlagGroups) {
		section := flagSection{heading: group.title + " flags", shared: i >= len(commandGroups)}
		for name := range strings.FieldsSeq(group.names) {
			if index := slices.Index(rest, cmd.Flags().Lookup(name)); index >= 0 {
				section.flags = append(section.flags, rest[index])
				rest = slices.Delete(rest, index, index+1)
			}
		}
		sections = append(sections, section)
	}
	return append(sections, flagSection{heading: "Other flags", flags: rest})
}

// addCommandGroup adds commands that the help of parent lists under one title.
func addCommandGroup(parent *cobra.Command, title string, commands ...*cobra.Command) {
	parent.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	parent.AddCommand(commands...)
}

// printUsage prints the part of the help that follows the description. It replaces cobra's
// template, which can neither group nor wrap flags.
func printUsage(cmd *cobra.Command) error {
	var b strings.Builder
	fmt.Fprintf(&b, "Usage:\n  %s\n", usageLine(cmd))
	if cmd.HasExample() {
		fmt.Fprintf(&b, "\nExamples:\n%s\n", cmd.Example)
	}
	if cmd.HasAvailableSubCommands() {
		writeCommands(&b, cmd)
	} else {
		writeFlags(&b, cmd)
	}
	_, err := io.WriteString(cmd.OutOrStderr(), b.String())
	return err
}

func usageLine(cmd *cobra.Command) string {
	if cmd.HasAvailableSubCommands() {
		return cmd.CommandPath() + " COMMAND"
	}
	return cmd.UseLine()
}

func writeCommands(b *strings.Builder, parent *cobra.Command) {
	ungrouped := &cobra.Group{Title: "Commands"}
	if len(parent.Groups()) > 0 {
		ungrouped.Title = "Other commands"
	}
	for _, group := range append(slices.Clone(parent.Groups()), ungrouped) {
		fmt.Fprintf(b, "\n%s:\n", group.Title)
		for _, cmd := range parent.Commands() {
			if cmd.GroupID == group.ID && !cmd.Hidden {
				fmt.Fprintf(b, "  %-*s %s\n", cmd.NamePadding(), cmd.Name(), cmd.Short)
			}
		}
	}
	fmt.Fprintf(b, "\nRun \"%s --help\" for the details of a command.\n", usageLine(parent))
}

func writeFlags(b *strings.Builder, cmd *cobra.Command) {
	count := 0
	for _, section := range flagSections(cmd) {
		if len(section.flags) > 0 {
			fmt.Fprintf(b, "\n%s:\n", section.heading)
		}
		for _, f := range section.flags {
			count++
			syntax := flagSyntax(f)
			if f.Shorthand == "" {
				syntax = "    " + syntax
			}
			if len(syntax) > maxSyntaxWidth {
				fmt.Fprintf(b, "  %s\n", syntax)
				syntax = ""
			}
			for _, line := range document.Wrap(flagDescription(f), helpWidth-flagColumn, 0) {
				fmt.Fprintf(b, "  %-*s %s\n", flagColumn-3, syntax, line)
				syntax = ""
			}
		}
	}
	if count > 1 { // --help has no variable
		fmt.Fprintf(b, "\n%s\n", environmentHelp)
	}
}

// flagSyntax returns how a flag is written, such as "-o, --out directory". The name of the value is
// the word in backquotes in the flag's usage, or else its type.
func flagSyntax(f *pflag.Flag) string {
	syntax := "--" + f.Name
	if f.Shorthand != "" {
		syntax = "-" + f.Shorthand + ", " + syntax
	}
	switch value, _ := pflag.UnquoteUsage(f); {
	case value == "":
		return syntax
	case f.NoOptDefVal != "":
		return syntax + "[=" + value + "]"
	default:
		return syntax + " " + value
	}
}

// flagDescription returns the usage of a flag, with its default unless that is a zero value.
func flagDescription(f *pflag.Flag) string {
	_, usage := pflag.UnquoteUsage(f)
	if slices.Contains([]string{"", "0", "false", "[]"}, f.DefValue) {
		return usage
	}
	return usage + " (default " + f.DefValue + ")"
}
