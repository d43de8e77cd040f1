package injector

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/stack"
)

// minQueueAge is the minimum time between declaring a queue and killing the broker. RabbitMQ 4.3.6
// persists the registration of a new quorum queue late. In 20 kills, the queue came back empty
// despite confirms: always after 0.5 s, half of the time after 1 s, and never after 2 s or more. No
// confirm signals that it is safe, so waiting is the only option. The defect affects only a queue's
// first seconds, which a run does not aim to test.
const minQueueAge = 5 * time.Second

// ExternalServerReason explains why faults cannot be injected into an external server.
func ExternalServerReason(service string) string {
	flag := "--uri"
	if service == stack.PostgreSQL {
		flag = "--postgres"
	}
	return fmt.Sprintf("%s was given by address, and spillway injects faults only into servers that it started; "+
		"omit %s and its environment variable, or start a stack with `spillway stack up`", service, flag)
}

// serverFault returns a fault that disrupts one server of the stack, the servers that spillway
// started. service is the stack's name for that server, such as stack.PostgreSQL.
func (r *Runner) serverFault(f profile.Fault, service string, d stack.Disruption) *fault.HeldFault {
	h := &fault.HeldFault{Name: f.Kind, Server: service}
	control := r.Control(service)
	if control == nil {
		h.Unavailable = ExternalServerReason(service)
	}
	h.Hold = func(ctx context.Context) (func(context.Context) error, error) {
		return r.disrupt(ctx, control, service, d)
	}
	return h
}

func brokerFault(d stack.Disruption) func(*Runner, profile.Fault) fault.Fault {
	return func(r *Runner, f profile.Fault) fault.Fault {
		h := r.serverFault(f, r.broker(), d)
		h.Ping = r.pingBroker
		h.Counters = r.brokerEvidence
		switch d {
		case stack.Killed:
			h.NotBefore = r.DeclaredAt.Add(minQueueAge)
		case stack.MemoryAlarm, stack.DiskAlarm:
			h.Counters = r.blockedEvidence
		default:
		}
		r.watchService(h, f, d)
		return h
	}
}

// broker returns the stack's name for the run's broker.
func (r *Runner) broker() string { return cmp.Or(r.Profile.Broker, stack.RabbitMQ) }

// pingBroker checks the broker by logging in.
func (r *Runner) pingBroker(ctx context.Context) error {
	_, _, err := r.Login(ctx)
	return err
}

// clusterFault disrupts one node of a cluster. The node is chosen when the fault starts, because
// the leader can move.
func (r *Runner) clusterFault(f profile.Fault) fault.Fault {
	w := &clusterWatch{Runner: r}
	d := stack.Killed
	wantLeader := f.Kind == profile.FaultLeaderLoss
	if f.Kind == profile.FaultPartition {
		d = stack.Partitioned
		wantLeader = f.Minority == profile.MinorityLeader
	}
	h := r.serverFault(f, r.broker(), d)
	h.Ping, h.Counters, h.NotBefore = r.Broker.CheckHealth, w.counts, r.DeclaredAt.Add(minQueueAge)
	h.Hold = beforeRelease(func(ctx context.Context) (func(context.Context) error, error) {
		node, err := w.chooseNode(ctx, wantLeader)
		if err != nil {
			return nil, err
		}
		return r.disrupt(ctx, r.Control(r.broker()), node, d)
	}, w.sample)
	r.watchService(h, f, d)
	return h
}

var errNoLeader = errors.New("no node of the stack is the leader of the work queue")

// clusterWatch collects evidence while a node of a cluster is down.
type clusterWatch struct {
	*Runner
	initialLeader string       // the leader before the fault
	nodesDown     atomic.Int64 // nodes that were down just before the fault was released
	leaderChanges atomic.Int64 // 1 if the leader changed, else 0
}

// chooseNode returns the node that leads the work queue if wantLeader is set, and otherwise the first
// other node.
func (w *clusterWatch) chooseNode(ctx context.Context, wantLeader bool) (string, error) {
	leader, err := w.Broker.Leader(ctx)
	if err != nil {
		return "", err
	}
	w.initialLeader = leader
	for _, n := range w.Control(w.broker()).Addresses().NodesOf(w.broker()) {
		if (n.Name == leader) == wantLeader {
			return n.Service, nil
		}
	}
	return "", fmt.Errorf("%w: the leader is %q", errNoLeader, leader)
}

// sample records how many nodes are down and whether the leader has changed.
func (w *clusterWatch) sample(ctx context.Context) {
	w.nodesDown.Store(int64(w.Broker.NodesDown(ctx)))
	if leader, err := w.Broker.Leader(ctx); err == nil && leader != w.initialLeader && leader != "" {
		w.leaderChanges.Store(1)
	}
}

func (w *clusterWatch) counts() []fault.Evidence {
	return append(w.brokerEvidence(), w.redelivered(),
		fault.Evidence{Name: profile.CounterNodesMissing, Value: float64(w.nodesDown.Load())},
		fault.Evidence{Name: profile.CounterLeaderChanges, Value: float64(w.leaderChanges.Load()), Informative: true})
}

// CannotCloseConnections explains why an external broker without the management API cannot close
// connections.
const CannotCloseConnections = "closing connections requires a broker that spillway started, or the management API: set topology.management to full and pass --management"

// closeConnections makes the broker close the run's connections. In-flight publishes get no
// confirm, and unacked deliveries are redelivered.
func (r *Runner) closeConnections(f profile.Fault) fault.Fault {
	if f.Side == profile.SideWorkers && r.Profile.Service.Configured() {
		return r.closeServiceConnections(f)
	}
	var eval func(ctx context.Context, code string) error
	if control := r.Control(stack.RabbitMQ); control != nil {
		eval = func(ctx context.Context, code string) error { return control.Eval(ctx, stack.RabbitMQ, code) }
	}
	c := &fault.Repeated{Name: f.Kind, Times: f.Times, For: f.For, Counters: r.reconnectEvidence, Ping: r.pingBroker}
	c.Do = r.Broker.ConnectionCloser(connectionsOf(f.Side), eval)
	if c.Do == nil {
		c.Unavailable = CannotCloseConnections
	} else if f.Side != profile.SideProducer && r.Profile.Service.Configured() {
		r.watchClosing(c)
	}
	return c
}

// connectionsOf returns the name prefixes of a side's connections, or nil for all connections.
func connectionsOf(side string) []string {
	switch side {
	case profile.SideProducer:
		return []string{"spillway-producer", "spillway-relay"}
	case profile.SideWorkers:
		return []string{"spillway-worker", "spillway-republisher", lifecycle.EventsName}
	default:
		return nil
	}
}
