package process

import (
	"maps"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// runLine is the command line ENGINE [OPTION...] [container] run [OPTION...] IMAGE [ARGUMENT...].
type runLine struct {
	global  []string // the options before run, which may choose the engine
	start   int      // index of the first argument after run
	options []string // names of the options between run and the image, such as --rm and -p
}

// The options that take no value, before and after run. The sources are docker(1) and docker-run(1) of
// Docker 20.10, podman(1) and podman-run(1) of Podman 4.3. Later releases have added
// --no-hostname and --use-api-socket.
const shortSwitches = "DPdiqrt"

var longSwitches = strings.Fields(`--debug --noout --remote --syslog --tls --tlsverify
	--detach --disable-content-trust --env-host --http-proxy --init --interactive --no-healthcheck --no-hostname --no-hosts
	--oom-kill-disable --passwd --privileged --publish-all --quiet --read-only --read-only-tmpfs --replace --rm --rmi --rootfs
	--sig-proxy --tls-verify --tty --unsetenv-all --use-api-socket`)

// parseRun reads a command, and reports whether it runs a container.
func parseRun(args []string) (line runLine, ok bool) {
	if len(args) == 0 || !IsEngine(args[0]) {
		return line, false
	}
	_, at := readOptions(args, 1)
	line.global = args[1:at]
	if at < len(args) && args[at] == "container" {
		at++
	}
	if at == len(args) || args[at] != "run" {
		return line, false
	}
	line.start = at + 1
	line.options, _ = readOptions(args, line.start)
	return line, true
}

// readOptions returns the names of the options from args[at] on, and the index of the first argument
// that is neither an option nor its value. An unknown option is assumed to have a value, unless
// another long option follows it.
func readOptions(args []string, at int) (names []string, end int) {
	for at < len(args) && strings.HasPrefix(args[at], "-") && args[at] != "--" {
		name, _, hasValue := strings.Cut(args[at], "=")
		at++
		var takesValue bool
		if strings.HasPrefix(name, "--") {
			names = append(names, name)
			takesValue = !slices.Contains(longSwitches, name)
		} else { // as in -itp8080:80: switches, then at most one option, whose value may follow at once
			rest := strings.TrimLeft(name[1:], shortSwitches) // p8080:80
			attachedValueLen := max(0, len(rest)-1)
			for _, letter := range name[1 : len(name)-attachedValueLen] {
				names = append(names, "-"+string(letter))
			}
			takesValue = len(rest) == 1
		}

		awaitsValue := takesValue && !hasValue
		if awaitsValue && at < len(args) && !strings.HasPrefix(args[at], "--") {
			at++
		}
	}
	return names, at
}

func (l runLine) has(names ...string) bool {
	return slices.ContainsFunc(l.options, func(name string) bool { return slices.Contains(names, name) })
}

func (l runLine) namesNetwork() bool { return l.has("--network", "--net", "--pod") }

// commandsOf returns the commands of a service's processes, by profile key.
func commandsOf(s *profile.UserService) map[string][]string {
	commands := map[string][]string{"service.command": s.Command}
	for name, command := range s.Also {
		commands["service.also."+name] = command
	}
	return commands
}

// Warnings returns a line for each container of a service whose published ports have no effect,
// because it gets the host's network (Docker's manual, "Host network driver").
func Warnings(s *profile.UserService) (lines []string) {
	commands := commandsOf(s)
	for _, key := range slices.Sorted(maps.Keys(commands)) {
		if line, ok := parseRun(commands[key]); ok && !line.namesNetwork() && line.has("-p", "--publish", "-P", "--publish-all") {
			lines = append(lines, "warning: "+profile.Printable(key)+": no port is published, since the container gets the host's network to reach the run's servers; "+
				"use the port that the service listens on, or name a network")
		}
	}
	return lines
}
