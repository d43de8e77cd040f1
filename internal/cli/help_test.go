package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// allCommands returns the root and its visible descendants, built with an empty environment.
func allCommands(t *testing.T) (all []*cobra.Command) {
	t.Helper()
	a := &app{stdout: t.Output(), stderr: t.Output(), getenv: func(string) string { return "" }}
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		all = append(all, cmd)
		for _, child := range cmd.Commands() {
			if child.IsAvailableCommand() && cmd.Name() != "completion" { // cobra writes the help of the shells
				walk(child)
			}
		}
	}
	walk(a.newRoot())
	return all
}

func TestHelp_fitsTheWidth(t *testing.T) {
	t.Parallel()
	for _, cmd := range allCommands(t) {
		code, out, _ := runCommand(t, "", append(strings.Fields(cmd.CommandPath())[1:], "--help")...)
		if code != result.ExitPass || !strings.Contains(out, "Usage:\n  "+cmd.CommandPath()) {
			t.Errorf("%s: exit %d with %q, want the help", cmd.CommandPath(), code, out)
		}
		for line := range strings.SplitSeq(out, "\n") {
			if n := utf8.RuneCountInString(line); n > helpWidth {
				t.Errorf("%s: a line has %d columns, want at most %d: %s", cmd.CommandPath(), n, helpWidth, line)
			}
		}
	}
}

func TestHelp_separatesFlagsFromTheirDescriptions(t *testing.T) {
	t.Parallel()
	for _, cmd := range allCommands(t) {
		if cmd.HasAvailableSubCommands() {
			continue
		}

		_, out, _ := runCommand(t, "", append(strings.Fields(cmd.CommandPath())[1:], "--help")...)
		for _, section := range flagSections(cmd) {
			for _, f := range section.flags {
				if syntax := flagSyntax(f); !strings.Contains(out, syntax+"  ") && !strings.Contains(out, syntax+"\n") {
					t.Errorf("%s: want two spaces or a new line after %s", cmd.CommandPath(), syntax)
				}
			}
		}
	}
}

func TestFlagGroups_matchTheFlags(t *testing.T) {
	t.Parallel()
	const maxUngrouped = 10
	grouped := 0
	for _, cmd := range allCommands(t) {
		groups, limit := commandFlagGroups[cmd.CommandPath()], maxUngrouped
		if groups != nil {
			grouped, limit = grouped+1, 0
		}
		sections := flagSections(cmd)
		if rest := sections[len(sections)-1].flags; len(rest) > limit {
			t.Errorf("%s has %d ungrouped flags, such as --%s; add them to commandFlagGroups", cmd.CommandPath(), len(rest), rest[0].Name)
		}
		for _, group := range groups {
			for name := range strings.FieldsSeq(group.names) {
				if cmd.Flags().Lookup(name) == nil {
					t.Errorf("%s has no flag --%s, which group %q names", cmd.CommandPath(), name, group.title)
				}
			}
		}
	}
	if grouped != len(commandFlagGroups) {
		t.Errorf("%d of the %d commands in commandFlagGroups exist", grouped, len(commandFlagGroups))
	}
}

func TestMan_createsTheDirectory(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "share", "man1")
	if code, _, errs := runCommand(t, "", "man", dir); code != result.ExitPass {
		t.Fatalf("exit %d: %s", code, errs)
	}
	page := must.Get(os.ReadFile(filepath.Join(dir, "spillway-run.1")))(t)
	wantAll(t, string(page), "results/<run-id>", "\n  3    a threshold was missed\n")
}

func TestCommandsPageIsTheCommittedOne(t *testing.T) {
	t.Parallel()
	const path = "../../docs/reference/commands.md"
	page := commandsPage(t)
	if golden.IsUpdating() {
		must.Do(t, os.WriteFile(path, []byte(page), 0o644))
	}
	if string(must.Get(os.ReadFile(path))(t)) != page {
		t.Errorf("docs/reference/commands.md is out of date; run: go test ./internal/cli -run %s -update", t.Name())
	}
}

// commandsPage renders the help of all commands as Markdown. The shared flags appear once, as "run"
// has them.
func commandsPage(t *testing.T) string {
	t.Helper()
	all := allCommands(t)
	root, commands := all[0], all[1:]
	run := commands[slices.IndexFunc(commands, func(c *cobra.Command) bool { return c.Name() == "run" })]
	shared := slices.DeleteFunc(flagSections(run), func(s flagSection) bool { return !s.shared })

	var b strings.Builder
	b.WriteString("# Commands\n\n<!-- Generated from the help: go test ./internal/cli -run TestCommandsPageIsTheCommittedOne -update -->\n")
	writeDescription(&b, root.Long)
	b.WriteString("\nSee also the [shared flags](#shared-flags) and the [environment variables](#environment-variables).\n")
	for _, group := range append(root.Groups(), &cobra.Group{Title: "Other commands"}) {
		fmt.Fprintf(&b, "\n| %s | |\n|---|---|\n", group.Title)
		for _, cmd := range commands {
			if cmd.Parent() == root && cmd.GroupID == group.ID {
				fmt.Fprintf(&b, "| [`%s`](#%s) | %s |\n", cmd.Name(), anchor(cmd.CommandPath()), cmd.Short)
			}
		}
	}
	for _, cmd := range commands {
		writeCommandSection(t, &b, cmd, shared)
	}
	b.WriteString("\n## Shared flags\n")
	for _, section := range shared {
		fmt.Fprintf(&b, "\n### %s\n\n| Flag | Description |\n|---|---|\n%s", section.heading, strings.Join(flagRows(section), ""))
	}
	writeVariables(&b, commands)
	return b.String()
}

