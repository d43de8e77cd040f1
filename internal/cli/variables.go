package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// lookupVariable returns the variable that sets a flag, and its value. A flag with a
// command-specific variable (SPILLWAY_REPORT_OUT) falls back to the shared one (SPILLWAY_OUT),
// unless that value is meant for another command. The fallback keeps scripts working that were
// written for release fa378d8, which had only shared variables.
func (a *app) lookupVariable(f *pflag.Flag) (name, value string) {
	specific := variableOf(f)
	shared := toVariableName(f.Name)
	if value = a.getenv(specific); value != "" || specific == shared {
		return specific, value
	}
	if value = a.getenv(shared); value != "" && a.sharedValueFits(specific, value) {
		return shared, value
	}
	return specific, ""
}

// sharedValueFits reports whether the value of a shared variable makes sense for a command-specific
// variable, whose name is given.
func (a *app) sharedValueFits(specificName, value string) bool {
	switch specificName {
	case "SPILLWAY_REPORT_OUT": // to other subcommands, SPILLWAY_OUT is a directory
		return a.isReportFile(value)
	case "SPILLWAY_DRILL_JSON": // to other subcommands, SPILLWAY_JSON is a boolean
		_, err := strconv.ParseBool(value)
		return err != nil
	case "SPILLWAY_PLAN_FROM": // to redrive, SPILLWAY_FROM is a queue
		return slices.ContainsFunc(splitList(value), func(path string) bool {
			_, err := os.Stat(path)
			return err == nil
		})
	default:
		return false
	}
}

var reportExtensions = []string{".txt", ".log", ".out", ".md", ".markdown", ".html", ".htm", ".json", ".csv", ".hdr", ".hgrm"}

// isReportFile reports whether path is a file, or is named like a report. Any other path that does not
// exist may be the directory of a later run, so no file is created there.
func (a *app) isReportFile(path string) bool {
	if info, err := os.Stat(path); err == nil {
		return !info.IsDir()
	}
	if slices.Contains(reportExtensions, strings.ToLower(filepath.Ext(path))) {
		return true
	}
	a.warn("$SPILLWAY_OUT looks like a run directory, so the report goes to standard output; to write a file, set $SPILLWAY_REPORT_OUT")
	return false
}

// warnIgnoredInstances warns of instance variables in commands that cannot share their runs with
// other instances.
func (a *app) warnIgnoredInstances() {
	for _, name := range []string{"SPILLWAY_LOAD_INSTANCES", "SPILLWAY_WORK_INSTANCES"} {
		if value := a.getenv(name); value != "" && value != "0" {
			a.warn(`$%s is ignored: only run, search and sweep use other instances, so these runs use only this machine`, name)
		}
	}
}

// warn prints a warning on standard error, once per command, even with --quiet.
func (a *app) warn(format string, args ...any) {
	a.printOnce("spillway: warning: " + fmt.Sprintf(format, args...))
}

// printOnce prints a line on standard error, unless the command has printed it already.
func (a *app) printOnce(line string) {
	if !slices.Contains(a.printedNotices, line) {
		a.printedNotices = append(a.printedNotices, line)
		fmt.Fprintln(a.stderr, line)
	}
}
