package cli

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/sweep"
	"spillway/internal/doctor"
	"spillway/internal/drill"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
	"spillway/profiles"
	"spillway/workers/retry"
)

// TestNamesSnapshot compares the names that users write into scripts, profiles, queries and
// thresholds with testdata/names.txt, so that a change to them shows in review.
func TestNamesSnapshot(t *testing.T) {
	t.Parallel()
	const file = "testdata/names.txt"
	names := slices.Concat(commandLines(t), profileLines(), resultLines(), metricLines(t), findingLines(t), exitLines())
	slices.Sort(names)
	names = slices.Compact(names)

	if golden.IsUpdating() {
		must.Do(t, os.WriteFile(file, []byte(strings.Join(names, "\n")+"\n"), 0o644))
		return
	}

	data := must.Get(os.ReadFile(file))(t)
	snapshot := strings.Split(strings.TrimSpace(string(data)), "\n")
	for _, line := range missingFrom(snapshot, names) {
		t.Errorf("removed: %s\nUsers may rely on it. Add an upgrade step to CHANGELOG.md, and then run `make reference`.", line)
	}
	for _, line := range missingFrom(names, snapshot) {
		t.Errorf("new: %s\nIf its name is final, run `make reference`.", line)
	}
}

// missingFrom returns the lines that others does not have.
func missingFrom(lines, others []string) []string {
	known := map[string]bool{}
	for _, line := range others {
		known[line] = true
	}
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return known[line] })
}

// commandLines lists every command with its flags, and which of them take a value.
func commandLines(t *testing.T) (lines []string) {
	t.Helper()
	a := &app{stdout: t.Output(), stderr: t.Output(), getenv: func(string) string { return "" }}
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Hidden {
			return
		}
		path := strings.TrimPrefix(c.CommandPath(), "spillway ")
		if c.HasParent() {
			lines = append(lines, "verb "+path)
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden {
				return
			}
			if kind, _ := pflag.UnquoteUsage(f); strings.Contains(kind, " ") { // the word in backquotes
				t.Errorf("the help of %s --%s calls its value %q", path, f.Name, kind)
			}
			value := ""
			if f.NoOptDefVal == "" {
				value = " VALUE"
			}
			lines = append(lines, "flag "+path+" --"+f.Name+value)
			if f.Shorthand != "" {
				lines = append(lines, "flag "+path+" -"+f.Shorthand+value)
			}
		})
		for _, child := range c.Commands() {
			walk(child)
		}
	}
	walk(a.newRoot())
	return lines
}

// profileLines lists the profile keys (the paths of --set), their enum values, the faults, and the
// built-in profiles and drills.
func profileLines() (lines []string) {
	for _, f := range profile.Fields() {
		lines = append(lines, "key "+f.Path)
		for _, choice := range f.Choices {
			lines = append(lines, "choice "+f.Path+" "+choice)
		}
	}
	for _, kind := range profile.FaultKinds() {
		lines = append(lines, "fault "+kind.Name)
		for _, evidence := range kind.Evidence {
			lines = append(lines, "evidence "+kind.Name+" "+string(evidence.Name))
		}
	}
	for _, name := range profiles.List() {
		lines = append(lines, "profile "+name)
	}
	for _, name := range profiles.Drills() {
		lines = append(lines, "drill "+name)
	}
	return lines
}

// resultLines lists the files of a run, the keys of every JSON document that spillway writes, the
// columns of series.csv, and their enum values: parking reasons and storm outcomes.
func resultLines() (lines []string) {
	for _, name := range []string{result.FileResult, result.FileProfile, result.FileSeries, result.FileReport, result.DirLatency + "/",
		journal.FileMessages, journal.FileTimelines} {
		lines = append(lines, "file "+name)
	}
	for _, path := range result.Paths() {
		lines = append(lines, "result "+path)
	}
	for _, column := range append(result.SeriesColumns(), result.PartColumns([]string{"*"}, []string{"*"})...) {
		lines = append(lines, "series "+column)
	}
	for _, reason := range retry.Reasons() {
		lines = append(lines, "reason "+string(reason))
	}
	for _, outcome := range []string{result.StormStable, result.StormRecovered, result.StormMetastable, result.StormUndecided} {
		lines = append(lines, "storm "+outcome)
	}
	for name, document := range map[string]reflect.Type{
		"baseline":  reflect.TypeFor[gate.Baseline](),
		"compare":   reflect.TypeFor[compare.Answer](),
		"doctor":    reflect.TypeFor[doctor.Check](),
		"drills":    reflect.TypeFor[drill.Result](),
		"explain":   reflect.TypeFor[journal.Explanation](),
		"gate":      reflect.TypeFor[gate.Answer](),
		"timelines": reflect.TypeFor[journal.Summary](),
		"outages":   reflect.TypeFor[search.OutageReport](),
		"plan":      reflect.TypeFor[plan.Plan](),
		"rates":     reflect.TypeFor[search.RateReport](),
		"sweep":     reflect.TypeFor[sweep.Report](),
	} {
		for _, path := range result.PathsOf(document) {
			lines = append(lines, name+" "+path)
		}
	}
	return append(lines, findingMessageLines(lines)...)
}

// findingMessageLines lists the key message of each finding among the lines of JSON keys. It has no
// field: result.Finding.MarshalJSON adds it.
func findingMessageLines(keys []string) (lines []string) {
	for _, key := range keys {
		if finding, isFinding := strings.CutSuffix(key, ".or_fix"); isFinding {
			lines = append(lines, finding+".message")
		}
	}
	return lines
}

// metricLines reads METRICS.md, which a test in package metrics compares with the registry.
func metricLines(t *testing.T) (lines []string) {
	t.Helper()
	page := must.Get(os.ReadFile("../../METRICS.md"))(t)
	label := regexp.MustCompile("`(\\w+)`")
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\| (\\w+) \\| ([^|]*) \\|").FindAllStringSubmatch(string(page), -1) {
		lines = append(lines, "metric "+row[1]+" "+row[2])
		for _, name := range label.FindAllStringSubmatch(row[3], -1) {
			lines = append(lines, "label "+row[1]+" "+name[1])
		}
	}
	return lines
}

var findingRow = regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|")

// findingLines lists the codes of docs/reference/findings.md, which a test in package validate compares with
// the codes that the source emits.
func findingLines(t *testing.T) (lines []string) {
	t.Helper()
	page := must.Get(os.ReadFile("../../docs/reference/findings.md"))(t)
	for _, row := range findingRow.FindAllSubmatch(page, -1) {
		lines = append(lines, "finding "+string(row[1]))
	}
	return lines
}

// exitLines lists the exit codes with their meanings.
func exitLines() (lines []string) {
	for name, code := range map[string]int{
		"pass": result.ExitPass, "internal": result.ExitInternal, "usage": result.ExitUsage, "threshold": result.ExitMissed, "guarantee": result.ExitBroken,
		"invalid": result.ExitInvalid, "environment": result.ExitEnvironment, "interrupted": result.ExitInterrupted,
	} {
		lines = append(lines, fmt.Sprintf("exit %d %s", code, name))
	}
	return lines
}