// otherVariables are the environment variables that do not follow from the name of a flag.
var otherVariables = []struct{ names, meaning string }{
	{"SPILLWAY_PASSWORD", "password of the broker, unless `--password-file` is set"},
	{"SPILLWAY_RABBITMQ SPILLWAY_JETSTREAM SPILLWAY_KAFKA SPILLWAY_SQS", "addresses of that broker, used if `SPILLWAY_URI` is unset or belongs to another broker"},
	{tokenVariable, "shared secret of a multi-instance run, at least 32 characters"},
	{remoteWritePrefix + "USERNAME _PASSWORD _TOKEN _TENANT", "credentials for `--remote-write`; append `_FILE` to read the value from a file"},
	{"OTEL_EXPORTER_OTLP_HEADERS OTEL_EXPORTER_OTLP_TRACES_HEADERS", "HTTP headers for `--otlp`"},
	{"SPILLWAY_STACK_ROOT", "default of `--root`"},
	{"SPILLWAY_DEBIAN_MIRROR SPILLWAY_DEBIAN_KEYRING", "mirror and keys from which [local servers](servers.md) are installed"},
	{"XDG_CACHE_HOME", "parent of spillway's cache directory"},
	{"CI", "disables the live page of `--ui`"},
}

// writeVariables writes the rule for the variables of flags, its exceptions, and otherVariables.
func writeVariables(b *strings.Builder, commands []*cobra.Command) {
	fmt.Fprintf(b, "\n## Environment variables\n\n%s\n\n| Variable | Meaning |\n|---|---|\n", markdownEscaper.Replace(environmentHelp))
	for _, cmd := range commands {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if len(f.Annotations[commandVariableAnnotation]) > 0 {
				fmt.Fprintf(b, "| `%s` | `%s --%s`, instead of `%s` |\n", variableOf(f), strings.TrimPrefix(cmd.CommandPath(), "spillway "), f.Name, toVariableName(f.Name))
			}
		})
	}
	for _, v := range otherVariables {
		fmt.Fprintf(b, "| `%s` | %s |\n", strings.ReplaceAll(v.names, " ", "`, `"), v.meaning)
	}
}

func writeCommandSection(t *testing.T, b *strings.Builder, cmd *cobra.Command, shared []flagSection) {
	t.Helper()
	level := strings.Repeat("#", len(strings.Fields(cmd.CommandPath())))
	fmt.Fprintf(b, "\n%s %s\n\n    %s\n", level, cmd.CommandPath(), usageLine(cmd))
	if cmd.Long == "" {
		fmt.Fprintf(b, "\n%s.\n", cmd.Short)
	} else {
		writeDescription(b, cmd.Long)
	}
	if cmd.HasExample() {
		fmt.Fprintf(b, "\n```sh%s\n```\n", strings.ReplaceAll("\n"+cmd.Example, "\n  ", "\n"))
	}
	var links []string
	for _, section := range flagSections(cmd) {
		switch {
		case len(section.flags) == 0:
		case section.shared:
			links = append(links, sharedLink(t, section, shared))
		default:
			fmt.Fprintf(b, "\n| %s | |\n|---|---|\n%s", section.heading, strings.Join(flagRows(section), ""))
		}
	}
	if len(links) > 0 {
		fmt.Fprintf(b, "\nAlso: %s.\n", strings.Join(links, ", "))
	}
}

// sharedLink links to a shared section, and names the flags if the command has only some of them.
func sharedLink(t *testing.T, section flagSection, shared []flagSection) string {
	t.Helper()
	all := flagRows(shared[slices.IndexFunc(shared, func(s flagSection) bool { return s.heading == section.heading })])
	if rows := missingFrom(flagRows(section), all); len(rows) > 0 {
		t.Errorf("shared flags differ from those of run: %q", rows)
	}
	link := fmt.Sprintf("[%s](#%s)", section.heading, anchor(section.heading))
	if len(section.flags) == len(all) {
		return link
	}
	names := make([]string, len(section.flags))
	for i, f := range section.flags {
		names[i] = "`--" + f.Name + "`"
	}
	return link + " (only " + strings.Join(names, ", ") + ")"
}

// writeDescription writes a long help text, with its exit codes as a table.
func writeDescription(b *strings.Builder, long string) {
	text, codes, found := strings.Cut(strings.TrimSpace(long), "\n\nExit codes:\n")
	fmt.Fprintf(b, "\n%s\n", helpMarkdown(text))
	if found {
		b.WriteString("\n| Exit code | Meaning |\n|---|---|\n")
	}
	for line := range strings.Lines(codes) {
		code, meaning, _ := strings.Cut(strings.TrimSpace(line), " ")
		fmt.Fprintf(b, "| %s | %s |\n", code, strings.TrimSpace(meaning))
	}
}

func flagRows(section flagSection) (rows []string) {
	cell := strings.NewReplacer("|", `\|`, "$", `\$`) // GitHub renders text between dollar signs as maths
	for _, f := range section.flags {
		rows = append(rows, "| `"+cell.Replace(flagSyntax(f))+"` | "+cell.Replace(markdownEscaper.Replace(flagDescription(f)))+" |\n")
	}
	return rows
}

func anchor(heading string) string { return strings.ReplaceAll(strings.ToLower(heading), " ", "-") }
