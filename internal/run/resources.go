package run

import (
	"context"
	"strings"
	"syscall"

	"spillway/internal/broker/admin"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/builtin"
)

// This file checks that this process and the broker can hold the connections of a run.

const (
	// baseOpenFiles are the files that are open besides the connections, such as those of the results.
	baseOpenFiles = 128
	// ownConnections are those to the broker besides the publishers and workers, such as the audit's.
	ownConnections = 4
	// fewConnections is the number up to which no limit of open files is a concern: the usual limit is 1,024.
	fewConnections = 64
)

// OpenFiles returns about how many files a run of the profile opens.
func OpenFiles(p *profile.Profile) uint64 {
	return uint64(baseOpenFiles + BrokerConnections(p) + builtin.DatabaseConnections(p))
}

// BrokerConnections returns about how many connections to the broker a run of the profile opens.
func BrokerConnections(p *profile.Profile) int {
	return p.Load.Publishers + p.TotalWorkers() + p.Topology.Subscribers + max(1, p.Workers.Processes) + ownConnections
}

// checkOpenFiles refuses a run that would run out of file descriptors.
func (r *run) checkOpenFiles(ctx context.Context) error {
	p := r.Profile
	connections := BrokerConnections(p)
	if connections <= fewConnections {
		return nil
	}

	need := OpenFiles(p)
	if r.BrokerLink != nil { // its proxy has two further sockets for each connection
		need += 2 * uint64(connections)
	}
	var limit syscall.Rlimit

	if hasAllClients := p.Workers.Processes+r.opts.Instances.Load == 0; !hasAllClients {
		need = uint64(baseOpenFiles + p.Topology.Subscribers) // those are always in this process
	}

	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) == nil && limit.Cur < need {
		return sut.Errorf("the run needs about %d file descriptors, and this process may open %d; raise the limit with ulimit -n, or use fewer %s",
			need, limit.Cur, clientsText(p))
	}

	b, ok := r.Broker.(admin.Metered)
	if !ok {
		return nil
	}

	atBroker := connections + len(r.Plan.Queues) // a queue opens a file when it writes a segment
	if free, limit := b.Files(ctx); limit > 0 && free < atBroker {
		return sut.Errorf("the run needs about %d file descriptors at the broker, which has %d of its %d free; raise its limit, or use fewer queues, %s",
			atBroker, free, limit, clientsText(p))
	}
	return nil
}

// clientsText names the clients that a profile could have fewer of.
func clientsText(p *profile.Profile) string {
	if p.Topology.Subscribers > 0 {
		return "subscribers, publishers or workers"
	}
	return "publishers or workers"
}

// checkConnectionLimit refuses a run if a limit of the broker has kept a client out. RabbitMQ has such limits for a node, a
// virtual host and a user, and its API does not report the first.
func (r *run) checkConnectionLimit() error {
	for _, reason := range r.monitor.ConnectErrors() {
		if strings.Contains(reason, "connection limit") { // in RabbitMQ's own reply
			return sut.Errorf("the run needs %d connections, but %s; %s",
				r.load.Connections()+r.consumers.Connections+ownConnections, r.secrets.Redact(reason), admin.ConnectionLimitFix)
		}
	}
	return nil
}
