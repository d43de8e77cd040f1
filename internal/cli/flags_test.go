package cli

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/testutil/must"
)

// executeWithEnv executes one command line in an environment, calling run instead of the command's
// RunE.
func executeWithEnv(t *testing.T, environment map[string]string, run func(*cobra.Command), args ...string) (code int, output string) {
	t.Helper()
	var out strings.Builder
	a := &app{stdout: &out, stderr: &out, getenv: func(name string) string { return environment[name] }}
	root := &cobra.Command{Use: "spillway", SilenceErrors: true, SilenceUsage: true}
	command := newRun(a)
	command.RunE = func(cmd *cobra.Command, _ []string) error { run(cmd); return nil }
	root.AddCommand(command)
	a.configureRoot(root)
	root.SetArgs(args)
	root.SetOut(&out)
	root.SetErr(&out)
	err := root.ExecuteContext(t.Context())
	if err != nil {
		out.WriteString(err.Error())
	}
	return exit.Code(err), out.String()
}

func TestEnvironment_setsEveryRunFlag(t *testing.T) {
	t.Parallel()
	environment := map[string]string{
		"SPILLWAY_RATE": "5", "SPILLWAY_URI": "amqp://u:x,y@a/, amqp://b/ amqp://c/", "SPILLWAY_MAX_TIME": "90s", "SPILLWAY_KEEP": "true",
		"SPILLWAY_LABEL": "a=1,b=2", "SPILLWAY_SET": "topology.tiers=[1s,2s], load.size=600", "SPILLWAY_OUT": "there",
		"SPILLWAY_POSTGRES": "postgres://here/", "SPILLWAY_HELP": "true",
	}
	got := map[string]string{}
	code, output := executeWithEnv(t, environment, func(cmd *cobra.Command) {
		cmd.Flags().Visit(func(f *pflag.Flag) { got[f.Name] = f.Value.String() })
	}, "run", "steady", "--out", "here")
	if code != result.ExitPass {
		t.Fatalf("exit %d with %s", code, output)
	}
	for name, want := range map[string]string{
		"rate": "5", "uri": "[\"amqp://u:x,y@a/\",amqp://b/,amqp://c/]", "max-time": "1m30s", "keep": "true",
		"set": `["topology.tiers=[1s,2s]",load.size=600]`, "out": "here", "postgres": "postgres://here/", "help": "",
	} {
		if got[name] != want {
			t.Errorf("--%s is %q, want %q", name, got[name], want)
		}
	}
	if label := got["label"]; !strings.Contains(label, "a=1") || !strings.Contains(label, "b=2") {
		t.Errorf("--label is %q, want both", label)
	}
}

func TestEnvironment_invalidVariableIsUsageError(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"SPILLWAY_KEEP":     `SPILLWAY_KEEP: invalid value "oops"; want true or false`,
		"SPILLWAY_MAX_TIME": `SPILLWAY_MAX_TIME: invalid value "oops"; want a duration such as 90s`,
		"SPILLWAY_LABEL":    `SPILLWAY_LABEL: invalid value "oops"; want key=value`,
	} {
		code, output := executeWithEnv(t, map[string]string{name: "oops"}, func(*cobra.Command) { t.Error("the command ran") }, "run", "steady")
		if code != result.ExitUsage || output != want {
			t.Errorf("%s: exit %d with %q, want %q", name, code, output, want)
		}
	}
}

