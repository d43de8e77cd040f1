package cli

import (
	"fmt"
	"slices"
)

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
