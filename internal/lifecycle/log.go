package lifecycle

import "fmt"

// Log receives the lines of a run's progress, without their line ends.
type Log func(kind LineKind, line string)

// LineKind tells a command with several runs which lines it may hide.
type LineKind int

// The kinds of lines.
const (
	Notice       LineKind = iota // anything that the user should read
	Routine                      // a step that healthy runs have
	FaultChange                  // a fault has started or was healed
	DrainTimeout                 // the queues did not empty in time
)

// Printer returns a function that formats lines of one kind.
func (l Log) Printer(kind LineKind) func(format string, args ...any) {
	return func(format string, args ...any) { l(kind, fmt.Sprintf(format, args...)) }
}
