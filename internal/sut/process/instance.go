package process

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/sys/child"
)

// This file fills in {{instance}}, the number of a process. The instances count from 1, and are followed by the other
// processes of service.also and then the companions. A restarted process keeps its number.

// noInstance is the value of {{instance}} for a command that is no process of the service, such as setup.command.
const noInstance = 0

// instanceMark stands for {{instance}} in a rendered variable, until a process starts. No variable can contain a NUL.
const instanceMark = "\x00instance\x00"

var instancePlaceholder = regexp.MustCompile(`\{\{\s*instance\s*\}\}`)

// asInstance returns p with a value for {{instance}} in its arguments and variables.
func asInstance(p child.Program, instance int) child.Program {
	number := strconv.Itoa(instance)
	filled := p
	filled.Args = slices.Clone(p.Args)
	filled.Env = slices.Clone(p.Env)

	for i, argument := range p.Args {
		filled.Args[i] = instancePlaceholder.ReplaceAllLiteralString(argument, number)
	}
	for i, variable := range p.Env {
		filled.Env[i] = strings.ReplaceAll(variable, instanceMark, number)
	}
	return filled
}