func TestEnvironment_commandLineTakesPrecedence(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		environment map[string]string
		args        []string
		want        string // the settings in order, the last wins
	}{
		"a variable alone counts":           {map[string]string{"SPILLWAY_RATE": "5"}, nil, "SPILLWAY_RATE=5"},
		"the flag wins over its variable":   {map[string]string{"SPILLWAY_RATE": "5"}, []string{"-r", "6"}, "--rate 6"},
		"--set wins over a variable":        {map[string]string{"SPILLWAY_RATE": "5"}, []string{"--set", "load.rate=7"}, "SPILLWAY_RATE=5 load.rate=7"},
		"a shortcut flag wins over --set":   {nil, []string{"-r", "6", "--set", "load.rate=7"}, "load.rate=7 --rate 6"},
		"--set wins over its variable":      {map[string]string{"SPILLWAY_SET": "load.rate=9"}, []string{"--set", "load.rate=7"}, "load.rate=7"},
		"an empty variable is none":         {map[string]string{"SPILLWAY_RATE": ""}, nil, ""},
		"the variable of another is no use": {map[string]string{"SPILLWAY_RATES": "5"}, nil, ""},
	} {
		var words []string
		code, output := executeWithEnv(t, row.environment, func(cmd *cobra.Command) {
			sets, err := cmd.Flags().GetStringArray("set")
			if err != nil {
				t.Error(err)
			}
			all, err := overridesOf(cmd, sets).Settings()
			if err != nil {
				t.Error(err)
			}
			for _, s := range all {
				if s.Origin == "" {
					s.Origin = s.Path + "=" + s.Value
				}
				words = append(words, s.Origin)
			}
		}, append([]string{"run", "steady"}, row.args...)...)
		if got := strings.Join(words, " "); code != result.ExitPass || got != row.want {
			t.Errorf("%s: exit %d %s with %q, want %q", name, code, output, got, row.want)
		}
	}
}

// A supervisor inherits its parent's environment, where SPILLWAY_DETACH would make it start
// supervisors endlessly.
func TestEnvironment_ignoredWithInternalFlags(t *testing.T) {
	t.Parallel()
	set := map[string]bool{}
	command := func(args ...string) {
		a := &app{getenv: func(string) string { return "true" }}
		cmd := &cobra.Command{Use: "up", RunE: func(cmd *cobra.Command, _ []string) error { return applyEnvironment(cmd, a.getenv) }}
		cmd.Flags().Bool("detach", false, "")
		cmd.Flags().Bool("supervisor", false, "")
		must.Do(t, cmd.Flags().MarkHidden("supervisor"))
		cmd.SetArgs(args)
		must.Do(t, cmd.Execute())
		clear(set)
		cmd.Flags().Visit(func(f *pflag.Flag) { set[f.Name] = true })
	}
	if command(); !set["detach"] || set["supervisor"] {
		t.Errorf("set %v, want --detach alone", set)
	}
	if command("--supervisor"); set["detach"] {
		t.Errorf("set %v, want --supervisor alone", set)
	}
}

func TestEnvironment_invalidProfileValueNamesVariable(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"SPILLWAY_RATE": "SPILLWAY_RATE=x: load.rate: ",
		"SPILLWAY_SET":  "(set in the environment: SPILLWAY_SET)",
	} {
		err := callIn(t, map[string]string{name: "x"}, "run", "steady")
		if exit.Code(err) != result.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want a usage error with %q", name, err, want)
		}
	}
}

