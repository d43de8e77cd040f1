package process

import (
	"maps"
	"path/filepath"
	"slices"

	"spillway/internal/profile"
)

// Exclusive returns why two runs of a profile's service cannot share a machine, or "" if the profile
// shows no reason. The service may still own a port or a file that the profile does not name.
func Exclusive(p *profile.Profile) string {
	s := &p.Service
	switch {
	case !s.Configured():
		return ""
	case p.ServiceAlreadyRunning():
		return "the service is already running, and there is only one of it"
	case s.StandardPorts:
		return "service.standard_ports takes ports that only one run can have"
	case len(s.Files) > 0:
		return "service.files writes the addresses of every run to the same path"
	case s.Ready != profile.ReadyConsumers:
		return "service.ready has a fixed port"
	case p.SendsRequests() && !profile.PortPlaceholder.MatchString(p.Request.URL):
		return "request.url has a fixed port instead of {{port}}"
	case len(s.Done.Command) > 0:
		return "service.done.command would list the effects of other runs too"
	}
	commands := commandsOf(s)
	commands["setup.command"] = p.Setup.Command
	for _, key := range slices.Sorted(maps.Keys(commands)) {
		if why := exclusiveContainer(commands[key]); why != "" {
			return profile.Printable(key) + " " + why
		}
	}
	return ""
}

func exclusiveContainer(command []string) string {
	if len(command) == 0 {
		return ""
	}
	line, isRun := parseRun(command)
	_, verb := readOptions(command, 1)
	switch program := filepath.Base(command[0]); {
	case program == "docker-compose", program == "podman-compose", IsEngine(program) && verb < len(command) && command[verb] == "compose":
		return "starts the same Compose project in every run"
	case isRun && line.has("--name"):
		return "gives its container a fixed name"
	case isRun && line.has("-p", "--publish") && !slices.ContainsFunc(command, profile.PortPlaceholder.MatchString):
		return "publishes a fixed port"
	default:
		return ""
	}
}
