package injector

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"spillway/internal/experiment/part"
	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/stack"
)

// declareSettles is how long after the declaration of a queue the broker may be killed. RabbitMQ 4.3.6 writes the registration
// of a new quorum queue late: killed 0.5 s after the declaration it came back with the queue empty, confirmed messages or
// not, each time; after 1 s half of the times; after 2 s and more never (ran, 20 kills). What makes it safe is time
// alone: no confirm tells of it. It is a defect of a queue's first seconds, and a run is about what comes later.
const declareSettles = 5 * time.Second

// GivenByAddress says why a server that is not ours is not broken.
func GivenByAddress(service string) string {
	flag := "--uri"
	if service == stack.PostgreSQL {
		flag = "--postgres"
	}
	return fmt.Sprintf("%s was given by address, and spillway breaks only servers that it started; "+
		"leave %s out, in the environment too, or start a stack with `spillway stack up`", service, flag)
}

// inTrouble is a fault of a server, which the stack that it belongs to holds in trouble.
func (r *Runner) inTrouble(f profile.Fault, service string, d stack.Disruption) *fault.HeldFault {
	h, control := &fault.HeldFault{Name: f.Kind, Server: service}, r.Control(service)
	if control == nil {
		h.Unavailable = GivenByAddress(service)
	}
	h.Hold = func(ctx context.Context) (func(context.Context) error, error) { return control.Hold(ctx, service, d) }
	return h
}

func databaseIn(d stack.Disruption) func(*Runner, profile.Fault) fault.Fault {
	return func(r *Runner, f profile.Fault) fault.Fault {
		h := r.inTrouble(f, stack.PostgreSQL, d)
		h.Ping, h.Counts = r.Database.Ping, r.databaseEvidence
		return h
	}
}

func brokerIn(d stack.Disruption) func(*Runner, profile.Fault) fault.Fault {
	return func(r *Runner, f profile.Fault) fault.Fault {
		h := r.inTrouble(f, r.broker(), d)
		h.Ping, h.Counts = r.pingBroker, r.answerGapEvidence
		switch d {
		case stack.Killed:
			h.NotBefore = r.DeclaredAt.Add(declareSettles)
		case stack.MemoryAlarm, stack.DiskAlarm:
			h.Counts = r.blockedEvidence
		default:
		}
		return h
	}
}

// broker returns what a stack calls the run's broker.
func (r *Runner) broker() string { return cmp.Or(r.Profile.Broker, stack.RabbitMQ) }

// pingBroker logs in.
func (r *Runner) pingBroker(ctx context.Context) error {
	_, _, err := r.Login(ctx)
	return err
}

// clusterFault breaks one node of several. Which one is decided when it is to break: the leader moves.
func (r *Runner) clusterFault(f profile.Fault) fault.Fault {
	w, d, leads := &clusterWatch{Runner: r}, stack.Killed, f.Kind == profile.FaultLeaderLoss
	if f.Kind == profile.FaultPartition {
		d, leads = stack.Apart, f.Minority == profile.MinorityLeader
	}
	h := r.inTrouble(f, r.broker(), d)
	h.Ping, h.Counts, h.NotBefore = r.Broker.Whole, w.marks, r.DeclaredAt.Add(declareSettles)
	h.Hold = before(func(ctx context.Context) (func(context.Context) error, error) {
		node, err := w.choose(ctx, leads)
		if err != nil {
			return nil, err
		}
		return r.Control(r.broker()).Hold(ctx, node, d)
	}, w.look)
	return h
}

var errNoLeader = errors.New("no node of the stack leads the work queue")

// clusterWatch is what is seen of a cluster while one of its nodes is broken.
type clusterWatch struct {
	*Runner
	before  string       // the leader's name
	missing atomic.Int64 // nodes
	changes atomic.Int64 // 0 or 1
}

// choose returns the node that leads the work queue, or the first that does not.
func (w *clusterWatch) choose(ctx context.Context, leads bool) (string, error) {
	leader, err := w.Broker.Leader(ctx)
	if err != nil {
		return "", err
	}
	w.before = leader
	for _, n := range w.Control(w.broker()).Addresses().NodesOf(w.broker()) {
		if (n.Name == leader) == leads {
			return n.Service, nil
		}
	}
	return "", fmt.Errorf("%w: it is %q", errNoLeader, leader)
}

func (w *clusterWatch) look(ctx context.Context) {
	w.missing.Store(int64(w.Broker.Missing(ctx)))
	if leader, err := w.Broker.Leader(ctx); err == nil && leader != w.before && leader != "" {
		w.changes.Store(1)
	}
}

func (w *clusterWatch) marks() []fault.Evidence {
	return append(w.answerGapEvidence(), w.redelivered(),
		fault.Evidence{Name: "nodes_missing", Value: float64(w.missing.Load())},
		fault.Evidence{Name: "leader_changes", Value: float64(w.changes.Load()), Informative: true})
}

// NoWayToClose is why connections cannot be closed by a broker that is not ours, without the management API.
const NoWayToClose = "closing connections takes a broker of our own, or the management API: set topology.management to full and give --management"

// closeConnections lets the broker close connections of the run. The other side has done nothing wrong: what was in flight has no answer, and
// what was delivered and not acked comes again.
func (r *Runner) closeConnections(f profile.Fault) fault.Fault {
	if f.Side == profile.SideWorkers && r.Profile.Service.Given() {
		return r.closeServiceConnections(f)
	}
	var eval func(ctx context.Context, code string) error
	if control := r.Control(stack.RabbitMQ); control != nil {
		eval = func(ctx context.Context, code string) error { return control.Eval(ctx, stack.RabbitMQ, code) }
	}
	c := &fault.Repeated{Name: f.Kind, Times: f.Times, For: f.For, Counts: r.reconnectEvidence, Ping: r.pingBroker}
	if c.Do = r.Broker.Closer(connectionsOf(f.Side), eval); c.Do == nil {
		c.Unavailable = NoWayToClose
	}
	return c
}

// connectionsOf returns what the names of a side's connections begin with; nothing for all of them.
func connectionsOf(side string) []string {
	switch side {
	case profile.SideProducer:
		return []string{"spillway-producer", "spillway-relay"}
	case profile.SideWorkers:
		return []string{"spillway-worker", "spillway-republisher", part.EventsName}
	default:
		return nil
	}
}