func TestCommandLine_usageErrorsExitTwoWithAdvice(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		args []string
		want string
	}{
		"a slip in a verb":             {[]string{"rum"}, `did you mean "run"?`},
		"a verb that is nothing alike": {[]string{"frobnicate"}, `see "spillway --help"`},
		"a slip in a verb of a group":  {[]string{"profile", "lst"}, `did you mean "list"?`},
		"no such verb in a group":      {[]string{"stack", "frobnicate"}, `see "spillway stack --help"`},
		"a slip in a flag":             {[]string{"run", "steady", "--rat", "5"}, "did you mean --rate?"},
		"a flag of run in a sweep":     {[]string{"sweep", "steady", "-q", "5"}, "use --set workers.prefetch=VALUE"},
		"the breaker in a search":      {[]string{"search", "steady", "--breaker"}, "use --set workers.breaker.enabled=true"},
		"a switch with an argument":    {[]string{"run", "steady", "--breaker", "off"}, "use --breaker or --breaker=false"},
		"a switch with another value":  {[]string{"run", "steady", "--breaker=off"}, "use --breaker or --breaker=false"},
		"an unknown short flag":        {[]string{"run", "steady", "-w"}, `see "spillway run --help"`},
		"PerfTest's flags":             {[]string{"run", "steady", "-x", "2", "--consumers", "4", "--time=5"}, "load.publishers=VALUE; for --consumers, use --workers; for --time, use --duration"},
		"a flag that is no typo":       {[]string{"search", "steady", "--save", "x"}, `see "spillway search --help"`},
		"a flag for saving":            {[]string{"plan", "steady", "--save", "x"}, "its line Save"},
		"an ambiguous rate":            {[]string{"plan", "steady", "--rate", "100/m"}, `--rate: "100/m" is ambiguous; write 100/min`},
		"a fraction as a count":        {[]string{"plan", "steady", "--backlog", "1.5"}, `--backlog: "1.5" is not a count`},
		"an unknown class":             {[]string{"run", "priority", "--slo", "rest.p99<1s"}, `--slo rest.p99<1s: thresholds.`},
		"an internal flag is not told": {[]string{"stack", "up", "--supervise"}, `see "spillway stack up --help"`},
		"a flag without its value":     {[]string{"run", "steady", "--rate"}, "flag needs an argument"},
		"a value of another type":      {[]string{"run", "steady", "--max-time", "x"}, `invalid argument "x"`},
		"an argument too many":         {[]string{"stack", "up", "x"}, `unexpected argument "x"`},
		"an argument too few":          {[]string{"run"}, "run needs a profile: a file, or a name from \"spillway profile list\". For example:\n  spillway run steady"},
		"version takes no argument":    {[]string{"version", "x"}, `unexpected argument "x"`},
		"a redrive of no queue":        {[]string{"redrive"}, "name the parking queue"},
		"a redrive into its own queue": {[]string{"redrive", "--from", "a", "--to", "a"}, "the same queue"},
		"a redrive without a rate":     {[]string{"redrive", "--from", "a", "--to", "b", "--rate", "0"}, "--rate 0"},
		"work without a run":           {[]string{"redrive", "--from", "a", "--to", "b", "--work"}, "requires a run directory"},
		"a removal of everything":      {[]string{"redrive", "--from", "a", "--remove"}, "--remove deletes permanently; select the messages"},
		"a removal to another queue":   {[]string{"redrive", "--from", "a", "--to", "b", "--remove", "--id", "x"}, "--remove cannot be combined with --to"},
		"a queue on another broker":    {[]string{"init", "--queue", "a", "--uri", "nats://" + closedAddress(t)}, "can read queue definitions from RabbitMQ only"},
		"a redrive of no run":          {[]string{"redrive", "/none"}, "no such file"},
		"a removal of an empty id":     {[]string{"redrive", "--from", "a", "--remove", "--id", "x", "--id", ""}, "every message without an id"},
		"a redrive of an unnamed file": {[]string{"redrive", "--from", "a", "--to", "b", "--ids", ""}, "--ids is empty"},
		"a redrive of an unnamed run":  {[]string{"redrive", "--from", "a", "--to", "b", "--run", ""}, "--run is empty"},
		"a redrive of no ids":          {[]string{"redrive", "--from", "a", "--to", "b", "--ids", "/dev/null"}, "would select every message"},
		"no profile to check":          {[]string{"profile", "validate"}, "profile validate needs a profile"},
		"two profiles to show":         {[]string{"profile", "show", "steady", "outage"}, `unexpected argument "outage"; usage: spillway profile show NAME`},
		"no such profile":              {[]string{"profile", "show", "none"}, `"none" is neither a file nor a built-in profile`},
		"a setting of no path":         {[]string{"profile", "show", "steady", "--set", "5"}, `--set "5": want path=value`},
		"a setting in vain":            {[]string{"profile", "show", "steady", "--set", "load.rat=5"}, `did you mean "rate"?`},
		"a source that does not exist": {[]string{"stack", "up", "--source", "moon"}, `--source "moon": want root, host or compose`},
		"a time to live below zero":    {[]string{"stack", "up", "--ttl", "-1s"}, "--ttl -1s: want 0 or more"},
		"nodes of none that has some":  {[]string{"stack", "up", "--nodes", "3", "--services", "sqs"}, "--nodes 3: sqs cannot be clustered"},
		"no such service":              {[]string{"stack", "up", "--services", "postgres,pigeon"}, `--services "pigeon"`},
	} {
		code, out, errs := runCommand(t, "", row.args...)
		if code != result.ExitUsage || out != "" || !strings.Contains(errs, row.want) {
			t.Errorf("%s: exit %d with %q and %q, want %d with %q", name, code, out, errs, result.ExitUsage, row.want)
		}
	}
}

