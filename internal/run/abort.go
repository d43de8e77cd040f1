package run

import (
	"fmt"
	"strings"

	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/secret"
	"spillway/internal/sut/cleanup"
)

// abortNotice returns what the watchdog does and says if this process is killed. It removes the run's resources with
// KeepNone, and if the run adds a queue to the virtual host of a running service.
func (srv *servers) abortNotice() cleanup.Notice {
	t := &srv.Profile.Topology
	keep := srv.opts.Keep != KeepNone
	lacksAPI := srv.WithoutAPI != nil || t.Management == topology.ManagementNone
	queues := srv.describeQueues()
	isBeyondDoctor := lacksAPI || (t.Isolation == topology.IsolationPrefix && t.Prefix != "") // it finds names by the run's id

	switch {
	case srv.Plan.InUse && srv.Plan.Extra != nil:
		keep = false
		queues = fmt.Sprintf("queue %q", srv.Plan.Extra.Queues[0].Name)
	case t.Isolation == topology.IsolationPredeclared:
		queues = "no queue of its own"
		isBeyondDoctor = false
	}

	aborted := "spillway: run " + srv.RunID + " was aborted"
	command := srv.Redact(srv.cleanCommand(lacksAPI))
	left := fmt.Sprintf("%s, and left %s and %s. To remove that:\n  %s\n", aborted, queues, srv.describeSchema(), command)
	if strings.Contains(command, secret.Placeholder) {
		left += "Replace each " + secret.Placeholder + " with its password.\n"
	}
	if isBeyondDoctor {
		left += "That command cannot find these queues and exchanges: delete them with RabbitMQ's own tools.\n"
	}

	removed := fmt.Sprintf("%s, and left nothing: removed %s and %s\n", aborted, queues, srv.describeSchema())
	if lacksAPI { // the watchdog needs the API too
		removed = left
	}
	return cleanup.Notice{Keep: keep, Left: left, Removed: removed}
}

// cleanCommand returns the command that removes the run's resources.
func (srv *servers) cleanCommand(lacksAPI bool) string {
	command := "spillway doctor --clean --run " + srv.RunID + srv.opts.Servers.Flags
	switch {
	case srv.Profile.Broker != profile.BrokerRabbitMQ:
		return command + " --set broker=" + srv.Profile.Broker
	case lacksAPI:
		return command + " --set topology.isolation=prefix --set topology.declare=arguments --set topology.management=none"
	case srv.Profile.Topology.Isolation != topology.IsolationVhost:
		return command + " --set topology.isolation=prefix"
	default:
		return command
	}
}