func TestHelp_printedByBareParentCommand(t *testing.T) {
	t.Parallel()
	for parent, want := range map[string]string{"": "Run benchmarks:\n  drill ", "stack": "Commands:\n  down ", "profile": "Commands:\n  keys ", "help stack": "Commands:\n  down "} {
		group := strings.Fields(parent)
		if code, out, _ := runCommand(t, "", group...); code != result.ExitPass || !strings.Contains(out, want) {
			t.Errorf("%v: exit %d with %q, want the help", group, code, out)
		}
	}
}

func TestHelp_mentionsEnvironmentAndHidesInternalFlags(t *testing.T) {
	t.Parallel()
	code, out, _ := runCommand(t, "", "stack", "up", "--help")
	if code != result.ExitPass || !strings.Contains(out, "Every flag can also be set as SPILLWAY_<NAME>") || strings.Contains(out, "--supervisor") {
		t.Errorf("exit %d with\n%s", code, out)
	}
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"run", ""}, {"profile", "show", ""}, {"profile", "validate", ""}, {"doctor", "--profile", ""}} {
		code, out, _ := runCommand(t, "", append([]string{"__complete"}, args...)...)
		if code != result.ExitPass || !slices.Contains(strings.Split(out, "\n"), "outage-breaker") {
			t.Errorf("%v: exit %d with %q, want the profiles", args, code, out)
		}
	}
	if code, out, _ := runCommand(t, "", "completion", "bash"); code != result.ExitPass || !strings.Contains(out, "__start_spillway") {
		t.Errorf("exit %d with %d bytes, want a script", code, len(out))
	}
}

func TestEnvironment_perCommandVariables(t *testing.T) {
	t.Parallel()
	environment := map[string]string{"SPILLWAY_OUT": "a-folder", "SPILLWAY_JSON": "true", "SPILLWAY_FROM": "a-queue", "SPILLWAY_REPORT_OUT": "a-file"}
	a := &app{stdout: t.Output(), stderr: t.Output(), getenv: func(name string) string { return environment[name] }}
	for flag, want := range map[string]string{"report out": "a-file", "run out": "a-folder", "drill json": "", "search json": "true", "plan from": "[]", "redrive from": "a-queue"} {
		command, name, _ := strings.Cut(flag, " ")
		cmd, _, err := a.newRoot().Find([]string{command})
		must.Do(t, err)
		if err := applyEnvironment(cmd, a.getenv); err != nil {
			t.Errorf("%s: %v", flag, err)
		}
		if got := cmd.Flags().Lookup(name).Value.String(); got != want {
			t.Errorf("%s is %q, want %q", flag, got, want)
		}
	}
}

func TestFlags_parseDurationAndLabel(t *testing.T) {
	t.Parallel()
	var wait time.Duration
	var labels map[string]string
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	durationVar(flags, &wait, "wait", time.Second, "")
	flags.Var((*labelFlag)(&labels), "label", "")
	must.Do(t, flags.Parse([]string{"--wait", "90", "--label", `note=say "hi"`, "--label", "a=b, c"}))
	if want := map[string]string{"note": `say "hi"`, "a": "b, c"}; wait != 90*time.Second || !maps.Equal(labels, want) {
		t.Errorf("%v and %q, want 90s and %q", wait, labels, want)
	}
}
